- promise: A redrive keeps the headers of an event.
  file: inbox/park.go
  old: 'Metadata: msg.Metadata, Payload'
  new: 'Metadata: nil, Payload'
  package: inbox
  test: TestDeadLetterKeepsAllThatIsNeededToDeliverItAgain

- promise: Seambus reports a field that cannot be encoded.
  file: event/mistakes.go
  old: jsonfields.LossesIn(codec, rt, use)
  new: jsonfields.LossesIn(nil, rt, use)
  package: internal/ops/contract
  test: TestTopicAndContractReportTheSameLosses
