- promise: No handler gets a zero for a required field that a newer schema version has dropped.
  file: event/topic.go
  old: "if m.sent != m.own {"
  new: "if m.sent == m.own {"
  package: event
  test: TestNewerVersionThatLacksARequiredFieldIsRefused

- promise: An older event that lacks a new field is handled.
  file: event/schemaversion.go
  old: "if order != breaking {"
  new: "if order == equal {"
  package: event
  test: TestNewerVersionThatLacksARequiredFieldIsRefused

- promise: The status warns of an event that may have wrong values.
  file: bus/internal/dispatch/encryption.go
  old: "c.monitor.CheckVersion(ctx, c.namedLog, c.Topic, env, e)"
  new: ""
  package: internal/ops/status
  test: TestEventThatMayHaveWrongValuesIsAWarningForTenMinutes

- promise: A middleware cannot acknowledge an event before its handler has run.
  file: bus/internal/dispatch/host.go
  old: "deliver = c.deliverStandIn"
  new: "deliver = c.deliver"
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

- promise: A version whose nested object hides its fields causes a warning.
  file: event/schemaversion.go
  old: " || jsonfields.HidesFields(m.rt, trimMark(m.data))"
  new: ""
  package: event
  test: TestOlderVersionWithAnObjectWhoseFieldsCannotBeSeenIsHandledWithAWarning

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
  file: bus/internal/dispatch/outage.go
  old: if c.unordered && key != "" {
  new: if false {
  package: transport/pubsub
  test: TestCallsInAnOutageDoNotGrowWithTheEventsInTheInbox
  level: all

- promise: With strict versions, no handler gets an unknown, higher version.
  file: event/topic.go
  old: m.refusal(t.strict)
  new: m.refusal(false)
  package: event
  test: TestUnknownVersionsWithAndWithoutStrictVersions

- promise: A key keeps its order if a middleware passes on a copy.
  file: bus/internal/dispatch/middleware.go
  old: 'c.deliveryOf(env); original != nil'
  new: 'c.deliveryOf(env); false'
  package: bus
  test: TestKeyKeepsItsOrderIfAMiddlewarePassesOnACopyWithoutAContext

- promise: The next run of a job begins a new trace.
  file: outbox/record.go
  old: scheduled && repeats(
  new: false && repeats(
  package: bus
  test: TestOnlyTheRepeatOfAJobBeginsANewTrace
