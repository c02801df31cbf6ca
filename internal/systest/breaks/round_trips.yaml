- promise: A statement never runs outside its transaction after a deferred BEGIN has failed.
  file: internal/db/pgxpipe/wire.go
  old: 'p.sent[0].begins || '
  new: 'false || '
  package: internal/db/pgxpipe
  test: TestAStatementDoesNotRunIfItsBeginFails
  level: all

- promise: An event that is sent with COMMIT follows the locks of deferred triggers.
  file: internal/db/pgxpipe/wire.go
  old: 'statement{text: RunTriggers}'
  new: 'statement{text: "SELECT 1"}'
  package: outbox
  test: TestOnPostgresEventsThatAreSentWithCommitKeepTheCommitOrder
  level: all

- promise: On sql, an idle process notices each change although it downloads only checksums.
  file: transport/sqllog/cache.go
  old: 'if checksum == before.checksum {'
  new: 'if true {'
  package: transport/sqllog
  test: TestIdleProcessDownloadsOnlyChecksumsAndNoticesEachChange
  level: all
