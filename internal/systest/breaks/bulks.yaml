- promise: A bulk of RecordAt looks for its ids with a few statements.
  file: internal/store/outboxstore/schedule.go
  old: 'len(some) > 1 {'
  new: 'len(some) < 0 {'
  package: outbox
  test: TestBulkNeedsAFewStatements

- promise: A bulk of RecordAt names the event whose id is used.
  file: internal/store/outboxstore/schedule.go
  old: 'append(places, from+i)'
  new: 'append(places, i)'
  package: outbox
  test: TestBulkOfRecordAtFindsEachKnownID

- promise: A bulk on PostgreSQL has an argument for each column, and not for each value.
  file: internal/store/outboxstore/insert.go
  old: 'len(rows) > maxCachedRows {'
  new: 'len(rows) > insertRows {'
  package: outbox
  test: TestBulkOnPostgresWritesTheSameRowsWithFourteenArgumentsAtMost
  level: all

- promise: On SQLite a statement keeps its connection until it has its result.
  file: internal/db/dbpool/runner.go
  old: 'alone && !r.Shared()'
  new: 'alone && r.Shared()'
  package: internal/db/dbpool
  test: TestExecOnSQLiteKeepsItsConnectionUntilItHasTheResult

- promise: On SQLite the partitions of one read share a compiled query.
  file: transport/sqllog/read.go
  old: 'q = oneQuery{c, stmt}'
  new: '_ = oneQuery{c, stmt}'
  package: transport/sqllog
  test: TestOnSQLitePartitionsShareACompiledQuery
