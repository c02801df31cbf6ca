- promise: The log's sweep opens no transaction for a partition whose oldest message is young.
  file: transport/sqllog/sweep.go
  old: if h.from < h.below && !h.keeps(age) {
  new: if h.from < h.below {
  package: transport/sqllog
  test: TestSweepReadsOnlyWhatIsDue/sqlite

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
