- promise: status shows the failures of events that wait on the broker.
  file: bus/internal/dispatch/health.go
  old: 'if d.result.err != nil && !d.replayed() {'
  new: 'if false {'
  package: internal/ops/status
  test: TestFailuresOfEachKindOfHandlerAreReported

- promise: A delay that the handler has asked for is not a failure.
  file: internal/consume/retrying.go
  old: if delay, _ := event.Delay(v.Cause); delay > 0 {
  new: if delay, _ := event.Delay(v.Cause); delay < 0 {
  package: internal/ops/status
  test: TestABadReleaseIsCriticalAfterSixSecondsAndItsFixEndsTheProblem/a_delay_on_purpose

- promise: A retry that succeeds at once costs no statement.
  file: bus/internal/dispatch/health.go
  old: 'h.monitor.Retrying.Forget(d.attempt.Key.Source, d.attempt.Key.ID)'
  new: '_ = d'
  package: internal/ops/status
  test: TestARetryThatSucceedsIsNotReported

- promise: The problem failing ends when the fix handles events.
  file: internal/ops/status/failing.go
  old: now.Sub(all.Last) > curedAfter
  new: now.Sub(all.Last) > 100*curedAfter
  package: internal/ops/status
  test: TestFailuresAreAProblemOnlyWhileTheyLast

- promise: status names the key whose backlog delays others.
  file: internal/ops/status/backlog.go
  old: 2*b.Events > b.Of
  new: b.Events > b.Of
  package: internal/ops/status
  test: TestTheKeyWhoseBacklogDelaysOthersIsNamed

- promise: status is not fine if events wait, and it may not see whether they fail.
  file: internal/ops/status/failing.go
  old: if f.Denied && all.Events == 0 &&
  new: if false && all.Events == 0 &&
  package: internal/ops/status
  test: TestFailuresAreAProblemOnlyWhileTheyLast
