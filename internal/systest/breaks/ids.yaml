- promise: A follow-up event is a copy after a restore, even if its content has changed.
  file: event/topic.go
  old: wire, env.PartitionKey))
  new: wire, env.PartitionKey+string(env.Data)))
  package: outbox
  test: TestFollowUpEventsAreCopiesAfterARestore

- promise: The simulation finds an id that depends on the content of a follow-up event.
  file: event/topic.go
  old: wire, env.PartitionKey))
  new: wire, env.PartitionKey+string(env.Data)))
  package: internal/systest/simulation
  test: TestRareCombinationsKeepThePromises/follow-ups,consumer-restore

- promise: A saga's event is a copy after a restore, even if its content has changed.
  file: event/topic.go
  old: wire, env.PartitionKey))
  new: wire, env.PartitionKey+string(env.Data)))
  package: saga
  test: TestSecondRunGivesTheSameIDsInAnyOrder

- promise: In a chain of handlers, a cause whose content has changed gives the same ids.
  file: internal/events/eventid/series.go
  old: if Uncounted(id) {
  new: if false {
  package: outbox
  test: TestOnlyTheSameEventInTheInboxTransactionIsACopy

- promise: A schedule on two outboxes gives an event for each topic and key.
  file: outbox/recurring_run.go
  old: ", string(digest))"
  new: )
  package: outbox
  test: TestScheduleOnTwoOutboxesGivesAnEventForEachTopicAndKey

- promise: A repeated request whose event has a new key is a copy.
  file: outbox/record_ids.go
  old: "case difference == store.OtherType:"
  new: "case difference != store.NoDifference:"
  package: outbox
  test: TestRepeatedRequestWithANewKeyIsACopy

- promise: A copy with another key is skipped with a warning.
  file: outbox/record_ids.go
  old: "case difference == store.OtherKey:"
  new: "case false:"
  package: outbox
  test: TestRepeatedRequestWithANewKeyIsACopy

- promise: Record refuses the id of an event with another type.
  file: outbox/record_ids.go
  old: "case difference == store.OtherType:"
  new: "case false:"
  package: outbox
  test: TestIDOfAnotherEventIsRefused

- promise: Record refuses one id with two keys in one call.
  file: outbox/record_ids.go
  old: "case before.Type != r.Type || before.Key != r.Key:"
  new: "case before.Type != r.Type:"
  package: outbox
  test: TestIDOfAnotherEventIsRefused
