- promise: A watcher gets a stale event too.
  file: bus/watch.go
  old: "Unversioned: true,"
  new: "Unversioned: false,"
  package: bus
  test: TestWatcherGetsOlderVersionsToo

- promise: A watcher is told of a copy that is missing before another.
  file: internal/store/watchstore/store.go
  old: "page.Missed || at.Number != page.Next.Number+1"
  new: "page.Missed"
  package: bus
  test: TestFrozenWatcherHoldsUpNoOtherProcessAndIsTold

- promise: A watcher is told of a missing last position.
  file: internal/store/watchstore/store.go
  old: "page.Missed, page.Next.Number, page.Next.stamp = true, end, 0"
  new: "page.Next.Number, page.Next.stamp = end, 0"
  package: bus
  test: TestEachProcessIsToldOnceOfALossOnTheBroker

- promise: A watcher is told of a failover of the database.
  file: internal/store/watchstore/store.go
  old: "page.Missed || page.Next.server != after.server"
  new: "page.Missed"
  package: bus
  test: TestWatcherIsToldOfAnotherServerAndCatchesUp
  level: all

- promise: A watcher is told of an event whose type its process does not know.
  file: bus/internal/watch/reader.go
  old: "return !f.IgnoreUnknown || env.Type == \"\""
  new: "return false"
  package: bus
  test: TestWatcherContinuesAfterAPanicAndIsToldOfWhatItCannotRead

- promise: A failure to copy an event for watchers costs no attempt.
  file: bus/internal/watch/copy.go
  old: "return nil, consume.Uncounted(err)"
  new: "return nil, err"
  package: bus
  test: TestFailingCopyNeverBecomesADeadLetter

- promise: The log has no text of a watcher's panic with an encrypted event.
  file: bus/internal/watch/reader.go
  old: "if env != nil && env.Encrypted() {"
  new: "if env == nil {"
  package: bus
  test: TestWatchersGetEncryptedAndOldEventsWithTheirTrace

- promise: Copies for watchers are deleted after their retention.
  file: bus/internal/watch/copy.go
  old: "if time.Since(swept) < sweepEvery || changes.SkipsSweep() {"
  new: "if time.Since(swept) < 99*sweepEvery || changes.SkipsSweep() {"
  package: bus
  test: TestFrozenWatcherHoldsUpNoOtherProcessAndIsTold

- promise: erase deletes the copies for watchers.
  file: erase/watch.go
  old: "s.concerns(named) {"
  new: "!s.concerns(named) {"
  package: erase
  test: TestCopiesForWatchersAreErasedAndASlowWatcherIsTold/sqlite

- promise: Settle waits for watchers.
  file: bus/bustest/settle.go
  old: ", k.processes.leftInWatchers(ctx))"
  new: ")"
  package: bus/bustest
  test: TestSettleWaitsForWatchers/in_a_bubble

- promise: Watchers learn of a loss before the next event is copied.
  file: bus/internal/watch/copy.go
  old: f.tellLosses(msg.Context())
  new: _ = msg
  package: bus
  test: TestLossIsToldBeforeTheNextEventAndBeforeAStop

- promise: Watchers learn of a loss although the process that noticed it stops.
  file: bus/internal/watch/copy.go
  old: f.tellLosses(last)
  new: _, _ = f, last
  package: bus
  test: TestLossIsToldBeforeTheNextEventAndBeforeAStop

- promise: The file cannot give the group of watchers the settings of a handler.
  file: bus/subscribe.go
  old: same.checkForWatchers(o.options)
  new: _ = o
  package: bus
  test: TestMistakesWithWatchAreReportedTogether
