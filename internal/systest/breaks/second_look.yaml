- promise: An inner middleware cannot acknowledge an event before its handler has run.
  file: bus/internal/dispatch/host.go
  old: 'c.executor.outer, c.executor.invoker.inner)'
  new: 'c.executor.outer)'
  package: bus
  test: TestAckOfAnInnerMiddlewareAloneLosesNoEvent

- promise: The old type of an upgrade keeps its codec.
  file: event/topic.go
  old: "codec := t.Codec(rt)"
  new: "codec, _ := t.Codec(t.types[wire]), rt"
  package: event/protoevent
  test: TestOldTypeOfAnUpgradeKeepsItsCodec

- promise: A group that was deployed later can end its change of broker.
  file: internal/ops/swapstatus/read.go
  old: "latest = max(latest, p.Entered)"
  new: ""
  package: internal/ops/swapstatus
  test: TestRecordOpensTheGateOfAGroupThatWasDeployedLater

- promise: On Kafka, a member that has recovered takes over from the next one.
  file: transport/kafka/standby.go
  old: "defer st.standby.Store(false)"
  new: ""
  package: transport/kafka
  test: TestMemberThatHasRecoveredTakesOverFromTheNextOne
  level: all
  accept: hang

- promise: On SQS, receives stay full after many bytes.
  file: transport/sqs/settle.go
  old: "if h.state != gone {"
  new: "if h.state == gone {"
  package: transport/sqs
  test: TestReceivesStayFullAfterManyBytes

- promise: On watermill-kafka, the age of a group is that of its oldest partition.
  file: transport/internal/brokers/kafka.go
  old: "oldest = max(oldest, age)"
  new: "oldest = min(oldest, age)"
  package: transport/watermillkafka
  test: TestAgeIsThatOfTheOldestPartition
  level: all

- promise: EveryCrash finds a doubled effect beside a schedule.
  file: bus/bustest/everycrash.go
  old: "e.Topic == s.Topic && e.Type == s.Type"
  new: "e.Topic == s.Topic"
  package: bus/bustest
  test: TestEveryCrashFindsADoubledEffectBesideASchedule
