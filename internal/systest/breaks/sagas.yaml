- promise: An instance runs a deadline before a later event.
  file: saga/runner.go
  old: r.catchUp(ctx, in, limitFor(in.row, t.topicName, env))
  new: r.applyStored(ctx, in, limitFor(in.row, t.topicName, env))
  package: saga
  test: TestLaterEventRunsTheDeadlinesFromTheState

- promise: A deadline waits for an earlier event.
  file: saga/deadline.go
  old: mayRun(ctx, d); err != nil {
  new: mayRun(ctx, d); false {
  package: saga
  test: TestDeadlineAndLaterEventWaitForAnEarlierEvent

- promise: An instance handles one event at a time.
  file: internal/store/sagastore/writer.go
  old: ' {server FOR UPDATE}`'
  new: '`'
  package: saga
  test: TestAnInstanceHandlesOneEventAtATime/postgres/Read Committed
  level: all
