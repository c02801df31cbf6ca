- promise: No handler gets an event whose schema version has a higher first number.
  file: event/schemaversion.go
  old: 'order == unknown ||'
  new: ''
  package: event
  test: TestHigherFirstNumberIsRefusedAndOtherVersionsAreJudgedByTheirFields

- promise: No handler gets a zero for a required field that has another name.
  file: event/payload.go
  old: 'case len(lacking) > 0:'
  new: 'case len(lacking) > 99:'
  package: event
  test: TestEventWithOtherNamesIsAContractBreak

- promise: An event that only lacks a field is handled.
  file: internal/events/jsonfields/missing.go
  old: 'hasUnknown && !m.mayOmit('
  new: '!m.mayOmit('
  package: event
  test: TestEventWithOtherNamesIsAContractBreak

- promise: A large number in an interface keeps its digits.
  file: internal/events/jsonfields/numbers.go
  old: 'digits > safeDigits'
  new: 'digits > 99'
  package: event
  test: TestNumberInAnInterfaceKeepsItsDigits

- promise: A bus does not start if it handles a type whose fields cannot arrive.
  file: event/mistakes.go
  old: 'return errors.Join(errs...)'
  new: 'return errors.Join(errs[:0]...)'
  package: bus
  test: TestTypeWhoseFieldsCannotArriveIsRefusedOnlyWhereItIsUsed

- promise: An outage of a codec or a decoder makes no dead letter.
  file: event/verdict.go
  old: 'if errors.Is(err, ErrUnavailable) &&'
  new: 'if false &&'
  package: bus
  test: TestEventsWaitInOrderWhileACodecOrDecoderIsUnavailable

- promise: A middleware cannot acknowledge an event before its handler has run.
  file: bus/internal/dispatch/standin.go
  old: 'if len(chains) == 0 {'
  new: 'if true {'
  package: internal/systest/doctest
  test: TestEachMiddlewareOfWatermillDoesWhatItsTableSays

- promise: A web process on the transport memory drops no event of the worker.
  file: config/role.go
  old: may = false
  new: may = true
  package: config
  test: TestWebProcessOnMemoryLeavesItsEventsToTheWorker

- promise: EveryCrash passes a correct service whose schedule is due during the recovery.
  file: bus/bustest/everycrash.go
  old: "if !maps.Equal(o.due, calm.due) {"
  new: "if calm == nil {"
  package: bus/bustest
  test: TestEveryCrashAcceptsAScheduleThatIsDueDuringTheRecovery

- promise: Without order, a new event does not wait for a failing one of its key.
  file: inbox/handling.go
  old: err != nil || !h.unordered {
  new: err != nil || true {
  package: transport/pubsub
  test: TestOtherEventsOfAKeyGoOnOneAtATimeWhileOneWaits

- promise: Without order, the probes of an outage reach each waiting event of a key.
  file: inbox/internal/replay/alone.go
  old: cmp.Compare(a.DueIn, b.DueIn)
  new: cmp.Compare(a.Sequence, b.Sequence)
  package: transport/pubsub
  test: TestFirstEventGetsTheNewerOneThatItNeeds

- promise: Without order, the calls in an outage do not grow with the waiting events.
  file: bus/internal/dispatch/breaker.go
  old: 'if b.unordered && key != "" {'
  new: if false {
  package: transport/pubsub
  test: TestCallsInAnOutageDoNotGrowWithTheEventsInTheInbox
  level: all

- promise: With strict versions, no handler gets an unknown, higher version.
  file: event/schemaversion.go
  old: higherMinor && t.strict
  new: higherMinor && false
  package: event
  test: TestUnknownVersionsWithAndWithoutStrictVersions

- promise: A key keeps its order if a middleware passes on a copy.
  file: bus/internal/dispatch/middleware.go
  old: 'c.contextOf(env); original != nil'
  new: 'c.contextOf(env); false'
  package: bus
  test: TestKeyKeepsItsOrderIfAMiddlewarePassesOnACopyWithoutAContext

- promise: The next run of a job begins a new trace.
  file: outbox/record.go
  old: scheduled && reschedulesItself(
  new: false && reschedulesItself(
  package: bus
  test: TestOnlyTheRepeatOfAJobBeginsANewTrace
