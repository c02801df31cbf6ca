- promise: The last call of an event that may kill the process runs alone.
  file: bus/internal/dispatch/crashloop/tracker.go
  old: 'c.marks.Crashes == maxCrashes-1'
  new: 'false'
  package: bus
  test: TestLastCallAfterCrashesRunsAlone

- promise: A kill after the signal to stop is no crash of an event.
  file: bus/internal/dispatch/crashloop/tracker.go
  old: 'context.AfterFunc(t.running,'
  new: 'context.AfterFunc(context.TODO(),'
  package: bus
  test: TestKillAfterARequestToStopIsNoCrashOfAnEvent

- promise: An event from after a crash costs no further statement.
  file: bus/internal/dispatch/crashloop/detector.go
  old: '!recorded.After(*crash)'
  new: 'true'
  package: bus
  test: TestEventsCostStatementsOnlyForAWhileAfterACrash

- promise: A stop does not look like a crash.
  file: bus/internal/dispatch/crashloop/detector.go
  old: '_ = d.store.Forget(ctx, id)'
  new: '_ = ctx'
  package: bus
  test: TestEventsCostStatementsOnlyForAWhileAfterACrash

- promise: Replicas find an event that kills them in turn.
  file: bus/internal/dispatch/crashloop/tracker.go
  old: 'return &consume.ExhaustedError{Attempts: crashes, Err: errCrashLoop}'
  new: '_ = errCrashLoop'
  package: bus
  test: TestEventThatKillsReplicasInTurnBecomesADeadLetter

- promise: A middleware cannot skip the retry of a failed event.
  file: bus/internal/dispatch/standin.go
  old: 'err = errSkipped'
  new: '_ = errSkipped'
  package: bus
  test: TestMiddlewareSkipsOnlyEventsThatHaveNotFailed

- promise: Full concurrency returns as soon as a suspect survives.
  file: bus/internal/dispatch/crashloop/tracker.go
  old: 't.probation.end()'
  new: '_ = t'
  package: bus
  test: TestConcurrencyReturnsWhenASuspectSurvives

- promise: Suspects that crashed after their release are not released again.
  file: bus/internal/dispatch/crashloop/tracker.go
  old: ' && released.Crashes == 0'
  new: ''
  package: bus
  test: TestSuspectsAreNotReleasedTwice

- promise: Crash tracking costs a few statements per batch.
  file: inbox/crashmarks.go
  old: 'MaxKeys: store.MaxSet'
  new: 'MaxKeys: 1'
  package: bus
  test: TestCrashTrackingCostsAFewStatementsPerBatch

- promise: A deadline behind a dead letter is not retried.
  file: saga/blocked.go
  old: 'blockFor = time.Hour'
  new: 'blockFor = time.Second'
  package: saga
  test: TestBlockedDeadlineIsNotRetriedAndNamesItsDeadLetter

- promise: A database that hangs does not delay the status of other services.
  file: internal/ops/status/watcher.go
  old: 'enabled: len(facts) > 1'
  new: 'enabled: false'
  package: internal/ops/status
  test: TestDatabaseThatHangsDoesNotAffectOtherServices
