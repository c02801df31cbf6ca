- promise: All listeners of a pool share one connection.
  file: internal/db/hint/listen.go
  old: 'if l.session == nil {'
  new: 'if true {'
  package: internal/db/hint
  test: TestListenersComeAndGoOnOneConnection
  level: all

- promise: A pool has at most one statement with hints under way.
  file: internal/db/hint/send.go
  old: 'if s.current != nil {'
  new: 'if false {'
  package: internal/db/hint
  test: TestPoolHasOneStatementUnderWayAndLaterHintsShareTheNext
  level: all

- promise: A listener gives its connection up when callers wait.
  file: internal/db/hint/room.go
  old: 'case full == fullLooks:'
  new: 'case full < 0:'
  package: internal/db/hint
  test: TestPoolIsNeededAfterCallersHaveWaitedFor300Milliseconds

- promise: A listener leaves three connections for statements.
  file: internal/db/hint/room.go
  old: 'case size == 0, free >= leastFree, requested && free > 0:'
  new: 'case size == 0, free > 0:'
  package: internal/db/hint
  test: TestListenerLeavesThreeConnectionsForStatements
  level: all
  accept: hang

- promise: A hint does not wake a service in another schema.
  file: internal/db/hint/listen.go
  old: 'if m.name != channel || otherSchema {'
  new: 'if m.name != channel && otherSchema {'
  package: internal/db/hint
  test: TestHintArrivesOnceAndOnlyAtOthersWithItsTables
  level: all

- promise: A relay listens without a setting.
  file: internal/db/hint/listen.go
  old: 'virtualTime() && !from.Requested()'
  new: '!from.Requested()'
  package: outbox/pgxoutbox
  test: TestRelayListensByDefault
  level: all
  accept: hang

- promise: A relay whose driver cannot listen logs no warning.
  file: internal/db/hint/listen.go
  old: 'case errors.Is(err, errDriver) && m.from.Requested():'
  new: 'case errors.Is(err, errDriver):'
  package: outbox/pgxoutbox
  test: TestRelayThatCannotListenPollsWithoutAWarning/other_driver
  level: all

- promise: The default listener does not keep a pgxpool from closing.
  file: internal/db/hint/listen.go
  old: 'room.conns.CheckOpen(ctx, lookEvery)'
  new: 'nil'
  package: outbox/pgxoutbox
  test: TestPoolOfPgxClosesWhileTheRelayListens
  level: all
  accept: hang

- promise: A hint wakes only the relay that has its ranges.
  file: outbox/internal/relay/poll.go
  old: 'case p.notifier.mayOwn(store.Mask(h.Parts)):'
  new: 'case p.notifier.mayOwn(store.Mask(h.Parts)) || true:'
  package: outbox/internal/relay
  test: TestHintWakesOnlyTheOwnerOfItsRanges

- promise: The default listener does not make polls rarer.
  file: outbox/internal/relay/poll.go
  old: 'case p.cfg.Listener.Requested() && p.cfg.Hints.Listening():'
  new: 'case p.cfg.Hints.Listening():'
  package: outbox/internal/relay
  test: TestOnlyAListeningRelayPollsAServerLessOften
  level: all

- promise: Released ranges of the outbox are taken at the next poll.
  file: outbox/internal/relay/ownership.go
  old: if changes.Released != 0 && changes.Released != l.changes.Released {
  new: if changes.Released < 0 {
  package: outbox
  test: TestReleasedRangesAreTakenAtTheNextPoll/postgres
  level: all

- promise: A relay that stops wakes the others.
  file: outbox/internal/relay/run.go
  old: r.announceRelease()
  new: _ = r.announceRelease
  package: outbox
  test: TestRelayThatStopsWakesAnotherOne
  level: all
  accept: hang

- promise: A hint wakes the relay of each event of one call of Record.
  file: outbox/internal/relay/wake.go
  old: 'ranges |= 1 << store.RangeOf(rows[i].Shard)'
  new: 'ranges = 1 << store.RangeOf(rows[i].Shard)'
  package: outbox/pgxoutbox
  test: TestHintNamesTheRangeOfEachEventOfACall
  level: all
