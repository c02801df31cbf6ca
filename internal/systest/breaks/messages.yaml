- promise: A nil outbox returns an error that names the key outboxes.
  file: outbox/outbox.go
  old: 'return fmt.Errorf("outbox: transaction: %w", nilcheck.ErrOutbox)'
  new: 'return nil'
  package: config
  test: TestEachMethodOfANilOutboxOrInboxSaysWhatToDo

- promise: A getter logs the unknown name and the known ones.
  file: config/open.go
  old: 's.warnOfUnknown("outboxes", name, maps.Keys(s.outboxes))'
  new: '_ = name'
  package: config
  test: TestAGetterLogsAnUnknownNameOnce

- promise: A nil pool points to pgxdb.WithPools.
  file: outbox/pgxoutbox/pgxoutbox.go
  old: 'errs = append(errs, nilcheck.ErrPool)'
  new: 'errs = append(errs, errors.New("nil"))'
  package: config
  test: TestFunctionsExplainTheNilOfAGetter

- promise: A handler that commits is told so.
  file: inbox/batch.go
  old: 'if b.called && b.open.EndedByCaller(err) {'
  new: 'if !b.called && b.open.EndedByCaller(err) {'
  package: config
  test: TestCodeThatEndsTheTransactionItselfIsToldSo/sqlite

- promise: A wrong schedule is refused before the bus starts.
  file: bus/run.go
  old: 'errors.Join(err, b.checkSchedules(ctx),'
  new: 'errors.Join(err,'
  package: config
  test: TestAWrongScheduleIsRefusedBeforeTheBusStarts/sqlite

- promise: A schedule without its table is refused before the bus starts.
  file: outbox/recurring_run.go
  old: 'return s.needsTable(all[on].name, err)'
  new: 'return nil'
  package: config
  test: TestAWrongScheduleIsRefusedBeforeTheBusStarts/postgres
  level: all

- promise: check demands the rights that bus.Watch needs on the retentions.
  file: internal/db/dbschema/needs.go
  old: '"riu"}, BeginsWithNew | Retires,'
  new: '"riu"}, Retires,'
  package: config
  test: TestEachFeatureRunsWithTheRightsThatCheckDemands/watch/postgres
  level: all

- promise: check demands the rights with which a schedule records.
  file: config/stores.go
  old: 's.use |= dbschema.Recurring'
  new: 's.use |= dbschema.Full'
  package: config
  test: TestEachFeatureRunsWithTheRightsThatCheckDemands/schedules/postgres
  level: all

- promise: One check prints all GRANT statements of a new user.
  file: config/examine_tables.go
  old: 's.use|dbschema.Starts'
  new: 's.use'
  package: config
  test: TestEachFeatureRunsWithTheRightsThatCheckDemands/sql/postgres
  level: all

- promise: create does not speak of lost events for a new topic.
  file: internal/ops/system/losses.go
  old: if sub.Known {
  new: if true {
  package: cmd/cli
  test: TestCreateWarnsOfLostEventsOnlyForTopicsThatWereInUse
