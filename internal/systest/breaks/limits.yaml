# The times and counts of the manual. A break lets the product act too early or too late.

- promise: Copies for watchers stay ten minutes.
  file: internal/store/watchstore/delete.go
  old: 'Retention.Microseconds()'
  new: 'Retention.Milliseconds()'
  package: bus
  test: TestCopiesForWatchersStayTenMinutes

- promise: Copies for watchers are deleted after ten minutes.
  file: internal/store/watchstore/delete.go
  old: 'Retention.Microseconds()'
  new: '(Retention + Retention/10).Microseconds()'
  package: bus
  test: TestCopiesForWatchersStayTenMinutes

- promise: A deadline on a busy topic allows for a count that is 15 seconds old.
  file: saga/internal/backlog/progress.go
  old: 'now.Add(-r.brokerOf(t).Capabilities().LagDelay)'
  new: 'now'
  package: saga/internal/backlog
  test: TestDeadlineAllowsForACountThatIs15SecondsOld

- promise: A deadline behind a young backlog allows for a count that is 15 seconds old.
  file: saga/internal/backlog/broker.go
  old: 'max(state.Oldest+slack, delay)'
  new: '(state.Oldest + slack)'
  package: saga/internal/backlog
  test: TestDeadlineAllowsForACountThatIs15SecondsOld

- promise: A deadline waits for an old count for no more than its 15 seconds.
  file: saga/internal/backlog/broker.go
  old: 'delay := from.Capabilities().LagDelay'
  new: 'delay := from.Capabilities().LagDelay + time.Second'
  package: saga/internal/backlog
  test: TestDeadlineAllowsForACountThatIs15SecondsOld

- promise: RabbitMQ says that its count may be 15 seconds old.
  file: transport/rabbitmq/driver.go
  old: 'LagDelay: countDelay'
  new: 'LagDelay: 0'
  package: transport/rabbitmq
  test: TestLagIsSaidToBeUpTo15SecondsOld

- promise: RetryAfter of over a minute is never an outage.
  file: internal/consume/result.go
  old: 'longestSlowDown = time.Minute'
  new: 'longestSlowDown = 61 * time.Second'
  package: internal/consume
  test: TestRetryAfterOfOverAMinuteIsNeverAnOutage

- promise: RetryAfter of a minute can be an outage.
  file: internal/consume/result.go
  old: 'longestSlowDown = time.Minute'
  new: 'longestSlowDown = 59 * time.Second'
  package: internal/consume
  test: TestRetryAfterOfOverAMinuteIsNeverAnOutage

- promise: An event has ten attempts.
  file: internal/consume/policy.go
  old: 'b.MaxAttempts, 10'
  new: 'b.MaxAttempts, 9'
  package: internal/consume
  test: TestByDefaultTheTenthAttemptIsTheLastAndBeginsWithin256Seconds

- promise: An event has no eleventh attempt.
  file: internal/consume/policy.go
  old: 'b.MaxAttempts, 10'
  new: 'b.MaxAttempts, 11'
  package: internal/consume
  test: TestByDefaultTheTenthAttemptIsTheLastAndBeginsWithin256Seconds

- promise: The first retry may wait for half a second.
  file: internal/consume/policy.go
  old: '500*time.Millisecond'
  new: '400*time.Millisecond'
  package: internal/consume
  test: TestByDefaultTheTenthAttemptIsTheLastAndBeginsWithin256Seconds

- promise: The first retry begins within half a second.
  file: internal/consume/policy.go
  old: '500*time.Millisecond'
  new: '600*time.Millisecond'
  package: internal/consume
  test: TestByDefaultTheTenthAttemptIsTheLastAndBeginsWithin256Seconds

- promise: An event stays on the broker for three attempts.
  file: internal/consume/decide.go
  old: 'parkAfter = 3 * time.Second'
  new: 'parkAfter = 2 * time.Second'
  package: internal/consume
  test: TestOnlyAnEventThatKeepsFailingAloneIsParked

- promise: An event waits in the inbox for its fourth attempt.
  file: internal/consume/decide.go
  old: 'parkAfter = 3 * time.Second'
  new: 'parkAfter = 7 * time.Second'
  package: internal/consume
  test: TestOnlyAnEventThatKeepsFailingAloneIsParked

- promise: Four failing keys are not an outage.
  file: internal/flow/outage/gate.go
  old: 'Keys = 5'
  new: 'Keys = 4'
  package: internal/flow/outage
  test: TestFiveFailingKeysAreAnOutageAndFourAreNot

