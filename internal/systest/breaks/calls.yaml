- promise: A copy, a stale event and an event behind a held key cause no call.
  file: bus/internal/dispatch/steps.go
  old: 'if state.Called == nil && e.sub.Settings.Inbox != nil {'
  new: if false {
  package: bus
  test: TestCopiesStaleAndHeldEventsCauseNoCallOnEachDatabase/sqlite

- promise: The look before a call leaves no id in the inbox.
  file: inbox/batch.go
  old: if len(fresh) > 0 {
  new: if len(fresh) > 0 && b.open.Commit() == nil {
  package: bus
  test: TestEachStepHasTheTimeoutAndBothAreOneAttempt

- promise: If only the database fails after a call, the process does not call again.
  file: bus/internal/dispatch/steps.go
  old: 'e.results.keep(key, state.Called)'
  new: _ = key
  package: bus
  test: TestOnlyAnErrorOfTheSecondStepItselfRepeatsTheCall

- promise: A second step that refuses the result of a call gets a new one.
  file: bus/internal/dispatch/steps.go
  old: "&& !state.Called.Refused:"
  new: "&& true:"
  package: bus
  test: TestOnlyAnErrorOfTheSecondStepItselfRepeatsTheCall

- promise: A redrive begins with a new call.
  file: bus/internal/dispatch/settle.go
  old: 's.results.take(resultKeyOf(d.msg))'
  new: '_ = d'
  package: bus
  test: TestRedriveBeginsWithANewCall

- promise: A panic in a first step's own transaction keeps its error.
  file: bus/internal/dispatch/invoke.go
  old: '`\A(?:(?:runtime'
  new: '`(?:(?:runtime'
  package: bus
  test: TestFirstStepThatPanicsInItsOwnTransactionKeepsItsError

- promise: During an outage of the database, an event stays with the result of its call.
  file: bus/internal/dispatch/steps.go
  old: if !mayWait {
  new: if !mayWait || true {
  package: bus
  test: TestResultWaitsInItsDeliveryForTheDatabase/postgres
  level: all

- promise: A stop lets the second step follow a call that has begun.
  file: bus/internal/dispatch/execute.go
  old: 'if sharesStep || firstStepResult(ctx) == nil {'
  new: if true {
  package: bus
  test: TestStopWaitsForBothStepsAndCancelsACallAtItsDeadline

- promise: A rate limit counts calls.
  file: bus/internal/dispatch/steps.go
  old: 'in.rate.use(msg)'
  new: _ = msg
  package: bus
  test: TestRateLimitCountsEachCallOnce

- promise: The transaction in a first step gives a clear error.
  file: bus/internal/dispatch/invoke.go
  old: 'case inTx && consume.InFirstStep(ctx):'
  new: 'case false:'
  package: bus
  test: TestTransactionInTheFirstStepGivesAClearError

- promise: The test kit crashes between the two steps of a handler.
  file: bus/internal/dispatch/steps.go
  old: crash.At(ctx, crash.Called); err != nil
  new: crash.At(ctx, crash.Stopping); err != nil
  package: bus/bustest
  test: TestEveryCrashAlsoCrashesBetweenTheSteps
