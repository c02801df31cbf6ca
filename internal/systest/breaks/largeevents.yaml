- promise: Workers that only wait for a connection get no events beyond the budget.
  file: bus/run.go
  old: 'max(m.AtOnce(), min(m.InFlight(), leastHandlers))'
  new: 'max(m.InFlight(), leastHandlers)'
  package: transport/sqllog
  test: TestWorkersThatWaitForAConnectionGetNoEventsBeyondTheBudget

- promise: Failing events that fill a small budget do not hide a good one for long.
  file: bus/run.go
  old: 'const leastHandlers = 8'
  new: 'const leastHandlers = 1'
  package: transport/sqllog
  test: TestGoodEventIsReadBehindFailingOnesThatFillTheBudget
  level: all

- promise: On SQS, workers that only wait for a connection get no large messages.
  file: transport/sqs/receive.go
  old: 'workers = s.sub.Handlers()'
  new: 'workers = s.sub.Workers()'
  package: transport/sqs
  test: TestWorkersThatWaitForAConnectionGetNoLargeMessages

- promise: A program cannot change the payload of a retry.
  file: bus/run.go
  old: '!m.ShowsPayloads()'
  new: 'true'
  package: bus
  test: TestRetryGetsThePayloadThatAnAttemptHasOverwritten

- promise: On RabbitMQ, payloads beyond the budget wait in a file.
  file: transport/rabbitmq/spill.go
  old: 's.inMemory+cap(it.msg.Payload) > budget'
  new: 'cap(it.msg.Payload) > budget'
  package: transport/rabbitmq
  test: TestBacklogBeyondTheBudgetWaitsInAFile
  level: all
  accept: hang

- promise: The relay reads a large payload once.
  file: outbox/internal/relay/cursor.go
  old: 'single := c.rowBytes < largeRow'
  new: 'single := true'
  package: outbox
  test: TestRelayDoesNotReadTheLargePayloadsInFlightAgain/postgres
  level: all

- promise: The log collects the payloads of a batch without copying them again.
  file: transport/sqllog/append.go
  old: 'buffer.Grow(1 + size)'
  new: 'buffer.Grow(1)'
  package: transport/sqllog
  test: TestPublishCopiesEachPayloadAtMostThreeTimes
  level: all

- promise: A message that waits on SQS does not keep the SDK's whole answer in memory.
  file: transport/sqs/receive.go
  old: 'return strings.Clone(aws.ToString(text))'
  new: 'return aws.ToString(text)'
  package: transport/sqs
  test: TestHeldMessageDoesNotKeepItsAnswerInMemory
