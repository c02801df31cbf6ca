- promise: A healthy group on RabbitMQ is fine, although the broker's count is some seconds old.
  file: internal/ops/status/age.go
  old: .LagDelay; delay > 0
  new: .LagDelay; delay < 0
  package: internal/systest/scenarios
  test: TestAHealthyServiceLooksHealthy/RabbitMQ
  level: all

- promise: Only the events of its own time explain an old count.
  file: internal/ops/status/age.go
  old: broker.Asked.Add(-delay - handlerTime)
  new: broker.Asked.Add(-time.Hour)
  package: internal/ops/status
  test: TestAnOldCountIsComparedWithTheEventsOfItsTime

- promise: On sql, a partition gets a new reader although its first release fails.
  file: transport/sqllog/group.go
  old: return p.owner == m.name && m.owned[p.part] == nil }
  new: return false }
  package: transport/sqllog
  test: TestPartitionMovesAlthoughItsFirstReleaseFails

- promise: On Kafka, a stop that cancels a rebalance does not warn of lost partitions.
  file: transport/kafka/rebalance.go
  old: if m.ctx.Err() == nil {
  new: if true {
  package: transport/kafka
  test: TestLeaderThatIsClosedDuringARebalanceLogsNoError

- promise: On Kafka, a stop that cancels a rebalance does not warn of a failed join.
  file: transport/kafka/client.go
  old: "!leftWhileBalancing(keyvals) && !strings"
  new: "!strings"
  package: transport/kafka
  test: TestLeaderThatIsClosedDuringARebalanceLogsNoError

- promise: A deadline that waits for a short backlog does not make a service degraded.
  file: saga/internal/backlog/reader.go
  old: time.Since(deadline) > p.usual
  new: "true"
  package: saga
  test: TestHealthShowsOnlyAWaitThatIsLongerThanUsual

- promise: On a broker that only counts, the time that a busy saga needs to prove its progress does not make a service degraded.
  file: saga/internal/backlog/broker.go
  old: usual += shortestProof
  new: usual += 0
  package: saga
  test: TestDeadlineRunsOnATopicThatIsBusyWithIgnoredEvents

- promise: An event that was parked a moment ago explains RabbitMQ's count.
  file: internal/ops/status/lacking.go
  old: " || s.inOldCount(row.Published)"
  new: " "
  package: internal/ops/status
  test: TestAParkedEventExplainsAnOldCount

- promise: On a real broker, a first step is not repeated after the database was cut.
  file: bus/internal/dispatch/steps.go
  old: 'mayWait := state.Called != nil &&'
  new: 'if err != nil { state.Called = nil; return err }; mayWait := state.Called != nil &&'
  package: internal/systest/scenarios
  test: TestCallsHoldNoConnection/NATS
  level: all

- promise: A long first step of a redriven event keeps the lease of its key.
  file: inbox/internal/replay/key.go
  old: return r.Store.Lanes.Renew(ctx, lease, r.set.Lease)
  new: return nil
  package: internal/systest/scenarios
  test: TestCallOutlastsAllTimeouts/NATS
  level: all

- promise: On SQS, a long first step keeps its message for an hour.
  file: transport/sqs/lease.go
  old: "!h.renewing && h.extensible():"
  new: "!h.renewing && false:"
  package: transport/sqs
  test: TestCallOfAnHourKeepsItsMessage
