- promise: On a busy topic a deadline follows a prefetched answer.
  file: saga/internal/backlog/progress.go
  old: 'r.left <= seen.open || skip'
  new: 'true'
  package: saga/internal/backlog
  test: TestDeadlineOnABusyTopicFollowsAPrefetchedAnswer

- promise: A process without deliveries learns the progress from the inbox.
  file: saga/internal/backlog/progress.go
  old: 'r.share(ctx, reports)'
  new: 'r.share(ctx, nil)'
  package: saga/internal/backlog
  test: TestDeadlineOnABusyTopicFollowsAPrefetchedAnswer

- promise: A deadline waits for an answer that another process holds.
  file: saga/internal/backlog/members.go
  old: 'receives && of.Own.Before(watermark)'
  new: 'receives && false'
  package: saga/internal/backlog
  test: TestDeadlineOnABusyTopicWaitsForAnAnswerThatRunsOrIsRetried

- promise: A deadline waits for an answer that is retried.
  file: saga/internal/backlog/progress.go
  old: 'if !finished {'
  new: 'if false {'
  package: saga/internal/backlog
  test: TestDeadlineOnABusyTopicWaitsForAnAnswerThatRunsOrIsRetried

- promise: A failed answer that another process has handled holds no deadline.
  file: saga/internal/backlog/progress.go
  old: '(taken[id] || '
  new: '('
  package: saga/internal/backlog
  test: TestFailedAnswerThatAnotherMemberHasHandledHoldsNoDeadline

- promise: A deadline waits for the events of a dead process.
  file: saga/internal/backlog/progress.go
  old: 'grace: handOver}'
  new: 'grace: 0}'
  package: saga/internal/backlog
  test: TestDeadlineOnABusyTopicWaitsForTheEventsOfADeadMember

- promise: The report of a dead process stops holding deadlines.
  file: internal/store/inboxstore/rates.go
  old: 'return !part.Expiry().After(now)'
  new: 'return false'
  package: saga/internal/backlog
  test: TestDeadlineOnABusyTopicWaitsForTheEventsOfADeadMember

- promise: A process with few events holds no deadline.
  file: saga/internal/backlog/progress.go
  old: 'p.own.advance(seen, seen.open == 0)'
  new: 'p.own.advance(seen, false)'
  package: saga/internal/backlog
  test: TestMemberWithFewEventsHoldsNoDeadline

- promise: A deadline waits for a young backlog that was long in the outbox.
  file: saga/internal/backlog/broker.go
  old: 'at.watermark.After(t.lateUntil)'
  new: 'true'
  package: saga/internal/backlog
  test: TestYoungBacklogHoldsADeadlineIfItHasWaitedInTheOutbox

- promise: A deadline does not wait for a lag that the broker cannot tell.
  file: saga/internal/backlog/broker.go
  old: 't.answered || !at.local'
  new: 'true'
  package: saga/internal/backlog
  test: TestCountOfOwnEventsDoesNotShowThatTheLagCanBeRead

- promise: Ignored events count as the progress for which a deadline waits.
  file: bus/internal/dispatch/filters.go
  old: 'err == nil && !d.replayed() {'
  new: 'err == nil && !d.replayed() && !sub.ignores(d.msg, env) {'
  package: saga
  test: TestDeadlineRunsOnATopicThatIsBusyWithIgnoredEvents

- promise: RabbitMQ without statistics tells the lag for which a deadline waits.
  file: transport/rabbitmq/management.go
  old: 'url.Values{"enable_queue_totals": {"true"}}'
  new: 'nil'
  package: transport/rabbitmq
  test: TestBrokerWithoutStatisticsTellsTheLagOrTheCheckWarns
  level: all

- promise: The check says if RabbitMQ cannot tell the lag for which a deadline waits.
  file: transport/rabbitmq/examine.go
  old: 'errors.Is(err, errNeverCounts)'
  new: 'false'
  package: transport/rabbitmq
  test: TestBrokerWithoutStatisticsTellsTheLagOrTheCheckWarns
  level: all

- promise: On a broker that only counts, no deadline overtakes an earlier answer.
  file: saga/internal/backlog/broker.go
  old: 'r.reported(ctx, t.name)'
  new: 'time.Now(), nil'
  package: saga/internal/backlog
  test: TestDeadlineOnABusyTopicWaitsForAnAnswerThatRunsOrIsRetried

- promise: A deadline follows an earlier answer that has no time.
  file: saga/internal/backlog/progress.go
  old: 'recorded := env.Time'
  new: 'recorded := env.Time; if recorded.IsZero() { recorded = time.Now() }'
  package: saga/internal/backlog
  test: TestDeadlineFollowsAnswersWithoutATime

- promise: The timestamp of a message stands in for the time of its event.
  file: saga/internal/backlog/progress.go
  old: 'return &timed'
  new: 'return env'
  package: saga/internal/backlog
  test: TestDeadlineFollowsAnswersWithoutATime

- promise: A refused request frees no deadline behind a known backlog.
  file: saga/internal/backlog/broker.go
  old: 'local: state.Local'
  new: 'local: true'
  package: saga/internal/backlog
  test: TestRefusedRequestFreesNoDeadlineBehindAKnownBacklog

- promise: The reason for a wait says that no process reports progress.
  file: saga/internal/backlog/members.go
  old: 'if !anyReport {'
  new: 'if false {'
  package: saga/internal/backlog
  test: TestReasonSaysThatNoProcessReportsProgress

- promise: RabbitMQ marks the count of a process's own events as local.
  file: transport/rabbitmq/management.go
  old: 'state.Local = true'
  new: 'state.Local = false'
  package: transport/rabbitmq
  test: TestLagIncludesWhatAnotherProcessHolds
  level: all

- promise: A deadline waits after an unknown error of the broker.
  file: saga/internal/backlog/broker.go
  old: '(errors.Is(err, errors.ErrUnsupported) || lacksRight(err))'
  new: '(err != nil || lacksRight(err))'
  package: saga/internal/backlog
  test: TestWhatEachKindOfBrokerTellsADeadline/unknown_error

- promise: On Kafka the lag counts the events behind another producer's open transaction.
  file: transport/kafka/lag.go
  old: 'admin.ListEndOffsets('
  new: 'admin.ListCommittedOffsets('
  package: transport/kafka
  test: TestEventsBehindAnOpenTransactionAreLag

- promise: A deadline waits while an outbox of its saga publishes to a broker that the saga does not read.
  file: saga/internal/backlog/reader.go
  old: ", r.plans...)"
  new: ")"
  package: saga
  test: TestDeadlinesWaitInAChangeOfBrokerOnlyIfAStepIsSkipped
  level: all

- promise: A deadline does not pass a dead letter of its instance.
  file: internal/store/inboxstore/queued.go
  old: "AND p.holds = 1"
  new: "AND p.holds = 2"
  package: saga
  test: TestDeadlineDoesNotPassADeadLetterOfItsInstance

- promise: A deadline does not pass an answer behind an event that the saga has postponed.
  file: internal/store/inboxstore/queued.go
  old: "cmp.Or(first.Int64, now)"
  new: "first.Int64"
  package: saga
  test: TestDeadlineDoesNotPassAnAnswerBehindAnEventOfAnInstanceThatWaits
