- promise: On RabbitMQ the key of a group in code goes on after a dead letter.
  file: transport/rabbitmq/publisher.go
  old: 'if len(round) == 1 && isUnrouted('
  new: 'if len(round) == 0 && isUnrouted('
  package: transport/rabbitmq
  test: TestFirstDeadLetterCreatesAQueueThatToolsCanRead
  level: all

- promise: RabbitMQ's own tools can read a dead letter.
  file: transport/rabbitmq/arguments.go
  old: 'delete(arguments, singleConsumer)'
  new: '_ = arguments'
  package: internal/systest/scenarios
  test: TestDeadLetterOfAGroupInCodeStaysOnTheBroker/RabbitMQ
  level: all

- promise: An ordinary event gets no queue for dead letters.
  file: transport/rabbitmq/topology.go
  old: 'return origin != "" && origin != topic'
  new: 'return origin != topic'
  package: transport/rabbitmq
  test: TestFirstDeadLetterCreatesAQueueThatToolsCanRead
  level: all

- promise: A queue for dead letters with a single active consumer is accepted, also with a long name.
  file: transport/rabbitmq/arguments.go
  old: 'if name == singleConsumer && q.dead && !complete {'
  new: 'if false {'
  package: transport/rabbitmq
  test: TestQueueForDeadLettersWithASingleConsumerIsAcceptedAndReported
  level: all

- promise: A new queue on RabbitMQ has no consumer timeout.
  file: transport/rabbitmq/arguments.go
  old: 'arguments["x-consumer-timeout"] = int32(consumerTimeout)'
  new: '_ = arguments'
  package: transport/rabbitmq
  test: TestNewQueueHasNoConsumerTimeoutAndCanBeDeclaredWithoutOne
  level: all

- promise: A group's new queue can be declared with the arguments of an existing one.
  file: transport/rabbitmq/arguments.go
  old: 'arguments["x-consumer-timeout"] = int32(consumerTimeout)'
  new: 'arguments["x-consumer-timeout"], arguments["x-overflow"] = int32(consumerTimeout), "reject-publish"'
  package: transport/rabbitmq
  test: TestNewQueueHasNoConsumerTimeoutAndCanBeDeclaredWithoutOne
  level: all

- promise: A handler learns that RabbitMQ's consumer timeout has interrupted it.
  file: transport/rabbitmq/source.go
  old: 's.revoke(lost)'
  new: 's.revoke(errCancelled)'
  package: transport/rabbitmq
  test: TestConsumerTimeoutIsTheCauseOfTheInterruption
  level: all

- promise: A handler that is too slow for the broker uses up its attempts.
  file: internal/consume/decide.go
  old: 'Counts: r.Overran'
  new: 'Counts: false'
  package: transport/sqs
  test: TestHandlerThatNeedsMoreThanTwelveHoursUsesUpItsAttempts

- promise: The broker's timeout costs a handler that has just begun no attempt.
  file: internal/consume/result.go
  old: '>= expired.Timeout/2'
  new: '>= 0'
  package: internal/consume
  test: TestBrokerTimeoutCostsOnlyASlowHandlerAnAttempt

- promise: The setting groups names a queue of RabbitMQ.
  file: transport/rabbitmq/names.go
  old: 's.Groups[topic+"/"+group]'
  new: 's.Groups[topic]'
  package: transport/rabbitmq
  test: TestGroupReadsAnExistingQueueWithHarmlessArguments
  level: all

- promise: Two topics never share a queue of RabbitMQ.
  file: transport/rabbitmq/topology.go
  old: 'other != q.topic {'
  new: 'other == nil {'
  package: transport/rabbitmq
  test: TestTwoTopicsCannotShareANamedQueue
  level: all

- promise: Harmless arguments of a queue are accepted.
  file: transport/rabbitmq/arguments.go
  old: 'slices.Contains(harmless, name)'
  new: 'slices.Contains(harmless[:0], name)'
  package: transport/rabbitmq
  test: TestGroupReadsAnExistingQueueWithHarmlessArguments
  level: all

- promise: A service refuses a queue whose arguments drop or reorder events.
  file: transport/rabbitmq/arguments.go
  old: 'problems != nil {'
  new: 'false {'
  package: transport/rabbitmq
  test: TestQueueWithOtherArgumentsIsRefused
  level: all

- promise: A group gets all messages of a topic exchange.
  file: transport/rabbitmq/arguments.go
  old: 'return "#"'
  new: 'return "*"'
  package: transport/rabbitmq
  test: TestGroupGetsAllMessagesOfATopicExchange
  level: all

- promise: A direct exchange is refused.
  file: transport/rabbitmq/arguments.go
  old: '|| kind == amqp.ExchangeTopic {'
  new: '|| kind != "" {'
  package: transport/rabbitmq
  test: TestDirectExchangeIsRefused
  level: all

- promise: A queue with x-delivery-limit -1 is accepted since RabbitMQ 4.0.
  file: transport/rabbitmq/arguments.go
  old: unlimited := limit == -1 && major >= 4
  new: unlimited := limit == -1 && major >= 5
  package: transport/rabbitmq
  test: TestArgumentsAreJudgedByVersionAndRetention

- promise: A queue's x-message-ttl that retention names is accepted.
  file: transport/rabbitmq/arguments.go
  old: 'milliseconds, retention); harm != "" {'
  new: 'milliseconds, 0); harm != "" {'
  package: transport/rabbitmq
  test: TestArgumentsAreJudgedByVersionAndRetention

- promise: check counts a queue's x-message-ttl as its lifetime.
  file: transport/rabbitmq/examine.go
  old: ttl, limited = own, true
  new: _ = own
  package: transport/rabbitmq
  test: TestGroupReadsAnExistingQueueWithoutALimitAndWithTheRetention
  level: all

- promise: On a busy machine, an SQS client that the program made gets the whole answer of a receive.
  file: transport/sqs/receive.go
  old: '}, wholeAnswer)'
  new: '})'
  package: transport/sqs
  test: TestReceiveWithTheProgramsClientGetsAnAnswerThatBeginsEarly

- promise: On a busy machine, Watermill's SQS driver gets the whole answer of a receive.
  file: transport/watermillsqs/transport.go
  old: 'o.HTTPClient = plainbody.Client{Next: o.HTTPClient}'
  new: '_ = plainbody.Client{}'
  package: transport/watermillsqs
  test: TestReceiveWithTheProgramsClientHasABodyWithoutWriteTo

- promise: In a backlog on SQS, each free place of concurrency gets an event of another key.
  file: transport/sqs/receive.go
  old: 'spare - len(s.lanes) - s.reserved'
  new: 'spare - s.inLanes - s.reserved'
  package: transport/sqs
  test: TestEachFreePlaceGetsAnotherKey

- promise: On SQS a deadline waits until the count includes the earlier events.
  file: transport/sqs/transport.go
  old: "true, brokers.SQSLagDelay"
  new: "true, 0"
  package: transport/sqs
  test: TestLagHasEachMessageAfterItsDelay
