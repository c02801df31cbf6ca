- promise: publish sends nothing if the transport would refuse one of the events.
  file: internal/ops/publish/publish.go
  old: bad.add(one.line, b.Publish(ctx, topic, one.event()))
  new: _ = b.Publish(ctx, topic, one.event())
  package: cmd/cli
  test: TestPublishNamesABadLineAndSendsNothing

- promise: publish encrypts the events of an encrypted topic.
  file: cmd/cli/publish.go
  old: cfg.Encryption[f.form.Topic]; encrypted {
  new: cfg.Encryption[f.form.Topic]; !encrypted {
  package: cmd/cli
  test: TestPublishUsesTheSourceTheKeysAndTheRouteOfTheService

- promise: The command publish creates no SQLite file.
  file: cmd/cli/publish.go
  old: 'Subscriptions: subs}, true)'
  new: 'Subscriptions: subs}, false)'
  package: cmd/cli
  test: TestPublishCreatesNoDatabase

- promise: publish checks each payload against the contract.
  file: internal/ops/publish/form.go
  old: if f.validate != nil {
  new: if false {
  package: cmd/cli
  test: TestPublishTakesKeyAndSchemaFromAContract

- promise: tail prints only the events of the chosen key.
  file: cmd/cli/tail.go
  old: (f.key == "" || key == metadata.KeyText(f.key))
  new: "true"
  package: cmd/cli
  test: TestTailPrintsOnlyNewEventsThatMatchEachOnOneLine

- promise: tail prints a row whose transaction commits after later ones.
  file: internal/ops/tail/outbox.go
  old: 'case now.Sub(g.found) < gapTimeout:'
  new: 'case false:'
  package: internal/ops/tail
  test: TestOutboxShowsEachRowOnceAlsoIfItsCommitIsLate
  level: all
  accept: hang

- promise: tail shows no record of an aborted transaction on Kafka.
  file: transport/kafka/peek.go
  old: kgo.ReadCommitted()
  new: kgo.ReadUncommitted()
  package: transport/kafka
  test: TestFollowShowsNewCommittedRecordsOfAllPartitionsWithoutAGroup

- promise: tail deletes its consumer on NATS.
  file: transport/nats/follow.go
  old: return f.read, f.cursor.close, nil
  new: return f.read, func() {}, nil
  package: transport/nats
  test: TestFollowShowsNewMessagesReportsALossAndDeletesItsConsumer
  level: all

- promise: tail warns of messages that the log has deleted before they were read.
  file: transport/sqllog/peek.go
  old: missed = missed || int64(len(messages)) < page.to-page.from
  new: _ = missed
  package: transport/sqllog
  test: TestFollowShowsNewMessagesInOrderAndReportsALoss/sqlite

- promise: create --dry-run creates nothing.
  file: cmd/cli/create.go
  old: if f.dryRun {
  new: if false {
  package: cmd/cli
  test: TestDryRunCreatesNoFileAndPrintsNoIncompleteJSON
