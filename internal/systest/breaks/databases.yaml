- promise: The error "too many connections" does not stop work on open connections.
  file: internal/db/dbpool/work.go
  old: conns.shared.transactions.Load() > 0
  new: 'false'
  package: internal/db/dbpool
  test: TestRefusedLoginIsNotAnOutageWhileWorkGoesOn

- promise: A login that is under way does not count as work.
  file: internal/db/dbpool/work.go
  old: conns.shared.transactions.Load() > 0
  new: conns.InUse() > 0
  package: internal/db/dbpool
  test: TestLoginsThatAreUnderWayAreNotWork

- promise: A user without any right has lost its database.
  file: internal/db/dbpool/work.go
  old: (suspected.HidesTable() || !t.HidesTable())
  new: '!t.HidesTable()'
  package: internal/db/dbpool
  test: TestMissingRightIsAnOutageOnlyIfAllAreGone

- promise: An idle process without a relay sends no statement.
  file: internal/db/dbpool/connections.go
  old: ' && c.open() > c.Kept()'
  new: ''
  package: internal/db/dbpool
  test: TestWatchTriesTheWorkOnlyWhileThePoolIsUsed

- promise: A process without a relay leaves a former primary.
  file: bus/background.go
  old: link.WatchDatabase(ctx)
  new: ''
  package: bus
  test: TestProcessWithoutARelayNoticesTheTroubleOfItsDatabase/postgres
  accept: hang
  level: all

- promise: A running service repairs the sequences of each new server.
  file: internal/db/dbpool/server.go
  old: s.server == 0 || s.server == server
  new: 'true'
  package: bus
  test: TestRunningServiceRepairsTheSequencesOfAnotherServer
  accept: hang
  level: all

- promise: A command that changes nothing repairs no sequence.
  file: internal/db/dbschema/check.go
  old: dbpool.Of(db).OnlyInspects()
  new: 'false'
  package: cmd/cli
  test: TestCommandsThatChangeNothingRepairNoSequence
  level: all

- promise: On sql, a lease that ends too late is not believed.
  file: transport/sqllog/roll.go
  old: left > 2*leaseIn
  new: left > 9*leaseIn
  package: transport/sqllog
  test: TestLeaseThatEndsTooLateIsShortenedToItsLength/sqlite
  accept: hang

- promise: While the database of the inbox is full, no attempt is used up.
  file: inbox/failure.go
  old: case trouble == dialect.DiskFull && b.excusesFullDisk
  new: case false && b.excusesFullDisk
  package: bus
  test: TestAFullDiskUsesUpNoAttemptOnEachDatabase/sqlite

- promise: The text of a handler's error excuses no attempt.
  file: inbox/failure.go
  old: dialect.FromDriver(err) && b.in.excuse
  new: b.in.excuse
  package: inbox
  test: TestFullDiskIsExcusedWithoutLimitOnlyIfTheInboxCannotWrite

- promise: A process has lost its database if its work fails, whatever the error is.
  file: internal/db/dbpool/outage.go
  old: return looksLikeOutage(err) || worked == nil || time.Since(*worked) >= probePauseMost
  new: return looksLikeOutage(err) || worked != nil && false
  package: internal/db/dbpool
  test: TestUnknownErrorIsALossIfTheWorkFailsToo

- promise: A switchover of the database repeats no call.
  file: bus/internal/dispatch/steps.go
  old: time.Since(unconfirmedSince) >= unconfirmedFor
  new: time.Since(unconfirmedSince) >= 0
  package: bus
  test: TestResultStaysInItsDeliveryAfterLostConnectionsOnEachServer/postgres
  level: all

- promise: While the database of the inbox is unreachable, no attempt is used up.
  file: inbox/batch.go
  old: b.all(consume.Uncounted(b.wrap("begin", err)))
  new: b.all(b.wrap("begin", err))
  package: bus
  test: TestAnOutageOfTheInboxUsesUpNoAttemptOnEachDatabase/single, durable attempts false/sqlite
  accept: hang # the test waits for attempts that are not counted

- promise: A deadlock of a handler uses up no attempt.
  file: inbox/failure.go
  old: '> maxConflicts {'
  new: '> 0 {'
  package: inbox
  test: TestConflictsCostNoAttemptUntilThereAreTooMany

- promise: A clock that is set back does not stop the relay.
  file: internal/store/outboxstore/lease.go
  old: expires_at <= $0 + 2 * ttl
  new: expires_at <= $0 + 2000 * ttl
  package: outbox
  test: TestSQLiteRelayRecoversWhenTheClockIsSet

- promise: While the database of the inbox is read-only, no attempt is used up.
  file: inbox/failure.go
  old: (disconnected || trouble == dialect.ReadOnly) &&
  new: disconnected &&
  package: bus
  test: TestAnOutageOfTheInboxUsesUpNoAttemptOnEachDatabase

- promise: A migration that was killed while it built an index can be run again at any moment.
  file: internal/db/dbschema/migrator_postgres.go
  old: ON transactionid = i.xmax
  new: ON false
  package: internal/db/dbschema
  test: TestAMigrationKeepsAnIndexWhoseBuildIsCommitting
  level: all

- promise: Health shows an event that a frozen process has locked, also if its batch does not wait for the lock.
  file: bus/internal/dispatch/health.go
  old: 'if h.staysLocked(d.attempt.Key, v.Cause) {'
  new: if false {
  package: bus
  test: TestEventThatStaysLockedShowsInHealthAfter15Seconds

- promise: Health shows a locked event also between two tries that are far apart.
  file: bus/internal/dispatch/health.go
  old: 'h.stall.Blocked(v.Cause, v.Delay)'
  new: 'h.stall.Blocked(v.Cause, 0)'
  package: bus
  test: TestEventThatStaysLockedShowsInHealthAfter15Seconds

- promise: The registry of databases forgets a pool that the program has dropped.
  file: internal/db/dbpool/database.go
  old: if !raced && pool != nil {
  new: if raced && false {
  package: internal/db/dbpool
  test: TestSharedValueLivesAsLongAsItsPool
  accept: hang

- promise: What the inboxes of a pool share does not keep the pool in memory.
  file: internal/db/dbpool/database.go
  old: w.pointer = weak.Make(value)
  new: w.pointer = weak.Make(value); c.shared.values.Store(value, nil)
  package: inbox
  test: TestInboxesOfOnePoolShareItsSlots
  accept: hang
