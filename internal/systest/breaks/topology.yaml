- promise: status names a part of the broker that was deleted.
  file: internal/ops/status/judge.go
  old: 'case broker.Missing != "" && !mayBeNew:'
  new: 'case false && !mayBeNew:'
  package: internal/ops/status
  test: TestOnlyWhatWasSeenToWorkIsFine

- promise: A group that has never run is not reported as deleted.
  file: internal/ops/status/judge.go
  old: mayBeNew := g.Inbox == nil && broker.Members == 0
  new: mayBeNew := false
  package: internal/ops/status
  test: TestOnlyWhatWasSeenToWorkIsFine

- promise: A deleted binding of RabbitMQ is found.
  file: transport/rabbitmq/topology.go
  old: 'case !bound:'
  new: 'case !bound && false:'
  package: transport/rabbitmq
  test: TestDeletedPartIsFoundAndItsRestorationReported
  level: all

- promise: create reports a binding that it has restored.
  file: transport/rabbitmq/topology.go
  old: 'case err != nil, created, bound:'
  new: 'case err != nil, created, bound || unknown == nil:'
  package: transport/rabbitmq
  test: TestDeletedPartIsFoundAndItsRestorationReported
  level: all

- promise: create does not say 0 changes if it cannot see the bindings.
  file: cmd/cli/create.go
  old: 'case len(found.MaybeChanged) == 0:'
  new: 'case true:'
  package: cmd/cli
  test: TestCreateDoesNotCountChangesThatItCannotSee
  level: all

- promise: create points to the repair after a change of a topic that was in use.
  file: cmd/cli/create.go
  old: if len(changes) > 0 {
  new: if len(changes) < 0 {
  package: cmd/cli
  test: TestCreateWarnsOfLostEventsOnlyForTopicsThatWereInUse

- promise: A lifetime that retention names is accepted.
  file: transport/rabbitmq/examine.go
  old: accepted := retention > 0 && lifetime >= retention
  new: accepted := false
  package: transport/rabbitmq
  test: TestLifetimeIsAcceptedAsTheRetention

- promise: A lifetime below retention is refused.
  file: transport/rabbitmq/examine.go
  old: accepted := retention > 0 && lifetime >= retention
  new: accepted := retention > 0
  package: transport/rabbitmq
  test: TestLifetimeIsAcceptedAsTheRetention

- promise: A queue for dead letters must not expire.
  file: transport/rabbitmq/examine.go
  old: (!accepted || q.dead)
  new: (!accepted)
  package: transport/rabbitmq
  test: TestLifetimeIsAcceptedAsTheRetention

- promise: check warns if a queue keeps messages for longer than retention.
  file: transport/rabbitmq/examine.go
  old: case !limited || ttl >
  new: case !limited && ttl >
  package: transport/rabbitmq
  test: TestLifetimeIsAcceptedAsTheRetention

- promise: An accepted lifetime counts as the retention of RabbitMQ.
  file: transport/rabbitmq/transport.go
  old: return t.settings.Retention, nil
  new: return -1, nil
  package: transport/rabbitmq
  test: TestRetentionIsTheSetting

- promise: check warns on RabbitMQ 4.3 without consumer-disconnected-timeout.
  file: transport/rabbitmq/examine.go
  old: return !before43(t.version())
  new: return false
  package: transport/rabbitmq
  test: TestCheckWarnsOfTheWaitForALostConsumer
  level: all

- promise: check does not warn if a policy sets consumer-disconnected-timeout.
  file: transport/rabbitmq/examine.go
  old: hasTimeout := info.Effective[disconnectedTimeout] != nil ||
  new: hasTimeout :=
  package: transport/rabbitmq
  test: TestCheckWarnsOfTheWaitForALostConsumer
  level: all

- promise: status asks the broker for deleted parts.
  file: internal/ops/status/read.go
  old: g.Missing, g.MissingErr = s.Broker.Transport().FindMissing(ctx, sub.Topic, sub.Group)
  new: _, g.MissingErr = s.Broker.Transport().FindMissing(ctx, sub.Topic, sub.Group)
  package: internal/systest/scenarios
  test: TestDeletedPartIsNamedRestoredAndRepaired/NATS
  level: all

- promise: status says that its search for deleted parts has failed.
  file: internal/ops/status/read.go
  old: g.Missing, g.MissingErr = s.Broker.Transport().FindMissing(ctx, sub.Topic, sub.Group)
  new: g.Missing, _ = s.Broker.Transport().FindMissing(ctx, sub.Topic, sub.Group)
  package: internal/ops/status
  test: TestAFailedSearchForDeletedPartsIsAWarning

- promise: A failed search for deleted parts does not change the exit code of status.
  file: internal/ops/status/judge.go
  old: g.note(Warning, "unchecked",
  new: g.note(Unknown, "unchecked",
  package: internal/ops/status
  test: TestAFailedSearchForDeletedPartsIsAWarning

- promise: A producer sends nothing to an SNS topic without a subscription.
  file: transport/sqs/transport.go
  old: 'return b, t.recheckSubscriptions(ctx, topic)'
  new: 'return b, nil'
  package: transport/sqs
  test: TestProducerNoticesThatItsOnlySubscriptionNoLongerReceives

- promise: Check finds an SNS topic without a subscription through the outbox.
  file: transport/sqs/unsubscribed.go
  old: 'if needs.Recorded != nil {'
  new: 'if false {'
  package: transport/sqs
  test: TestCheckWarnsOfATopicWithoutASubscription

- promise: On memory, the events of a topic without a group stay in the outbox.
  file: transport/memory/topic.go
  old: 'if fn != nil { // the publisher keeps'
  new: 'if false { // the publisher keeps'
  package: config
  test: TestEventsOfATopicWithoutAGroupWaitForTheFirstOne
  accept: hang
