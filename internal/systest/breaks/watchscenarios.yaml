- promise: On a real broker, a slow watcher is told of copies that a failover has lost.
  file: internal/store/watchstore/store.go
  old: "page.Missed || page.Next.server != after.server"
  new: "page.Missed"
  package: internal/systest/scenarios
  test: TestEachWatcherHasAllEventsOrIsTold/NATS
  level: all

- promise: On a real broker, a watcher that has all events is not told.
  file: internal/store/watchstore/store.go
  old: "page.Missed || at.Number != page.Next.Number+1"
  new: "true"
  package: internal/systest/scenarios
  test: TestEachWatcherHasAllEventsOrIsTold/NATS
  level: all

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
