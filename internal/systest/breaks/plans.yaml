- promise: PostgreSQL does not plan the log's read at each call.
  file: transport/sqllog/read.go
  old: 'THEN 2000000 END'
  new: 'THEN 1 END'
  package: transport/sqllog
  test: TestMembersKeepPlansThatSuitAGrowingLog
  level: all

- promise: A plan that was made for an empty outbox does not read all rows later.
  file: internal/store/outboxstore/settle.go
  old: '{in $2} {noscan seq}'
  new: '{in $2}'
  package: internal/store/outboxstore
  test: TestRelayKeepsPlansThatSuitAGrowingOutbox
  level: all

- promise: Beside an old snapshot, a relay does not read the scheduled events that have gone.
  file: internal/store/outboxstore/duefloor.go
  old: 's.searches.setFloor(f)'
  new: 's.searches.setFloor(dueFloor{})'
  package: internal/store/outboxstore
  test: TestScheduledEventsThatHaveGoneAreNotReadBesideAnOldSnapshot
  level: all

- promise: A floor hides no scheduled event that commits late.
  file: internal/store/outboxstore/duefloor.go
  old: 'f.Seq = max(f.Seq, final)'
  new: 'f.Seq = top'
  package: internal/store/outboxstore
  test: TestFloorHidesNoScheduledEvent
  level: all

- promise: A plan that was made for a few parked events does not read all of them later.
  file: internal/store/inboxstore/parked.go
  old: 'event_id = $3 {noscan seq}'
  new: 'event_id = $3'
  package: internal/store/inboxstore
  test: TestParkingKeepsPlansThatSuitAGrowingTable
  level: all

- promise: A list of a busy key's parked events does not read the other keys.
  file: internal/store/inboxstore/list.go
  old: 'partition_key = ANY (ARRAY[?])'
  new: 'partition_key = ?'
  package: inbox
  test: TestListsOfABusyKeyDoNotReadOtherKeys/postgres
  level: all

- promise: A list of a group's dead letters does not read those of other groups.
  file: internal/store/inboxstore/listgroups.go
  old: 'if len(parts) > mostParts {'
  new: 'if len(parts) > 0 {'
  package: internal/systest/growth
  test: TestWorkForOneEventKeyOrPageDoesNotGrowWithTheTables/sqlite

- promise: A comparison of a short time finds a plain router that has only old ids.
  file: internal/store/inboxstore/verify.go
  old: 'named[s.Group] = s.Topic != ""'
  new: 'named[s.Group] = true'
  package: internal/systest/growth
  test: TestComparisonOfAShortTimeFindsAStoppedRouterAndAnOrphan/sqlite

- promise: A list of the outbox finds the rows that are not published yet.
  file: internal/store/outboxstore/search.go
  old: '[]string{inOrder, anyBlocked, last}'
  new: '[]string{anyBlocked, last}'
  package: internal/store/outboxstore
  test: TestListsFindTheSameRowsAsAScan/sqlite
