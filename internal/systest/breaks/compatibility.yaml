- promise: A run of a schedule that was due before an upgrade gets its event afterwards.
  file: outbox/recurring_run.go
  old: s.store.Schedules.Find(ctx, s.cfg.source, r.name)
  new: s.store.Schedules.Find(ctx, s.cfg.source, "new-"+r.name)
  package: internal/systest/released
  test: TestReleasedSchedulesRecordEachRunOnce/v0.5.0/sqlite_in_2060
  level: all

- promise: A group that began with new events does not begin again after an upgrade.
  file: bus/begin.go
  old: err != nil || b.past.Ran {
  new: err != nil {
  package: internal/systest/released
  test: TestReleasedGroupsDoNotBeginASecondTime/v0.5.0/sqlite_in_2060
  level: all

- promise: This version starts on the queues that a release has created on RabbitMQ.
  file: transport/rabbitmq/arguments.go
  old: deliveryLimit = 1 << 30
  new: deliveryLimit = 1<<30 + 1
  package: transport/rabbitmq
  test: TestReleasedQueuesAreReadAndTakeNewMessages
  level: all
