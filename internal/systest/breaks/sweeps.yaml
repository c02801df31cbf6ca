- promise: The log's sweep opens no transaction for a partition whose oldest message is young.
  file: transport/sqllog/sweep.go
  old: if h.from < h.below && !h.keeps(age) {
  new: if h.from < h.below {
  package: transport/sqllog
  test: TestSweepReadsOnlyWhatIsDue/postgres
  level: all

- promise: The log's sweep reads few more messages than it deletes.
  file: transport/sqllog/sweep.go
  old: sweepRowsFirst = 4
  new: sweepRowsFirst = 1000
  package: transport/sqllog
  test: TestSweepReadsOnlyWhatIsDue/sqlite

- promise: A message from the future does not stop the log's sweep.
  file: transport/sqllog/sweep.go
  old: return 0 <= age && age <= h.retention
  new: return age <= h.retention
  package: transport/sqllog
  test: TestSweepDeletesAllThatIsDue/sqlite

- promise: The log's sweep deletes messages that a restore has brought back.
  file: transport/sqllog/sweep.go
  old: if n%sweepsFromStart == 0 {
  new: if n == 0 {
  package: transport/sqllog
  test: TestRestoredMessagesAreDeletedWithinAnHour

- promise: The sweep of the watchers' copies reads few more copies than it deletes.
  file: internal/store/watchstore/delete.go
  old: const firstSweepRows = 4
  new: const firstSweepRows = 1000
  package: internal/store/watchstore
  test: TestSweepReadsOnlyTheCopiesThatAreDue/sqlite

- promise: A copy from the future does not stop the sweep of the watchers' copies.
  file: internal/store/watchstore/delete.go
  old: " OR w.copied_at > {now}"
  new: ""
  package: internal/store/watchstore
  test: TestSweepReadsOnlyTheCopiesThatAreDue/sqlite

- promise: The outbox's gauges do not read the events that are scheduled for later.
  file: internal/store/outboxstore/due.go
  old: fromFirst = ` AND due_at >= ` + fromFirst
  new: fromFirst = ""
  package: internal/store/outboxstore
  test: TestPeriodicTasksDoNotReadTheRowsThatAreKept/postgres
  level: all

- promise: The inbox's gauges do not read discarded letters.
  file: internal/store/inboxstore/list.go
  old: state < 'discarded' OR state > 'discarded'
  new: state <> 'discarded'
  package: inbox
  test: TestPeriodicTasksDoNotReadTheRowsThatAreKept/postgres
  level: all

- promise: The inbox's sweep finds the groups and states without reading their rows.
  file: internal/store/inboxstore/database.go
  old: if s.Name() == dialect.SQLite {
  new: if s.Name() != dialect.Postgres {
  package: inbox
  test: TestPeriodicTasksDoNotReadTheRowsThatAreKept/mysql
  level: all

- promise: After a deadlock of pgxbus.Writes, the log names a remedy that works.
  file: bus/pgxbus/pgxbus.go
  old: pg_advisory_xact_lock(hashtext('<table>'))
  new: pg_advisory_xact_lock_shared(hashtext('<table>'))
  package: bus/pgxbus
  test: TestRemedyOfTheLogPreventsDeadlocksOfCounters
  level: all

- promise: A service that stops before its first sweep stores the settings of its groups.
  file: inbox/internal/sweep/settings.go
  old: 'if s.covered.Load() < s.cfg.Served.added.Load() {'
  new: 'if false {'
  package: inbox
  test: TestAStopBeforeTheSweepStillStoresTheSettings

- promise: A service that stops after its first sweep does not replace the settings of its next release.
  file: inbox/internal/sweep/settings.go
  old: s.covered.Store(added)
  new: _ = added
  package: inbox
  test: TestAStopKeepsTheSettingsOfTheNextRelease
