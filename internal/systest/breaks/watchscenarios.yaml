- promise: On NATS, processes with watchers create no lasting consumer.
  file: transport/nats/consumer.go
  old: "named.Name = event.NewID()"
  new: "named.Name = event.NewID(); named.Durable, named.InactiveThreshold = named.Name, 0"
  package: internal/systest/scenarios
  test: TestEachWatcherHasAllEventsOrIsTold/NATS
  level: all

- promise: A process that freezes while it copies events for watchers loses its lock within seconds.
  file: bus/watch.go
  old: "Timeout: copyTimeout,"
  new: "Timeout: time.Hour,"
  package: bus
  test: TestServerEndsAnIdleCopyForWatchersWithinSeconds
  level: all
