- promise: If one event of a shared batch fails, the handler is not called again for the others.
  file: bus/internal/dispatch/sharing.go
  old: 'case !needsFirstStep(msg):'
  new: "case false:"
  package: bus/pgxbus
  test: TestFailureCostsOnlyItsOwnEventAnAttemptAndACall/cache_statement/a_failed_statement
  level: all

- promise: A callback that refuses the queued statements gets new ones.
  file: bus/internal/dispatch/sharing.go
  old: "Called.Refused = true"
  new: "Called.Refused = false"
  package: bus/pgxbus
  test: TestFailureCostsOnlyItsOwnEventAnAttemptAndACall/cache_statement/a_callback
  level: all

- promise: A lone event does not wait for a shared batch.
  file: bus/internal/dispatch/batching/collector.go
  old: 'return c.config.SharedStep && c.running == 0 &&'
  new: 'return false && c.running == 0 &&'
  package: bus/pgxbus
  test: TestLoneEventDoesNotWaitAndOthersShareATransaction
  accept: hang
  level: all

- promise: The concurrency limits the calls of a shared batch.
  file: bus/internal/dispatch/concurrency/limiter.go
  old: 'if len(l.waiters) > 0 || !l.available(1) {'
  new: "if false {"
  package: bus/pgxbus
  test: TestConcurrencyLimitsTheCalls
  level: all

- promise: Slow calls do not keep the transaction of a shared batch open.
  file: bus/internal/dispatch/sharing.go
  old: 'if time.Since(began) > startStepsFor {'
  new: 'if time.Since(began) > 1000*startStepsFor {'
  package: bus/pgxbus
  test: TestSlowCallsDoNotKeepOneTransactionOpen
  level: all

- promise: Follow-up events in a handler's batch get derived ids.
  file: bus/pgxbus/pgxbus.go
  old: "consume.TransactionOf(ctx).Owner = q"
  new: "consume.TransactionOf(ctx).Owner = nil"
  package: bus/pgxbus
  test: TestFollowUpEventsCommitWithTheirCauseAndHaveDerivedIDs
  level: all

- promise: The error of a kept statement does not quote an encrypted event.
  file: bus/internal/dispatch/steps.go
  old: "state.Decrypted = true"
  new: "state.Decrypted = false"
  package: bus/pgxbus
  test: TestErrorOfAKeptStatementDoesNotQuoteAnEncryptedEvent
  level: all

- promise: Send does not commit a batch whose callback has failed.
  file: outbox/pgxoutbox/batch.go
  old: "if err := results.Close(); err != nil {"
  new: "if err := results.Close(); false {"
  package: outbox/pgxoutbox
  test: TestSendCommitsEventsOnlyWithTheOtherStatements
  level: all

- promise: A batch that commits by itself is rolled back if another event has the id.
  file: internal/store/outboxstore/compare.go
  old: "CASE WHEN type <> $3 OR partition_key <> $4 OR"
  new: "CASE WHEN false AND"
  package: outbox/pgxoutbox
  test: TestBatchSkipsACopyAndRefusesTheIDOfAnotherEvent
  level: all

- promise: A handler cannot queue the end of the shared transaction.
  file: internal/db/dbpool/queue.go
  old: "case endsTransaction(first):"
  new: "case false:"
  package: bus/pgxbus
  test: TestFailureCostsOnlyItsOwnEventAnAttemptAndACall/cache_statement/its_own_commit
  level: all

- promise: A second statement in a queued text cannot drop the statements of other events.
  file: internal/db/dbpool/queue.go
  old: ended = tokens > 0
  new: ended = false
  package: bus/pgxbus
  test: TestTextWithSeveralStatementsDoesNotAffectOtherEvents/rollback_and_begin
  level: all

- promise: A handler cannot roll back to the savepoint of another event.
  file: internal/db/dbpool/queue.go
  old: is(0, "rollback") ||
  new: is(0, "rollback") && !is(1, "to") ||
  package: internal/db/dbpool
  test: TestQueueAllAcceptsOnlyOneStatementThatKeepsTheTransaction

- promise: Send does not report success for events that a queued statement has rolled back.
  file: internal/db/dbpool/queue.go
  old: args, checkStatement(q.SQL)
  new: args, nil
  package: outbox/pgxoutbox
  test: TestSendRefusesAStatementThatEndsItsTransaction
  level: all

- promise: A rewriter of queries cannot hide a rollback.
  file: internal/db/dbpool/queue.go
  old: args, checkStatement(text)
  new: args, nil
  package: outbox/pgxoutbox
  test: TestSendChecksTheStatementThatTheServerGets
  level: all

- promise: The name of a prepared statement cannot hide a rollback.
  file: internal/db/dbpool/queue.go
  old: return text + "\n"
  new: return text
  package: outbox/pgxoutbox
  test: TestSendChecksTheStatementThatTheServerGets
  level: all

- promise: EXECUTE cannot hide a rollback.
  file: internal/db/dbpool/queue.go
  old: strings.EqualFold(first[0], "execute")
  new: "false"
  package: outbox/pgxoutbox
  test: TestSendChecksTheStatementThatTheServerGets
  level: all

- promise: The dead letter of an encrypted event says why its text was refused.
  file: internal/db/dbpool/queue.go
  old: func (refusal) Disclosed()
  new: func (refusal) Hidden()
  package: bus/pgxbus
  test: TestDeadLetterOfAnEncryptedEventSaysWhyItsTextWasRefused
  level: all

- promise: An event that a callback records is not dropped without an error.
  file: internal/db/dbpool/queue.go
  old: if user.Len() > n {
  new: if false {
  package: outbox/pgxoutbox
  test: TestSendCommitsEventsOnlyWithTheOtherStatements
  level: all

- promise: The panic of a callback does not look like a lost connection.
  file: bus/pgxbus/pgxbus.go
  old: _ = results.Close()
  new: _ = results
  package: bus/pgxbus
  test: TestPanicOfACallbackCostsAnAttempt
  level: all