- promise: Five failing keys are an outage.
  file: internal/flow/outage/gate.go
  old: 'Keys = 5'
  new: 'Keys = 6'
  package: internal/flow/outage
  test: TestFiveFailingKeysAreAnOutageAndFourAreNot

- promise: An outage costs no attempt for four hours.
  file: internal/flow/outage/gate.go
  old: 'DefaultLimit = 4 * time.Hour'
  new: 'DefaultLimit = 239 * time.Minute'
  package: internal/flow/outage
  test: TestFailuresCostNoAttemptForFourHours

- promise: Attempts count again after four hours of outage.
  file: internal/flow/outage/gate.go
  old: 'DefaultLimit = 4 * time.Hour'
  new: 'DefaultLimit = 241 * time.Minute'
  package: internal/flow/outage
  test: TestFailuresCostNoAttemptForFourHours

- promise: After an outage the speed grows for about five seconds.
  file: internal/flow/outage/pace.go
  old: 'p.gap / 20'
  new: 'p.gap / 15'
  package: internal/flow/outage
  test: TestFullSpeedReturnsAboutFiveSecondsAfterASuccess

- promise: After an outage full speed returns within about five seconds.
  file: internal/flow/outage/pace.go
  old: 'p.gap / 20'
  new: 'p.gap / 25'
  package: internal/flow/outage
  test: TestFullSpeedReturnsAboutFiveSecondsAfterASuccess

- promise: Send wakes the relay.
  file: outbox/pgxoutbox/batch.go
  old: 'Ended(Batch(b), err == nil)'
  new: 'Ended(Batch(b), false)'
  package: outbox/pgxoutbox
  test: TestSendAndInTxWakeTheRelay

- promise: InTx of pgxoutbox wakes the relay.
  file: outbox/pgxoutbox/pgxoutbox.go
  old: 'committed = true'
  new: 'committed = false'
  package: outbox/pgxoutbox
  test: TestSendAndInTxWakeTheRelay

- promise: Send needs two round trips.
  file: outbox/pgxoutbox/batch.go
  old: 'defer conn.Release()'
  new: 'defer func() { _ = conn.Ping(ctx); conn.Release() }()'
  package: outbox/pgxoutbox
  test: TestSendNeedsTwoRoundTrips

- promise: Committed wakes the relay.
  file: outbox/outbox.go
  old: o.relay.Committed()
  new: _ = o.relay
  package: outbox
  test: TestEveryWayOfCommittingWakesTheRelay/Committed

- promise: A handler has 30 seconds.
  file: internal/consume/result.go
  old: 'DefaultTimeout = 30 * time.Second'
  new: 'DefaultTimeout = 29 * time.Second'
  package: .
  test: TestByDefault64HandlersRunAtOnceFor30Seconds

- promise: A handler's context ends after 30 seconds.
  file: internal/consume/result.go
  old: 'DefaultTimeout = 30 * time.Second'
  new: 'DefaultTimeout = 31 * time.Second'
  package: .
  test: TestByDefault64HandlersRunAtOnceFor30Seconds

- promise: The bus handles 64 keys at once.
  file: bus/option.go
  old: 'Concurrency: transport.DefaultConcurrency'
  new: 'Concurrency: transport.DefaultConcurrency - 1'
  package: .
  test: TestByDefault64HandlersRunAtOnceFor30Seconds

- promise: The bus handles at most 64 keys at once.
  file: bus/option.go
  old: 'Concurrency: transport.DefaultConcurrency'
  new: 'Concurrency: transport.DefaultConcurrency + 1'
  package: .
  test: TestByDefault64HandlersRunAtOnceFor30Seconds

- promise: In a stop, running handlers have 30 seconds.
  file: internal/flow/shutdown/shutdown.go
  old: 'DefaultDrain = 30 * time.Second'
  new: 'DefaultDrain = 29 * time.Second'
  package: .
  test: TestStopCancelsHandlersAfter35SecondsAndEndsAfter40

- promise: A stop cancels handlers after their 30 seconds.
  file: internal/flow/shutdown/shutdown.go
  old: 'DefaultDrain = 30 * time.Second'
  new: 'DefaultDrain = 31 * time.Second'
  package: .
  test: TestStopCancelsHandlersAfter35SecondsAndEndsAfter40

- promise: Writes that fail for less than 30 seconds are not a stall.
  file: internal/observe/stall/stall.go
  old: 'After = 30 * time.Second'
  new: 'After = 29 * time.Second'
  package: internal/observe/stall
  test: TestOnlyLastingFailuresAreAStall

- promise: Writes that fail for 30 seconds are a stall.
  file: internal/observe/stall/stall.go
  old: 'After = 30 * time.Second'
  new: 'After = 31 * time.Second'
  package: internal/observe/stall
  test: TestOnlyLastingFailuresAreAStall

