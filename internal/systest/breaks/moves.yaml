- promise: A first step gets drain_timeout when its partition moves.
  file: transport/internal/delivery/move.go
  old: 'limit = max(limit, call.Drain)'
  new: 'limit = max(limit, call.Drain/2)'
  package: transport/sqllog
  test: TestMoveCancelsAHandlerAfterItsGrace

- promise: A first step gets no more than drain_timeout when its partition moves.
  file: transport/internal/delivery/move.go
  old: 'time.AfterFunc(limit, d.revoke)'
  new: 'time.AfterFunc(limit+call.Drain, d.revoke)'
  package: transport/sqllog
  test: TestMoveCancelsAHandlerAfterItsGrace

- promise: A plain handler gets only revoke_grace when its partition moves.
  file: bus/internal/dispatch/admission.go
  old: 'd.scope.inTwoSteps = twoSteps'
  new: 'd.scope.inTwoSteps = true'
  package: transport/sqllog
  test: TestMoveCancelsAHandlerAfterItsGrace

- promise: A revoke_grace that is set limits first steps, also if it has the default value.
  file: transport/sqllog/driver.go
  old: 'if stopping.GraceIsSet(ctx) {'
  new: 'if !stopping.GraceIsSet(ctx) && false {'
  package: transport/sqllog
  test: TestMoveCancelsAHandlerAfterItsGrace

- promise: On sql, a stopping member gives idle partitions away.
  file: transport/sqllog/roll.go
  old: ' || r.has(name+stopMark)'
  new: ''
  package: transport/sqllog
  test: TestMovesLetCallsFinish/stop/sqlite

- promise: On sql, a partition moves only after its handlers have ended.
  file: transport/sqllog/group.go
  old: 'o.moving && !o.busy()'
  new: 'o.moving'
  package: transport/sqllog
  test: TestMovesLetCallsFinish/join/sqlite

- promise: On sql, a lost connection cancels no first step.
  file: transport/internal/delivery/move.go
  old: ' && !d.recall.Raise().Runs'
  new: ''
  package: transport/sqllog
  test: TestCallGoesOnWhileItsPartitionIsReadAgain/postgres

- promise: On sql, an event that is read again waits for its running call.
  file: transport/sqllog/group.go
  old: 'o.earlier = before.runningCalls()'
  new: 'o.earlier = nil'
  package: transport/sqllog
  test: TestCallGoesOnWhileItsPartitionIsReadAgain/postgres

- promise: On sql, a call is cancelled when the lease ends during an outage.
  file: transport/sqllog/failover.go
  old: 'case left <= 0:'
  new: 'case left <= -time.Hour:'
  package: transport/sqllog
  test: TestCallIsCancelledWhenTheLeaseEndsInAnOutage/postgres
  level: all
  accept: hang

- promise: On Kafka, no other member gets a partition while its call runs.
  file: transport/kafka/drain.go
  old: 'if len(draining) == 0 ||'
  new: 'if len(draining) >= 0 ||'
  package: transport/kafka
  test: TestMovesLetCallsFinish/stop

- promise: On Kafka, a move cancels no first step.
  file: transport/internal/delivery/move.go
  old: 'g.Cancels && !call.Runs'
  new: 'g.Cancels'
  package: transport/kafka
  test: TestMovesLetCallsFinish/join

- promise: On NATS, a partition keeps its lease while it waits for a call.
  file: transport/nats/lease.go
  old: '	l.until = until'
  new: '	if l.until = until; l.active.Err() != nil { return }'
  package: transport/nats
  test: TestMovesLetCallsFinish/join
  level: all

- promise: In the model, a move interrupts no first step.
  file: transport/memory/kafka.go
  old: 'delivery.Grace{}'
  new: 'delivery.Grace{Set: true}'
  package: internal/systest/simulation
  test: TestRolloutDuringCallsKeepsThePromises

- promise: A subscription without running handlers leaves its group while another one drains.
  file: bus/run.go
  old: 'closeAll([]*member{m})'
  new: 'closeAll(nil)'
  package: transport/memory
  test: TestMovesLikeKafkaLetCallsFinish/stop

- promise: On sql, a partition whose call has outlasted a lost connection stays until its result is stored.
  file: transport/sqllog/group.go
  old: '(m.marked || !o.awaitsCalls())'
  new: 'true'
  package: transport/sqllog
  test: TestCallThatHasOutlastedItsConnectionKeepsItsPartition/postgres

- promise: On Kafka, no partition of a static member drains.
  file: transport/kafka/rebalance.go
  old: 'return m.transport.cfg.InstanceID != ""'
  new: 'return false'
  package: transport/kafka
  test: TestStaticMemberHoldsUpTheRebalanceForItsCall

- promise: On Kafka, a member gives a topic up only after it has committed each partition again.
  file: transport/kafka/expiry.go
  old: 'return err == nil && known ||'
  new: 'return err != nil || known ||'
  package: transport/kafka
  test: TestMemberGivesATopicUpOnlyAfterItHasCommittedEachPartitionAgain

- promise: On Kafka, the restart of a static member with several topics causes no rebalance.
  file: transport/kafka/member.go
  old: 'case renewed && !m.static():'
  new: 'case renewed:'
  package: transport/kafka
  test: TestRestartOfAStaticMemberWithTwoTopicsCausesNoRebalance
