- promise: Subscriptions on sql renew their leases while handlers use all other connections.
  file: transport/sqllog/connection.go
  old: "case size == 0 || size >= dbpool.SizeForLog:"
  new: "case size == 0 || size > dbpool.SizeForLog:"
  package: transport/sqllog
  test: TestMembersKeepTheirLeasesWhileHandlersUseThePool
  level: all
  accept: hang

- promise: A subscription on sql that waits for a lock does not stop the others, also with a full pool.
  file: transport/sqllog/connection.go
  old: "return c == k.conn"
  new: "return c == nil"
  package: transport/sqllog
  test: TestMemberThatWaitsForALockDoesNotStopOthers
  level: all
  accept: hang

- promise: The stop of one subscription on sql does not make the others read again.
  file: transport/sqllog/connection.go
  old: "time.AfterFunc(k.patience, cancel)"
  new: "cancel()"
  package: transport/sqllog
  test: TestOnlyTheLossOfTheKeptConnectionEndsTheEpoch

- promise: After a crash that the pool hides, no later message is delivered before the earlier ones.
  file: transport/sqllog/connection.go
  old: "if k.useKept(ctx, epoch, check) != nil {"
  new: "if check == nil {"
  package: transport/sqllog
  test: TestNewConnectionAfterACrashIsNotUsedBeforeAllMembersReadAgain
  level: all

- promise: Subscriptions on sql do not continue on another server with what they have read.
  file: transport/sqllog/connection.go
  old: "return server == k.server"
  new: "return true"
  package: transport/sqllog
  test: TestMembersDoNotUseConnectionsToAnotherServer
  level: all

- promise: A statement of a subscription on sql does not run after a crash that it has not noticed.
  file: transport/sqllog/connection.go
  old: "case k.closed || k.epoch != epoch:"
  new: "case k.closed:"
  package: transport/sqllog
  test: TestOnlyTheLossOfTheKeptConnectionEndsTheEpoch

- promise: The kept connection is never idle for a minute, after which proxies close it.
  file: transport/sqllog/connection.go
  old: "min(t.cfg.Lease/3, dbpool.IdleConnTime)"
  new: "t.cfg.Lease / 3"
  package: transport/sqllog
  test: TestKeptConnectionIsUsedAlthoughNoMemberNeedsIt

- promise: The default listener starts only if three connections stay free, also if the program holds some.
  file: internal/db/hint/room.go
  old: "size-r.conns.InUse() <= leastFree"
  new: "size <= leastFree"
  package: internal/db/hint
  test: TestListenerDoesNotTakeWhatTheProgramHasLeftOfThePool
  level: all

- promise: The reports of a process's subscriptions do not each open a connection.
  file: inbox/report.go
  old: "turn = make(queue, 1)"
  new: "turn = make(queue, len(all))"
  package: inbox
  test: TestReportsOfAProcessShareOneConnection
  level: all

- promise: Idle subscriptions cost a busy one a handler less than their reserve.
  file: inbox/admit.go
  old: "o.lent = min(o.reserve-1, 1)"
  new: "o.lent = 0"
  package: inbox
  test: TestBusySubscriptionLeavesOnlyTheReserve

- promise: A stop on sql that finds a crash or a failover stores no position.
  file: transport/sqllog/connection.go
  old: "case k.closed || k.epoch != epoch:"
  new: "case k.closed:"
  package: transport/sqllog
  test: TestDrainThatFindsACrashStoresNoPosition
  level: all

- promise: On sql, leases are renewed while the kept connection is silent.
  file: transport/sqllog/connection.go
  old: "k.request(waiting, k.patience)"
  new: "k.request(waiting, time.Hour)"
  package: transport/sqllog
  test: TestLeasesAreRenewedWhileOneConnectionIsSilent/postgres/the_renewer's_renewal
  level: all
  accept: hang

- promise: On sql, a silent kept connection costs no lease although the pool is full.
  file: transport/sqllog/connection.go
  old: "use.interrupt()"
  new: "_ = use"
  package: transport/sqllog
  test: TestSilentKeptConnectionOfAFullPoolIsGivenUpBeforeALeaseEnds/postgres
  level: all
  accept: hang

- promise: A relay keeps its leases while one connection is silent.
  file: outbox/internal/relay/leaseguard.go
  old: "maxProlongs = 4"
  new: "maxProlongs = 0"
  package: outbox
  test: TestRelayKeepsItsLeasesWhileOneConnectionIsSilent/postgres
  level: all

- promise: A silent connection does not lock the relays' leases until they expire.
  file: internal/store/outboxstore/database.go
  old: "max(ttl/2, leastIdle)"
  new: "max(ttl, leastIdle)"
  package: outbox
  test: TestTransactionThatLocksLeasesMayBeIdleForFiveSeconds/postgres
  level: all

- promise: A subscription on sql reads again after an unknown error of the database.
  file: transport/sqllog/failover.go
  old: "dialect.Deadlock, dialect.Locked,"
  new: "dialect.NoTrouble, dialect.Deadlock, dialect.Locked,"
  package: transport/sqllog
  test: TestMemberReadsAgainAfterAnUnknownError/postgres
  level: all
  accept: hang

- promise: On sql, a member does not rely on a lease that the server has ended, although the answer to its renewal was slow.
  file: transport/sqllog/renewer.go
  old: 'ends := renewedAt +'
  new: 'ends := max(renewedAt, time.Since(began)) +'
  package: transport/sqllog
  test: TestRenewerCountsALeaseFromItsRequest