- promise: A deadline waits for earlier events for an hour.
  file: saga/saga.go
  old: 'defaultDeadlineWait = time.Hour'
  new: 'defaultDeadlineWait = 59 * time.Minute'
  package: saga
  test: TestWaitOfADeadlineHasALimit/1h0m0s

- promise: A deadline runs after it has waited for an hour.
  file: saga/saga.go
  old: 'defaultDeadlineWait = time.Hour'
  new: 'defaultDeadlineWait = 61 * time.Minute'
  package: saga
  test: TestWaitOfADeadlineHasALimit/1h0m0s

- promise: An instance is not overdue on its first day.
  file: saga/saga.go
  old: '= 24 * time.Hour'
  new: '= 23 * time.Hour'
  package: saga
  test: TestOpenInstanceIsOverdueAfterADay

- promise: An open instance is overdue after a day.
  file: saga/saga.go
  old: '= 24 * time.Hour'
  new: '= 25 * time.Hour'
  package: saga
  test: TestOpenInstanceIsOverdueAfterADay

- promise: Published rows stay 21 days.
  file: outbox/option.go
  old: 'retention: store.DefaultRetention'
  new: 'retention: store.DefaultRetention - time.Hour'
  package: outbox
  test: TestPublishedRowsStay21Days

- promise: Handled ids stay 28 days.
  file: internal/store/inboxstore/limits.go
  old: 'DefaultRetention = 28 *'
  new: 'DefaultRetention = 27 *'
  package: inbox
  test: TestIDsStay28DaysDiscardedLetters30AndStaleEventsForever

- promise: Handled ids are deleted after 28 days.
  file: internal/store/inboxstore/limits.go
  old: 'DefaultRetention = 28 *'
  new: 'DefaultRetention = 29 *'
  package: inbox
  test: TestIDsStay28DaysDiscardedLetters30AndStaleEventsForever

- promise: Stale events wait for an operator.
  file: inbox/option.go
  old: 'discardedRetention: defaultDiscardedRetention,'
  new: 'discardedRetention: defaultDiscardedRetention, staleRetention: 900 * 24 * time.Hour,'
  package: inbox
  test: TestIDsStay28DaysDiscardedLetters30AndStaleEventsForever

- promise: Discarded dead letters are deleted after 30 days.
  file: inbox/option.go
  old: 'defaultDiscardedRetention = 30 *'
  new: 'defaultDiscardedRetention = 31 *'
  package: inbox
  test: TestIDsStay28DaysDiscardedLetters30AndStaleEventsForever

- promise: A stopping service accepts requests for 5 seconds.
  file: internal/flow/shutdown/shutdown.go
  old: 'Notice = 5 * time.Second'
  new: 'Notice = 4 * time.Second'
  package: .
  test: TestStopCancelsHandlersAfter35SecondsAndEndsAfter40

- promise: A stopping service accepts no request after 5 seconds.
  file: internal/flow/shutdown/shutdown.go
  old: 'Notice = 5 * time.Second'
  new: 'Notice = 6 * time.Second'
  package: .
  test: TestStopCancelsHandlersAfter35SecondsAndEndsAfter40

- promise: Cancelled handlers get 5 seconds to return.
  file: bus/internal/dispatch/pool.go
  old: 'CloseGrace = stopping.Grace'
  new: 'CloseGrace = stopping.Grace * 4 / 5'
  package: .
  test: TestStopCancelsHandlersAfter35SecondsAndEndsAfter40

- promise: A stop waits for cancelled handlers for at most 5 seconds.
  file: internal/flow/stopping/deadline.go
  old: 'const Grace = 5 * time.Second'
  new: 'const Grace = 6 * time.Second'
  package: .
  test: TestStopCancelsHandlersAfter35SecondsAndEndsAfter40

- promise: A connection may be idle for 2 minutes.
  file: serve.go
  old: '2*time.Minute'
  new: '118*time.Second'
  package: .
  test: TestIdleConnectionClosesAfterTwoMinutesOrTheServersOwnLimit

- promise: An idle connection is closed after 2 minutes.
  file: serve.go
  old: '2*time.Minute'
  new: '122*time.Second'
  package: .
  test: TestIdleConnectionClosesAfterTwoMinutesOrTheServersOwnLimit

- promise: Published rows are deleted after 21 days.
  file: outbox/option.go
  old: 'retention: store.DefaultRetention'
  new: 'retention: store.DefaultRetention + time.Hour'
  package: outbox
  test: TestPublishedRowsStay21Days
