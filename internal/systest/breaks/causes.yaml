- promise: A broker that is down is one problem.
  file: bus/health_causes.go
  old: 'return outage, down || errors.Is'
  new: 'return outage, errors.Is'
  package: bus
  test: TestBrokerThatIsDownIsOneProblemAndHidesNoOther

- promise: A database that is down is one problem, also with the transport sql.
  file: bus/health.go
  old: 'one.server = poolOf(db)'
  new: 'one.server = name'
  package: config
  test: TestDatabaseThatIsDownIsOneProblem
  level: all

- promise: The start warns of a timeout above drain_timeout.
  file: bus/logger.go
  old: 'b.warnOfShortDrain()'
  new: '_ = b'
  package: bus
  test: TestStartWarnsOfATimeoutAboveTheDrainTimeout

- promise: A call that meets its timeout names the setting.
  file: bus/internal/dispatch/invoke.go
  old: 'defer explainTimeout(ctx, limited, timeout, &err)'
  new: '_ = in'
  package: bus
  test: TestCallThatMeetsItsTimeoutNamesTheSetting

- promise: A batch handler never gets an empty idempotency key.
  file: bus/errors.go
  old: 'batchctx.In(ctx)'
  new: 'batchctx.In(context.TODO())'
  package: bus
  test: TestIdempotencyKeyOfAWholeBatchFailsTheCall

- promise: A handler of a pointer is told to take the value.
  file: bus/subscribe.go
  old: 'TypeName(rt.Elem())'
  new: 'TypeName(rt)'
  package: bus
  test: TestHandlerOfAPointerIsToldToTakeTheValue

- promise: A connection that is lost after the claim does not fail a new event.
  file: inbox/batch.go
  old: '&& !onlyNew(err) {'
  new: '{'
  package: bus
  test: TestEventStaysNewIfTheRollbackLosesItsConnection
  level: all

- promise: An error that a handler ignores on PostgreSQL is named.
  file: inbox/batch.go
  old: 'b.called && aborted(err)'
  new: 'false'
  package: inbox
  test: TestErrorThatTheHandlerIgnoresOnPostgresIsNamed
  level: all

- promise: InTx inside a handler joins its transaction.
  file: outbox/outbox.go
  old: 'o.refuseSecondTx(ctx) != nil {'
  new: 'false {'
  package: outbox
  test: TestInTxJoinsTheTransactionOfItsHandler
  level: all

- promise: A schedule in the future is reported.
  file: outbox/recurring_run.go
  old: 's.checkClock(r, step.State, row.Now)'
  new: 'nil'
  package: outbox
  test: TestScheduleInTheFutureIsFailingUntilItsRemedyIsApplied

- promise: A relay names a full pool.
  file: outbox/internal/relay/dberrors.go
  old: '&& conns.Full()'
  new: '&& false'
  package: outbox/internal/relay
  test: TestTimeoutInAFullPoolNamesThePool

- promise: The first probe of sql does not blame the driver for a lost connection.
  file: transport/sqllog/store.go
  old: '"sql: converting argument"'
  new: '""'
  package: transport/sqllog
  test: TestStartBlamesTheDriverOnlyIfItRefusesArrays
  level: all
