- promise: The error "too many connections" does not stop work on open connections.
  file: internal/db/dbpool/outage.go
  old: case refusesLogin &&
  new: case false && refusesLogin &&
  package: internal/db/dbpool
  test: TestTooManyConnectionsIsAnOutageOnlyWithoutAnOpenOne

- promise: While the database of the inbox is full, no attempt is used up.
  file: inbox/failure.go
  old: case trouble == dialect.DiskFull && !errors.Is
  new: case false && !errors.Is
  package: bus
  test: TestAFullDiskUsesUpNoAttemptOnEachDatabase/sqlite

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
