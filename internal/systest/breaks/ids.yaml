- promise: A follow-up event is a copy after a restore, even if its content has changed.
  file: event/topic.go
  old: wire, env.PartitionKey))
  new: wire, env.PartitionKey+string(env.Data)))
  package: outbox
  test: TestFollowUpEventsAreCopiesAfterARestore

- promise: In a chain of handlers, a cause whose content has changed gives the same ids.
  file: internal/events/eventid/series.go
  old: if Uncounted(id) {
  new: if false {
  package: outbox
  test: TestOnlyTheSameEventInTheInboxTransactionIsACopy

- promise: A schedule on two outboxes gives an event for each topic and key.
  file: internal/store/outboxstore/recurring.go
  old: ", string(digest))"
  new: )
  package: outbox
  test: TestScheduleOnTwoOutboxesGivesAnEventForEachTopicAndKey

- promise: Record refuses the id of an event with another payload.
  file: outbox/record_ids.go
  old: store.IsRepeat(plain[0].Data, plain[1].Data,
  new: store.IsRepeat(nil, nil,
  package: outbox
  test: TestIDOfAnotherEventIsRefused

- promise: Record refuses the id of an event with another type.
  file: outbox/record_ids.go
  old: if existing.Type == r.Type && existing.Key == r.Key {
  new: if existing.Key == r.Key {
  package: outbox
  test: TestIDOfAnotherEventIsRefused

- promise: A handler that runs again may record other content with its chosen id.
  file: outbox/record.go
  old: 'Cause: env.CausationID,'
  new: ''
  package: outbox
  test: TestOnlyAHandlerThatRunsAgainMayChangeItsEvent

- promise: One run of a handler cannot record two events with one id.
  file: outbox/record_ids.go
  old: r.Cause = ""
  new: continue
  package: outbox
  test: TestOnlyAHandlerThatRunsAgainMayChangeItsEvent

- promise: An event with a reused id has its own follow-up events.
  file: inbox/repair.go
  old: 'eventid.Reuse(env.Data)'
  new: 'eventid.Reuse(nil)[:0]'
  package: verify
  test: TestEventWithAReusedIDHasItsOwnFollowUpEvents/content

- promise: The follow-up events of a reused id keep their ids after the consumer's restore.
  file: inbox/repair.go
  old: 'eventid.Reuse(env.Data)'
  new: 'eventid.Reuse([]byte(event.NewID()))'
  package: verify
  test: TestEventWithAReusedIDHasItsOwnFollowUpEvents/content

- promise: A reused id with another key has its own follow-up events.
  file: internal/consume/followups.go
  old: 'cause.PartitionKey,'
  new: '"",'
  package: verify
  test: TestEventWithAReusedIDHasItsOwnFollowUpEvents/key

- promise: A reused id with another key gives the same ids without a repair.
  file: verify/reused.go
  old: 'otherKey: a.OtherKey'
  new: 'otherKey: false'
  package: verify
  test: TestEventWithAReusedIDHasItsOwnFollowUpEvents/key

- promise: A saga that a reused id starts has its own ids.
  file: saga/ids.go
  old: 'eventid.IsReuse(generation)'
  new: 'false'
  package: saga
  test: TestStartEventWithAReusedIDGivesOtherIDs

- promise: A follow-up event that the outbox skips is logged.
  file: outbox/record_ids.go
  old: 'if ok && slices'
  new: 'if !ok && false && slices'
  package: outbox
  test: TestFollowUpEventThatTheOutboxSkipsIsLogged

- promise: verify reports the dropped event of twin schedules as missing.
  file: internal/events/fate/reused.go
  old: '== 8 && f.Reuse.FollowUp'
  new: '== 8 && (f.Reuse.FollowUp || f.Event.Twin)'
  package: verify
  test: TestEventsOfOneScheduleOnTwoOutboxesAreCompleteOnlyIfEqual

- promise: verify is not complete if it cannot compare the events of twin schedules.
  file: internal/events/fate/reused.go
  old: 'if e.Twin && !f.derivedID() {'
  new: 'if false {'
  package: verify
  test: TestEventsOfOneScheduleOnTwoOutboxesAreCompleteOnlyIfEqual

- promise: The start refuses twin schedules whose events differ.
  file: bus/schedules.go
  old: 'if len(boxes) < 2 {'
  new: 'if true {'
  package: config
  test: TestStartRefusesSchedulesWhoseDifferentEventsGetOneID

- promise: check warns of twin schedules.
  file: config/examine.go
  old: 'x.compareSchedules()'
  new: '_ = x'
  package: config
  test: TestExamineWarnsOfEqualSchedulesOnTwoOutboxes
