- promise: verify names a lost event.
  file: internal/events/fate/fate.go
  old: 'case f.Broker.Lacks:'
  new: 'case false:'
  package: internal/events/fate
  test: TestAnswersForAPublishedEventWithoutARecord

- promise: verify does not call an event lost that waits on the broker.
  file: verify/broker.go
  old: if !found || s.suspects[i].seq == waits {
  new: if true || !found {
  package: verify
  test: TestLostEventsAreToldFromWaitingOnesAndRepaired

- promise: On SQS a lost event is unknown until a later event of its key arrives.
  file: verify/comparison.go
  old: (c.answer.exact || c.passed(s, row))
  new: 'true'
  package: verify
  test: TestOnAnOpaqueBrokerOnlyALaterEventProvesALoss

- promise: On SQS verify waits once for all stopped groups.
  file: verify/verify.go
  old: waiting = append(waiting, c)
  new: awaitArrivals(ctx, []*comparison{c}, end)
  package: verify
  test: TestStoppedGroupsOnAnOpaqueBrokerShareOneWait

- promise: On SQS verify goes on waiting for a group while its events arrive.
  file: verify/broker.go
  old: if c.sides.suspects() < before {
  new: if c.sides.suspects() > before {
  package: verify
  test: TestASlowGroupOnAnOpaqueBrokerIsAwaitedBesideAStoppedOne

- promise: After a repair each lost event takes effect.
  file: verify/repair.go
  old: if i < last[s.key] && s.given() {
  new: if i+1 < last[s.key] && s.given() {
  package: verify
  test: TestOnAnOpaqueBrokerOnlyALaterEventProvesALoss

- promise: verify lists a follow-up event whose content has changed, and does not repair it.
  file: internal/events/fate/reused.go
  old: if f.derivedID() {
  new: if false {
  package: verify
  test: TestAFollowUpWithOtherContentIsListedAndNotRepaired

- promise: verify never counts two keys under one id as handled.
  file: internal/events/fate/reused.go
  old: if e.differsFrom(r.Key) && !r.hasHad(e.Key) {
  new: if false {
  package: verify
  test: TestTwoEventsUnderOneIDAreNotBothApplied/other_key/sqlite

- promise: verify compares the contents of two outboxes under one id.
  file: verify/reused.go
  old: e.Twin = twins[row.Identity] != nil
  new: e.Twin = false
  package: verify
  test: TestTwoEventsUnderOneIDAreNotBothApplied/different_content/sqlite

- promise: A repair gives the second event under one id once, and never the first.
  file: internal/events/fate/reused.go
  old: replaced := len(r.Repaired) > 0 && later <= 0
  new: replaced := false
  package: verify
  test: TestTwoEventsUnderOneIDAreNotBothApplied/different_content/sqlite

- promise: erase keeps an event that a group has dropped for another key under one id.
  file: erase/outbox.go
  old: 'fate.Event{Key: row.Key, Row'
  new: fate.Event{Row
  package: erase
  test: TestAnEventWhoseIDAGroupHasAppliedForAnotherKeyIsKept

- promise: On sql, Peek shows the messages of a key in order.
  file: transport/sqllog/peek.go
  old: ORDER BY position`
  new: ORDER BY message_uuid`
  package: transport/sqllog
  test: TestPeekKeepsTheOrderOfRowsThatHaveMovedInTheTable/sqlite

- promise: verify says that follow-up events get the same ids after a repair.
  file: cmd/cli/verify.go
  old: They get the same IDs, so groups deduplicate them
  new: They take effect twice,
  package: cmd/cli
  test: TestARepairThatLeavesOrphansSaysThatItSucceeded

- promise: The simulation finds a plain repair that overtakes an event from before the group began.
  file: verify/repair.go
  old: mayCome := c.opaque &&
  new: mayCome := false &&
  package: internal/systest/simulation
  test: TestARepairOvertakesEventsFromBeforeTheGroupOnlyOnRequest

- promise: After a skipped step of a change of broker, verify reports no loss.
  file: verify/broker.go
  old: if err := c.skippedStep(ctx); err != nil {
  new: if err := c.skippedStep(ctx); false {
  package: cmd/cli
  test: TestRunbookForASkippedStep
