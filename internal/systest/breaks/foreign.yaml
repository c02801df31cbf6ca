- promise: The redelivery of a message without an id does not take effect again.
  file: inbox/handling.go
  old: 'if d.IDChanged {'
  new: 'if false {'
  package: internal/systest/scenarios
  test: TestForeignMessageWithoutAnIDTakesEffectOnce/RabbitMQ
  level: all

- promise: An inbox refuses only a possible copy whose id is the random one.
  file: inbox/handling.go
  old: '!strings.Contains(h.env.ID, h.msg.UUID) {'
  new: 'false {'
  package: inbox
  test: TestPossibleCopyOfAMessageWithoutAnIDIsNotHandled

- promise: RabbitMQ says when the random id of a message may have changed.
  file: transport/rabbitmq/wire.go
  old: '= true, d.Redelivered'
  new: '= true, false'
  package: transport/rabbitmq
  test: TestDeliverySaysWhetherTheIDMayHaveChanged

- promise: Two equal messages without an id get two ids on RabbitMQ.
  file: transport/rabbitmq/wire.go
  old: '"rabbitmq:" + rand.Text()'
  new: '"rabbitmq:" + rand.Text()[:0] + string(d.Body)'
  package: transport/rabbitmq
  test: TestMessageOfAnyOtherProgramIsDelivered

- promise: Two equal messages without an id get two dead letters.
  file: internal/consume/letter.go
  old: 'if letter.ID == "" {'
  new: 'if false {'
  package: middleware
  test: TestDeadLettersOfForeignMessagesHaveDifferentIDs

- promise: A decoder sees the properties of a RabbitMQ message.
  file: transport/rabbitmq/wire.go
  old: addProperties(metadata, &properties, ours)
  new: '_ = addProperties'
  package: transport/rabbitmq
  test: TestPropertiesBecomeMetadata

- promise: Events of Seambus get no more metadata on RabbitMQ.
  file: transport/rabbitmq/wire.go
  old: 'if !ours {'
  new: 'if true {'
  package: transport/rabbitmq
  test: TestOwnMessageGetsNoMoreMetadata

- promise: A decoder sees the position and time of a Kafka record.
  file: transport/kafka/wire.go
  old: 'if !ours {'
  new: 'if !ours && false {'
  package: transport/kafka
  test: TestForeignRecords

- promise: A decoder sees the subject of a NATS message.
  file: transport/nats/wire.go
  old: header = withProperties(raw)
  new: '_ = withProperties'
  package: transport/nats
  test: TestOnlyMessagesOfOtherProducersGetPropertiesAsMetadata

- promise: A decoder sees the id and time of an SQS message.
  file: transport/sqs/foreignid.go
  old: addProperties(md, m)
  new: '_ = addProperties'
  package: transport/sqs
  test: TestMessageAndGroupIDOfAForeignProducerAreUsed

- promise: A standard AMQP URL selects RabbitMQ.
  file: config/internal/file/transport.go
  old: 'if slices.Contains(broker.SettingsOf(s).URLSchemes(), scheme) {'
  new: 'if s.Scheme() == scheme {'
  package: transport/rabbitmq
  test: TestStandardURLIsRead

- promise: The path of an AMQP URL is the virtual host.
  file: transport/rabbitmq/url.go
  old: 'if uri.Vhost != "/" {'
  new: 'if false {'
  package: transport/rabbitmq
  test: TestStandardURLIsRead

- promise: An amqps URL turns TLS on.
  file: transport/rabbitmq/url.go
  old: keys.Set("tls", "true")
  new: '_ = keys'
  package: transport/rabbitmq
  test: TestStandardURLIsRead

- promise: A server's parameter in an AMQP URL is refused by name.
  file: transport/rabbitmq/url.go
  old: refuse(name, "it is a server-side setting", "remove this parameter")
  new: continue
  package: transport/rabbitmq
  test: TestMistakeInAStandardURLIsNamed

- promise: No output quotes the rest of a password in the query of an AMQP URL.
  file: config/internal/file/transport.go
  old: at = doubtful // the driver may rename any parameter
  new: '_ = doubtful'
  package: cmd/cli
  test: TestNoOutputQuotesAPartOfAPassword

- promise: A redriven letter without an id that fails again keeps the id that it was given.
  file: internal/consume/letter.go
  old: cmp.Or(Of(msg).Parked.ID, event.NewID())
  new: event.NewID()
  package: internal/systest/scenarios
  test: TestForeignMessageWithoutAnIDTakesEffectOnce/sql
  level: all

