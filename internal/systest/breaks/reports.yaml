- promise: A group whose handlers all hang is critical.
  file: internal/ops/status/calls.go
  old: "if handlesNothing && ofGroup {"
  new: "if handlesNothing && ofGroup && false {"
  package: internal/ops/status
  test: TestOperatorsSeeWhatHandlersAndWatchersDo/first_step_hangs/all/3

- promise: A call within its timeout is not critical.
  file: internal/ops/status/judge.go
  old: "g.work.events > 0"
  new: "g.work.events < 0"
  package: internal/ops/status
  test: TestOperatorsSeeWhatHandlersAndWatchersDo/first_step_takes_an_hour/all/1

- promise: A long call excuses only its own event.
  file: internal/ops/status/calls.go
  old: "g.Lag > int64(w.events) ||"
  new: "g.Lag < 0 ||"
  package: internal/ops/status
  test: TestALongCallExcusesOnlyItsOwnEvent

- promise: A group is not fine if its process cannot report a hang.
  file: internal/ops/status/calls.go
  old: "const silentLimit = 50 * time.Second"
  new: "const silentLimit = 61 * time.Second"
  package: internal/ops/status
  test: TestOperatorsSeeWhatHandlersAndWatchersDo/handler_hangs/all/1

- promise: The status shows an outage that began with RetryAfter.
  file: internal/ops/status/failing.go
  old: "t := m.Outage"
  new: "t := m.Watchers"
  package: internal/ops/status
  test: TestOperatorsSeeWhatHandlersAndWatchersDo/first_step_returns_RetryAfter_of_Unavailable/all/1

- promise: The advice for Unavailable is not a rollback.
  file: internal/ops/status/failing.go
  old: "case unavailable:"
  new: "case unavailable && false:"
  package: internal/ops/status
  test: TestAdviceFitsTheCause

- promise: An event that several processes have tried counts once.
  file: internal/store/inboxstore/failures.go
  old: "twice := counted[name]; !twice"
  new: "twice := counted[name]; !twice || true"
  package: internal/ops/status
  test: TestFailuresOnTheBrokerAndInTheInboxAreAddedUpOnEachDatabase/sqlite

- promise: A healthy process writes its summary once.
  file: inbox/report.go
  old: "r.outdated.Store(!state.Healthy() ||"
  new: "r.outdated.Store(true ||"
  package: internal/ops/status
  test: TestAHealthyProcessOnlyRenewsItsSummary

- promise: A crashed process leaves the list of members.
  file: internal/store/inboxstore/summaries.go
  old: "if joins && other.lasting(now) {"
  new: "if false {"
  package: internal/ops/status
  test: TestOnlyProcessesThatAnswerTheRollCallStayInTheList

- promise: The status shows a watcher that does not return.
  file: bus/internal/watch/reader.go
  old: "defer f.begin(named).Returned()"
  new: "f.begin(named).Returned()"
  package: internal/ops/status
  test: TestOperatorsSeeWhatHandlersAndWatchersDo/watcher_hangs/one/3

- promise: The status shows a watcher that panics.
  file: bus/internal/watch/reader.go
  old: "f.note(named, panicked)"
  new: "f.note(named, nil)"
  package: internal/ops/status
  test: TestOperatorsSeeWhatHandlersAndWatchersDo/watcher_panics/all/1

- promise: erase removes the errors that processes have reported.
  file: internal/store/inboxstore/summaries.go
  old: "all[process] = part.without(consume.Example{Source: source, ID: id})"
  new: "all[process] = part"
  package: erase
  test: TestTheErrorThatACrashedProcessHasReportedIsErased/sqlite

- promise: No process reports the error of an erased event again.
  file: internal/store/inboxstore/summaries.go
  old: "action = 'erase'"
  new: "action = 'none'"
  package: erase
  test: TestAProcessDoesNotReportTheErrorOfAnErasedEventAgain

- promise: Handlers that hang are critical while events keep coming.
  file: internal/ops/status/calls.go
  old: "w.overdue >= severalEvents ||"
  new: "w.overdue < 0 ||"
  package: internal/ops/status
  test: TestHandlersThatHangAreCriticalWhileEventsKeepComing
