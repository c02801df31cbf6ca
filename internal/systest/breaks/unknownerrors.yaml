- promise: An unknown error of the server in a claim uses up no attempt.
  file: inbox/failure.go
  old: "&& !b.called && dialect.NotStatementsFault(err):"
  new: "&& false:"
  package: inbox
  test: TestUnknownErrorOfTheServerInAClaimUsesUpNoAttempt/sqlite

- promise: After an unknown error, a relay sends rows again that a crash of the database may have lost.
  file: outbox/internal/relay/failover.go
  old: "return unknown || failover"
  new: "return unknown && false || failover"
  package: outbox
  test: TestRowsAreSentAgainIfADatabaseMayHaveLostThem/postgres
  level: all

- promise: A comparison is not complete if a broker that it needs has failed.
  file: verify/broker.go
  old: "err != nil && !errors.Is(err, errors.ErrUnsupported)"
  new: "false && !errors.Is(err, errors.ErrUnsupported)"
  package: verify
  test: TestATopicWithoutRowsIsNotCompleteIfItsBrokerFails
