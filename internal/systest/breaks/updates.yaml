- promise: A migration that waits for a table lets writers pass.
  file: internal/db/dbschema/migrator.go
  old: tableLockWait = 400 * time.Millisecond
  new: tableLockWait = time.Hour
  package: internal/db/dbschema
  test: TestWritersPassAMigrationThatWaitsForAReader/postgres
  level: all
  accept: hang # the writer waits behind the migration

- promise: It is safe to run a migration again.
  file: internal/db/dbschema/migrate.go
  old: '!slices.Contains(versions, step.Version) && (breaking'
  new: (breaking
  package: internal/db/dbschema
  test: TestMigrateConcurrentlyAppliesEachStepOnce

- promise: A migration leaves out the steps beside which the previous release cannot run.
  file: internal/db/dbschema/migrate.go
  old: breaking = breaking || !d.Shared() || len(versions) == 0
  new: breaking = true
  package: outbox
  test: TestTheFirstReleaseRecordsBesideThisOne/postgres
  level: all