- promise: A message on SQS that repeats a deduplication id is a new event.
  file: transport/sqs/foreignid.go
  old: 'case ids == sqsapi.UniqueIDs && '
  new: 'case '
  package: transport/sqs
  test: TestRepeatedDeduplicationIDIsANewEventButARedeliveryIsNot

- promise: On SQS the inbox drops a message that is sent again, if the queue's ids are unique.
  file: transport/sqs/foreignid.go
  old: 'msg.UUID = dedup'
  new: 'msg.UUID = messageID'
  package: transport/sqs
  test: TestQueueSaysWhetherDeduplicationIDsAreUnique

- promise: SQS does not guess the id of another program's message.
  file: transport/sqs/foreignid.go
  old: 'md[header.SQSMessageID] = messageID'
  new: 'msg.UUID = messageID'
  package: transport/sqs
  test: TestOnlyAKnownIDIsTheEventsID

- promise: The dead letter of a message without an id can be redriven when its queue has deduplication_ids.
  file: bus/internal/dispatch/consumer.go
  old: 'msg.UUID = msg.Metadata[name]'
  new: 'msg.UUID = ""'
  package: transport/sqs
  test: TestMessageWithoutAnIDIsADeadLetterUntilTheQueueHasItsSetting

- promise: A bridge loses no message whose deduplication id is reused.
  file: transport/sqs/bridge.go
  old: 'if ids != sqsapi.UniqueIDs {'
  new: 'if ids != sqsapi.UniqueIDs && ids == "" {'
  package: transport/sqs
  test: TestBridgePassesItsChoiceOfIDsOn

- promise: On SQS another program finds each header in an attribute of type String.
  file: transport/sqs/wire.go
  old: 'p.attrs.addText(attrMore, formOf(rest))'
  new: 'p.attrs.addText(attrMore, formOf(rest[:2]))'
  package: transport/sqs
  test: TestAnotherProgramFindsEachHeaderInTextAttributes

- promise: A message with large headers that the limits of SQS allow can be sent.
  file: transport/internal/brokers/brokers.go
  old: ' + max(overhead-sqsTextReserve, 0)'
  new: ' + min(overhead-sqsTextReserve, 0)'
  package: transport/sqs
  test: TestReserveIsEnoughForPacking

- promise: A group does not start if a filter of SNS can drop its events.
  file: transport/sqs/fanout.go
  old: 'case allowFilter || len('
  new: 'case true || len('
  package: transport/sqs
  test: TestSubscriptionThatDropsEventsIsRefused

- promise: The status finds a filter of SNS that was added later.
  file: transport/sqs/inspect.go
  old: ' > 0 && !t.cfg'
  new: ' > 9 && !t.cfg'
  package: transport/sqs
  test: TestSubscriptionThatDropsEventsIsRefused

- promise: A pending or deleted subscription of SNS does not count.
  file: transport/sqs/fanout.go
  old: 'return awsarn.IsARN(s.arn)'
  new: 'return awsarn.IsARN(s.arn) || s.arn != ""'
  package: transport/sqs
  test: TestListedSubscriptionCountsOnlyIfItIsConfirmed

- promise: A bridge keeps a message that SNS would withhold.
  file: transport/sqs/bridge.go
  old: '&& !from.AllowFilter {'
  new: '&& from.AllowFilter {'
  package: transport/sqs
  test: TestBridgeKeepsAMessageThatAFilterWouldWithhold

- promise: Only a group with any_order reads a standard queue.
  file: transport/sqs/transport.go
  old: 'Unordered: q.standard(), '
  new: ''
  package: transport/sqs
  test: TestStandardQueueNeedsAnyOrderOnlyForItsGroup

- promise: No message of a standard queue waits for another one.
  file: transport/sqs/receive.go
  old: 'h.group = h.id //'
  new: 'h.group = "" //'
  package: transport/sqs
  test: TestLongCallOnAStandardQueueRunsOnceAndBlocksNothing

- promise: A second delivery of a standard queue does not cancel the running handler.
  file: transport/sqs/receive.go
  old: 'if s.renews(h) {'
  new: 'if false {'
  package: transport/sqs
  test: TestLongCallOnAStandardQueueRunsOnceAndBlocksNothing

- promise: A bridge moves the messages of a standard queue.
  file: transport/sqs/bridge.go
  old: 'if p.group == "" {'
  new: 'if false {'
  package: transport/sqs
  test: TestBridgeMovesAStandardQueue
