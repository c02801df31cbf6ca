- promise: Commands look up the queues of several topics at the same time.
  file: transport/sqs/transport.go
  old: t.resolving.LoadOrStore(topic,
  new: t.resolving.LoadOrStore(topic[:0],
  package: transport/sqs
  test: TestCommandsLookUpTwentyDistantTopicsTogether

- promise: Lookups share a listing of the SNS topics.
  file: transport/sqs/topic.go
  old: isFresh := l.begun.Load() > before
  new: isFresh := before < 0
  package: transport/sqs
  test: TestCommandsLookUpTwentyDistantTopicsTogether

- promise: Lookups on SQS do not all begin at once.
  file: transport/sqs/transport.go
  old: time.AfterFunc(lookupGap,
  new: time.AfterFunc(0,
  package: transport/sqs
  test: TestTwentySlowLookupsBeginInASecond

- promise: verify asks the broker about several quiet topics at the same time.
  file: internal/flow/together/together.go
  old: calls.SetLimit(maxCalls)
  new: calls.SetLimit(1)
  package: verify
  test: TestBrokerIsAskedAboutQuietTopicsAtTheSameTime
