- promise: An event that a backfill has left out does not raise the version of its key.
  file: inbox/batch.go
  old: "case stale && h.event.Version.Known:"
  new: "case false:"
  package: inbox
  test: TestVersionOfAnEventFromBeforeTheHistoryMakesNoEventStale

- promise: A stop does not wait for the other events of a batch whose handler has named a failed one.
  file: bus/internal/dispatch/batching/split.go
  old: 'c.readmit(others)'
  new: 'c.readmit(nil)'
  package: bus
  test: TestAShutdownDoesNotWaitForTheRestOfAFailedBatch
