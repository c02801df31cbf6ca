- promise: During a change of broker, one that cannot show its events does not count as empty.
  file: internal/broker/abilities.go
  old: 'return fmt.Errorf("the topic is moving to another broker, and %s cannot list its waiting events: %w", one.Capabilities().Name, errors.ErrUnsupported)'
  new: 'continue'
  package: internal/broker
  test: TestABrokerOfAChangeThatCannotBeAskedDoesNotCountAsEmpty

- promise: A handler's context has the fence of its claim.
  file: transport/internal/delivery/worker.go
  old: 'return c.Fence()'
  new: '_ = c'
  package: transport/internal/delivery
  test: TestAMessageHasTheFenceOfItsClaim

- promise: A relay follows the stored plans also after the keys transports and topics are gone.
  file: config/open.go
  old: 'outbox.New(db, s.routes, opts...)'
  new: 'outbox.New(db, s.transport, opts...)'
  package: config
  test: TestARelayKeepsItsRoutesWhenTheFileNoLongerHasAny

- promise: Records without a key keep the order of a single partition.
  file: transport/kafka/assignment.go
  old: 'a.info.partitions == 1 &&'
  new: 'false &&'
  package: transport/kafka
  test: TestRecordsWithoutAKeyKeepTheOrderOfOnePartition

- promise: A version in a body does not change the key of its message.
  file: event/reading.go
  old: 'key == "" || key != cmp.Or('
  new: 'key == "" || "" == cmp.Or('
  package: bus
  test: TestTheVersionInABodyGuardsItsOwnKeyOnly

- promise: A version in a body does not change the broker's key if a decoder sets none.
  file: event/reading.go
  old: 'metadata.KeyText(msg.Metadata[MetaPartitionKey]), key)'
  new: 'key)'
  package: bus
  test: TestTheVersionInABodyKeepsTheOrderOfTheBrokersKey

- promise: An id that a decoder builds from an empty UUID is refused.
  file: event/envelope.go
  old: 'lettersAndDigits(id) != lettersAndDigits(rest)'
  new: 'id != rest'
  package: event
  test: TestAnIDThatADecoderBuildsFromAnEmptyUUIDIsRefused

- promise: On SQS, no fallback of a decoder replaces the choice of an id.
  file: event/envelope.go
  old: 'idWith(own) == id'
  new: 'idWith("") == p.env.ID'
  package: event
  test: TestOnSQSNoFallbackOfADecoderReplacesTheChoiceOfAnID

- promise: The global propagator sends no baggage without the key.
  file: internal/observe/tracing/tracing.go
  old: 'ctx = withBaggageOf(ctx, baggage.Baggage{})'
  new: '_ = ctx'
  package: internal/observe/tracing
  test: TestGlobalPropagatorPassesSpansButNoBaggageOn

- promise: A request to Kafka follows max_message_bytes.
  file: transport/kafka/producer.go
  old: 'max(p.cfg.MaxMessageBytes, defaultMaxMessageBytes)'
  new: 'max(p.cfg.MaxMessageBytes, 100<<20)'
  package: transport/kafka
  test: TestRequestsStayBelowTheLimitOfEventHubs

- promise: A scheduled event gets no version from its body.
  file: event/reading.go
  old: 'return recorded ||'
  new: 'return recorded && false ||'
  package: bus
  test: TestAScheduledEventGetsNoVersionFromItsBodyButAnInsertedOneDoes
