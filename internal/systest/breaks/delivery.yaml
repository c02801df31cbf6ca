- promise: A failing event gets all its attempts.
  file: internal/consume/decide.go
  old: 'case attempt >= p.MaxAttempts:'
  new: 'case attempt >= p.MaxAttempts-1:'
  package: internal/consume
  test: TestEachResultHasOneVerdict

- promise: An event that cannot be handled is kept as a dead letter.
  file: bus/internal/dispatch/pipeline.go
  old: 'return c.settler.deadLetter(d, v)'
  new: 'return ack(consume.Skipped)'
  package: bus
  test: TestDeadLettersAreParkedBesideTheInbox

- promise: Later events of a key wait while an event is retried.
  file: transport/internal/delivery/worker.go
  old: if !isClosed(d.msg.Acked()) {
  new: if !d.settled() {
  package: bus
  test: TestFailedAttemptIsRepeatedBeforeLaterEventsOfItsKey

- promise: An event is not acknowledged before its dead letter is written.
  file: bus/internal/dispatch/settle.go
  old: 'v.Delay, v.Cause = consume.PutPause, fmt.Errorf("bus: %w", err)'
  new: 'return ack(fmt.Sprint(consume.Dead))'
  package: bus
  test: TestDeadLetterStoredLateHasTheOriginalError

- promise: An event that a middleware drops has the outcome skipped.
  file: bus/internal/dispatch/consumer.go
  old: 'state.Outcome = consume.Skipped // remains'
  new: 'state.Outcome = consume.Handled // remains'
  package: bus
  test: TestNothingIsAcknowledgedWithoutAReason

- promise: A failing event costs the other events of its batch no attempt.
  file: bus/internal/dispatch/batching/split.go
  old: 'case err == nil, len(batch) == 1:'
  new: 'case err == nil, len(batch) >= 1:'
  package: bus
  test: TestOneEventOfABatchCostsNoOtherAnAttempt

- promise: An event that the group ignores is acknowledged with the outcome ignored.
  file: bus/internal/dispatch/filters.go
  old: 'sub.ignores(d.msg, env) {'
  new: 'false && sub.ignores(d.msg, env) {'
  package: bus
  test: TestNothingIsAcknowledgedWithoutAReason

- promise: A delayed event is acknowledged only if the inbox has stored it.
  file: bus/internal/dispatch/settle.go
  old: if !parked {
  new: if !parked && err == nil {
  package: bus
  test: TestDelayedEventStaysOnTheBrokerIfTheInboxCannotStoreIt

- promise: A rate limit counts a retry that repeats only the second step.
  file: bus/internal/dispatch/invoke.go
  old: 'in.rate.useForKeptResults(msgs)'
  new: _ = msgs
  package: bus
  test: TestRateLimitCountsEachAttemptWithTwoStepsOnce

- promise: A rate limit counts the two steps of an attempt once.
  file: bus/internal/dispatch/rate.go
  old: called != nil && called.Kept {
  new: called != nil {
  package: bus
  test: TestRateLimitCountsEachAttemptWithTwoStepsOnce

- promise: On Kafka, an offset that the broker has refused does not count as committed.
  file: transport/kafka/commit.go
  old: 'cmp.Or(t.Topic, names[t.TopicID])'
  new: 'cmp.Or(t.Topic, names[noID])'
  package: transport/kafka
  test: TestRefusedOffsetIsDroppedIfTheAnswerHasOnlyTheIDOfItsTopic

- promise: On Kafka, a member with an instance id reads the partitions that were added during its restart.
  file: transport/kafka/static.go
  old: 'if fits && maps.Equal(planned, partitions) {'
  new: 'if fits {'
  package: transport/kafka
  test: TestStaticMemberReadsPartitionsThatWereAddedDuringItsRestart
  accept: hang
