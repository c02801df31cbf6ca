- promise: All listeners of a pool share one connection.
  file: internal/db/pglisten/session.go
  old: sessions[conns.ID()] = s
  new: _ = sessions
  package: internal/db/pglisten
  test: TestListenersComeAndGoOnOneConnection
  level: all

- promise: A listener that was too slow for a notification is told so.
  file: internal/db/pglisten/session.go
  old: m.setReady() // its owner then looks for everything
  new: _ = m
  package: internal/db/pglisten
  test: TestSlowListenerDelaysNoOtherAndLearnsOfItsLoss
  level: all
  accept: hang

- promise: A listener gives its connection back when statements need it.
  file: internal/db/pglisten/pglisten.go
  old: 'case size == 0, free >= leastFree, requested && free > 0:'
  new: 'case size == 0, free > 0:'
  package: internal/db/pglisten
  test: TestListenerLeavesThreeConnectionsForStatements
  level: all
  accept: hang

- promise: A relay listens without a setting.
  file: outbox/internal/relay/notify.go
  old: 'case !virtualTime():'
  new: 'case virtualTime():'
  package: outbox/pgxoutbox
  test: TestRelayListensByDefault
  level: all
  accept: hang

- promise: A relay that cannot listen by default logs no warning.
  file: outbox/internal/relay/notify.go
  old: 'r.log.Info("relay gets no notifications'
  new: 'r.log.Warn("relay gets no notifications'
  package: outbox/pgxoutbox
  test: TestRelayThatCannotListenPollsWithoutAWarning/other_driver
  level: all

- promise: The default listener does not keep a pgxpool from closing.
  file: outbox/internal/relay/run.go
  old: r.pauseListening()
  new: _ = r.pauseListening
  package: outbox/pgxoutbox
  test: TestPoolOfPgxClosesWhileTheRelayListens
  level: all
  accept: hang

- promise: A relay's own notification does not wake it.
  file: outbox/internal/relay/notify.go
  old: 'case r.id:'
  new: 'case r.owner + r.id + r.id:'
  package: outbox/internal/relay
  test: TestOwnNotificationDoesNotWakeTheRelay

- promise: The default listener does not make polls rarer.
  file: outbox/internal/relay/pace.go
  old: 'case r.cfg.Listener != nil && r.listening.Load():'
  new: 'case r.listening.Load():'
  package: outbox/internal/relay
  test: TestOnlyAListeningRelayPollsAServerLessOften
  level: all

- promise: Released ranges of the outbox are taken at the next poll.
  file: outbox/internal/relay/lease.go
  old: if changes.Released != 0 && changes.Released != l.changes.Released {
  new: if changes.Released < 0 {
  package: outbox
  test: TestReleasedRangesAreTakenAtTheNextPoll/postgres
  level: all

- promise: A relay that stops wakes the others.
  file: outbox/internal/relay/run.go
  old: r.announceRelease(late)
  new: _ = late
  package: outbox
  test: TestRelayThatStopsWakesAnotherOne
  level: all
  accept: hang
