- promise: Watchers get events until the last request has ended.
  file: bus/run.go
  old: "if feeds == nil || !b.last.keep(watchers) {"
  new: "if watchers != nil {"
  package: .
  test: TestWatchersGetEventsUntilTheLastRequestHasEnded

- promise: A stopping process still copies events for its watchers.
  file: bus/run.go
  old: "b.last.draining.Store(true)"
  new: "b.last.draining.Store(true); _ = drain(deadline, copiers.members)"
  package: .
  test: TestWatchersGetEventsUntilTheLastRequestHasEnded

- promise: A process has left the groups that copy events when Run returns.
  file: internal/flow/shutdown/shutdown.go
  old: "err = errors.Join(err, o.parts.Bus.StopCopiers())"
  new: "err = errors.Join(err)"
  package: internal/flow/shutdown
  test: TestDatabasesStayOpenAfterASignalUntilTheContextEnds

- promise: Watchers end before the databases close.
  file: internal/flow/shutdown/shutdown.go
  old: "errors.Join(o.parts.Bus.StopWatchers(), o.parts.Close())"
  new: "errors.Join(o.parts.Close(), o.parts.Bus.StopWatchers())"
  package: internal/flow/shutdown
  test: TestEachCauseStopsTheHandlersAndClosesOnce

- promise: A new process skips old events for its watchers.
  file: bus/internal/watch/feeds.go
  old: "longBefore = 10 * time.Minute"
  new: "longBefore = 11 * time.Minute"
  package: bus
  test: TestProcessSkipsOnlyWhatWasPublishedTenMinutesBeforeItsStart

- promise: A process that was running gets each event, however late.
  file: bus/internal/watch/reader.go
  old: "c.Published.Before(f.oldest)"
  new: "time.Since(c.Published) > longBefore"
  package: bus
  test: TestProcessSkipsOnlyWhatWasPublishedTenMinutesBeforeItsStart

- promise: A watcher gets keys and headers that are not UTF-8.
  file: internal/store/watchstore/copy.go
  old: "string(h.Exact.Key), h.Exact.Metadata.Map()"
  new: "string(h.Exact.Key), h.Metadata"
  package: bus
  test: TestWatcherAndHandlerGetTheSameMessagesOnEachDatabase/sqlite

- promise: Large copies for watchers fit into the packets of MariaDB.
  file: internal/store/watchstore/store.go
  old: " || rows.bytes+size > insertBytes"
  new: ""
  package: internal/store/watchstore
  test: TestLargeCopiesAreWrittenAndReadInPartsOnEachDatabase/mysql
  level: all

- promise: A page of copies has a limit of bytes.
  file: internal/store/watchstore/store.go
  old: "pageBytes = 4 << 20"
  new: "pageBytes = 400 << 20"
  package: internal/store/watchstore
  test: TestLargeCopiesAreWrittenAndReadInPartsOnEachDatabase/sqlite

- promise: A copy that is too large for MariaDB does not stop the watchers.
  file: internal/store/watchstore/store.go
  old: "return size+statementText <= most, err"
  new: "return size+statementText+most > 0, err"
  package: internal/store/watchstore
  test: TestCopyThatIsTooLargeForMariaDBIsAMissedOne
  level: all

- promise: Each failure of the database keeps the result of a call.
  file: bus/internal/dispatch/steps.go
  old: "case dialect.NotStatementsFault(err):"
  new: "case false:"
  package: bus
  test: TestOnlyAStatementsOwnFaultRepeatsTheCallOnEachDatabase/sqlite

- promise: An error that a result may cause keeps that result for only one more attempt.
  file: bus/internal/dispatch/steps.go
  old: "return !failedBefore && !nextIsLast"
  new: "return (failedBefore || true) && !nextIsLast"
  package: bus
  test: TestErrorThatAResultMayCauseKeepsItForOneMoreAttemptOnEachDatabase/sqlite

- promise: After an error that a result may cause, the last attempt begins with the call.
  file: bus/internal/dispatch/steps.go
  old: "state.Number()+1 == state.Policy.MaxAttempts"
  new: "false"
  package: bus
  test: TestErrorThatAResultMayCauseKeepsItForOneMoreAttemptOnEachDatabase/sqlite

- promise: A lasting failure of the database keeps the result of a call for all attempts.
  file: bus/internal/dispatch/steps.go
  old: "case dialect.ServerFailed(err) || "
  new: "case "
  package: bus
  test: TestErrorThatAResultMayCauseKeepsItForOneMoreAttemptOnEachDatabase/sqlite

- promise: A statement's own fault on MariaDB repeats the call.
  file: internal/db/dialect/blame.go
  old: "slices.Contains(mysqlStatementErrors, number)"
  new: "slices.Contains(mysqlStatementErrors, state)"
  package: bus
  test: TestOnlyAStatementsOwnFaultRepeatsTheCallOnEachDatabase/mysql
  level: all
