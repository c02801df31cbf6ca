- promise: A redrive does not read the ids of other keys.
  file: internal/store/inboxstore/parked.go
  old: 'seambus_inbox i {index seambus_inbox_key}'
  new: 'seambus_inbox i {sqlite NOT INDEXED}'
  package: inbox
  test: TestOrdersDoNotReadTheIDsOfOtherKeys/sqlite

- promise: An order changes many letters with each statement.
  file: inbox/redrive.go
  old: 'len(set) < store.MaxSet'
  new: 'len(set) < 1'
  package: inbox
  test: TestOrdersAndBackfillsNeedNoStatementForEachEvent/sqlite

- promise: A replay with quick handlers leases many keys at once.
  file: inbox/internal/replay/line.go
  old: 'min(l.ahead+1, maxAhead,'
  new: 'min(l.ahead+1, 0,'
  package: inbox
  test: TestReplayLeasesManyKeysOnlyWhileItsHandlersAreQuick

- promise: A replay whose handlers hang gives its other keys back.
  file: inbox/internal/replay/line.go
  old: '|| k.late ||'
  new: '||'
  package: inbox
  test: TestReplayLeasesManyKeysOnlyWhileItsHandlersAreQuick

- promise: A replay releases keys with one event together.
  file: inbox/internal/replay/end.go
  old: '= 50 * time.Millisecond'
  new: '= 0'
  package: inbox
  test: TestKeysWithOneEventAreReleasedTogether

- promise: A busy key is released without waiting for other keys.
  file: inbox/internal/replay/end.go
  old: ' && !k.held'
  new: ''
  package: inbox/internal/replay
  test: TestBusyKeysDoNotWaitForOthers

- promise: Redrives of all sizes share their statements on PostgreSQL.
  file: internal/store/inboxstore/sets.go
  old: '|| len(all) == 1 {'
  new: '|| len(all) > 0 {'
  package: internal/store/inboxstore
  test: TestRedrivesOfAllSizesShareTheirStatements
  level: all

- promise: A large stored event reaches its handler whole.
  file: inbox/internal/replay/key.go
  old: 'if first.Partial {'
  new: 'if false {'
  package: inbox
  test: TestLargeOrDamagedEventDoesNotAffectTheOtherKeys/sqlite

- promise: A batch claims stored events with one statement.
  file: inbox/batch.go
  old: ' && !h.plainParked()'
  new: ''
  package: inbox
  test: TestBatchClaimsStoredEventsTogether/postgres
  level: all

- promise: A backfill reads its history while it stores the previous batch.
  file: inbox/backfill.go
  old: 'f.storing.Go(func() { f.failed = f.commit(ctx, &batch) })'
  new: 'f.failed = f.commit(ctx, &batch)'
  package: inbox
  test: TestBackfillReadsWhileItStores

- promise: A backfill stores nothing after a batch that has failed.
  file: inbox/backfill.go
  old: 'n == 0 || f.failed != nil'
  new: 'n == 0'
  package: inbox
  test: TestBackfillStoresNothingAfterAFailedBatch

- promise: Handlers start while a backfill reads its history.
  file: inbox/backfill.go
  old: 'backfillLead = 1000'
  new: 'backfillLead = 1e9'
  package: inbox
  test: TestHandlersStartWhileTheHistoryIsRead

- promise: A backfill that waits for its handlers spends little time counting.
  file: inbox/backfill.go
  old: 'backfillRecount = time.Second'
  new: 'backfillRecount = 0'
  package: inbox
  test: TestWaitingBackfillSpendsLittleTimeCounting

- promise: Past events keep their payloads on PostgreSQL.
  file: internal/store/inboxstore/sets.go
  old: 'start := 1'
  new: 'start := 0'
  package: inbox
  test: TestPastEventsKeepTheirBytes/postgres
  level: all
  accept: hang

- promise: An event that the replay has read ahead stays behind a new dead letter.
  file: inbox/internal/replay/key.go
  old: 'case !handled || '
  new: 'case '
  package: inbox
  test: TestEventsReadAheadStayBehindANewDeadLetter/postgres
  level: all

- promise: The replay reads ahead only events that wait for nothing but their turn.
  file: internal/store/inboxstore/heads.go
  old: ' || h.Waiting != nil'
  new: ''
  package: internal/store/inboxstore
  test: TestHeadsLinkOnlyEventsThatWaitForTheirTurn
  level: all

- promise: The timeout for storing or reading a parked event grows with its payload.
  file: internal/store/inboxstore/database.go
  old: 'dbpool.Patience + extra'
  new: 'dbpool.Patience'
  package: internal/store/inboxstore
  test: TestLargePayloadIsSentOnceWithALongerTimeout/postgres
  level: all

- promise: A new dead letter sends its payload to the database once.
  file: internal/store/inboxstore/parked.go
  old: 'p.Source, p.Sequence != 0;'
  new: 'p.Source, true;'
  package: internal/store/inboxstore
  test: TestLargePayloadIsSentOnceWithALongerTimeout/postgres
  level: all
