- promise: Each process of the example notifications passes each change to its browsers.
  file: examples/notifications/board/board.go
  old: "func(context.Context, written) { b.Wake() }"
  new: "func(context.Context, written) {}"
  package: examples/notifications/board
  test: TestEachProcessPassesEachChangeToItsAudience

- promise: The group of a watcher shares the renewal of its lease with one other subscription.
  file: transport/sqllog/renewer.go
  old: "if len(members()) == 0 {"
  new: "if len(members()) < 4 {"
  package: transport/sqllog
  test: TestTwoMembersRenewTogether
  level: all
  accept: hang

- promise: The group of a watcher shares the poll for stored events with one other subscription.
  file: inbox/internal/replay/survey.go
  old: "surveyFrom = 2"
  new: "surveyFrom = 4"
  package: inbox/internal/replay
  test: TestIdleReplaysShareAPollThatIsNewEnough/postgres
  level: all
