- promise: A route that drops packets puts a process on standby.
  file: internal/db/dbpool/outage.go
  old: '} else if dialect.TroubleOf(err) == dialect.Unanswered {'
  new: '} else if false {'
  package: internal/db/dbpool
  test: TestDatabaseIsLostWhenItsRouteDropsPackets

- promise: A short outage puts no process on standby.
  file: internal/db/dbpool/lost.go
  old: 'since.Add(after)'
  new: 'since.Add(after / 2)'
  package: internal/db/dbpool
  test: TestDatabaseIsLostWhenAnOutageHasLasted

- promise: A member on standby does not hand over to one that notices the outage later.
  file: internal/flow/standby/standby.go
  old: 'case !work:'
  new: 'case !work && since.IsZero():'
  package: internal/flow/standby
  test: TestHandoverWaitsForAMemberThatNoticesTheOutageLate

- promise: A process on standby receives nothing from SQS.
  file: transport/sqs/receive.go
  old: ' && !s.standby {'
  new: ' {'
  package: transport/sqs
  test: TestMessagesAreReturnedOnceIfAllMembersAreOnStandby

- promise: Static members of Kafka cause no rebalance if all are on standby.
  file: transport/kafka/standby.go
  old: 'return !marked[member] }'
  new: 'return member != own }'
  package: transport/kafka
  test: TestStaticMembersCauseNoRebalanceIfAllAreOnStandby

- promise: No partition of NATS moves if all members are on standby.
  file: transport/nats/member.go
  old: 'if r.keepsAll {'
  new: 'if false {'
  package: transport/nats
  test: TestNothingMovesIfAllMembersAreOnStandby
  level: all

- promise: No partition of sql moves if all members are on standby.
  file: transport/sqllog/group.go
  old: 'if keepsAll {'
  new: 'if keepsAll && stops {'
  package: transport/sqllog
  test: TestNothingMovesIfAllMembersAreOnStandby/sqlite

- promise: A standby on RabbitMQ makes no dead letter of a message without an id.
  file: transport/rabbitmq/standby.go
  old: 'withoutID.Load() > 0 {'
  new: 'withoutID.Load() < 0 {'
  package: transport/rabbitmq
  test: TestMemberOnStandbyKeepsAMessageWithoutAnID
  level: all

- promise: A durable attempt is given back before a process on standby gets the event again.
  file: internal/consume/debts.go
  old: 'err := c.debts.payAll(ctx)'
  new: 'var err error'
  package: internal/consume
  test: TestAttemptIsGivenBackOnceWhenTheDatabaseReturns

- promise: A member of Kafka without partitions does not count as working while it is on standby.
  file: transport/kafka/standby.go
  old: 'if len(st.member.assignments(nil)) == 0 {'
  new: 'if false {'
  package: transport/kafka
  test: TestMemberWithoutPartitionsGetsNoneWhileItIsOnStandby
  accept: hang

- promise: A process on standby keeps the calls that have succeeded on SQS.
  file: transport/internal/delivery/standby.go
  old: 'FirstStep() == stopping.NotCalled'
  new: 'FirstStep() != stopping.Calling'
  package: transport/sqs
  test: TestMemberOnStandbyKeepsItsCallsForTenMinutes

- promise: A standby on RabbitMQ cancels no running call.
  file: transport/rabbitmq/standby.go
  old: '!s.sub.AwaitCalls(ctx) || '
  new: ''
  package: transport/rabbitmq
  test: TestMemberOnStandbyKeepsItsQueueWhileACallRuns
  level: all

- promise: After a standby on RabbitMQ the member with the results rejoins first.
  file: transport/rabbitmq/standby.go
  old: 'limit = headStart'
  new: 'limit = headStart/15'
  package: transport/rabbitmq
  test: TestMemberThatHeldMessagesRejoinsFirst
  level: all

- promise: On sql, the first member after an outage takes no partition of the others.
  file: transport/sqllog/group.go
  old: members = members.withOwners(all)
  new: ''
  package: transport/sqllog
  test: TestFirstMemberAfterAnOutageLeavesTheOthersTheirPartitionsForALease/postgres
  level: all

- promise: On RabbitMQ, plain handlers do not wait long for a member that has died during an outage.
  file: transport/rabbitmq/standby.go
  old: 'if s.sub.Sticky() {'
  new: 'if true {'
  package: transport/rabbitmq
  test: TestOnlyAStickySubscriptionWaitsLongForAMemberThatHasDied
  level: all

- promise: On sql, plain handlers do not wait for a member that has died during an outage.
  file: transport/sqllog/group.go
  old: ' && m.sub.Sticky() {'
  new: ' {'
  package: transport/sqllog
  test: TestFirstMemberAfterAnOutageTakesOverAtOnceIfItIsNotSticky/postgres
  level: all

- promise: After an outage, an event waits for the process that must give its durable attempt back.
  file: bus/run.go
  old: 'm.HasCall() || m.Settings.Durable'
  new: 'm.HasCall()'
  package: bus
  test: TestFirstStepsAndDurableAttemptsMakeASubscriptionSticky
  level: all
