- promise: An event that a backfill has left out does not raise the version of its key.
  file: inbox/batch.go
  old: "case stale && h.event.Version.Known:"
  new: "case false:"
  package: inbox
  test: TestVersionOfAnEventFromBeforeTheHistoryMakesNoEventStale
