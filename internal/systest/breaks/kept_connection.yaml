- promise: Subscriptions on sql renew their leases while handlers use all other connections.
  file: transport/sqllog/connection.go
  old: "case size == 0 || size >= dbpool.SizeForLog:"
  new: "case size == 0 || size > dbpool.SizeForLog:"
  package: transport/sqllog
  test: TestMembersKeepTheirLeasesWhileHandlersUseThePool
  level: all

- promise: A subscription on sql that waits for a lock delays no other.
  file: transport/sqllog/connection.go
  old: "if !witnessed || k.store.Pool.Connections().Full() {"
  new: "if !witnessed || k.lease > 0 {"
  package: transport/sqllog
  test: TestMemberThatWaitsForALockDelaysNoOther
  level: all

- promise: After a crash that the pool hides, no later message is delivered before the earlier ones.
  file: transport/sqllog/connection.go
  old: "if k.useKept(ctx, epoch, k.checkServer) != nil {"
  new: "if k.closed {"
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
  test: TestConnectionIsReplacedIfItsContextEndsDuringACallThatSucceeds

- promise: The kept connection is never idle for a minute, after which proxies close it.
  file: transport/sqllog/connection.go
  old: "min(k.lease/3, dbpool.IdleConnTime)"
  new: "k.lease / 3"
  package: transport/sqllog
  test: TestKeptConnectionIsUsedAlthoughNoMemberNeedsIt
