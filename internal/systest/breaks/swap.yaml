- promise: During a change of broker, the new broker waits for earlier events on the old one.
  file: internal/swap/barrier.go
  old: return len(left) == 0, nil
  new: return true, nil
  package: transport/route
  test: TestTheNewBrokerWaitsForEarlierEventsOnTheOldOne

- promise: During a change of broker, an event is published only if both brokers accept it.
  file: internal/swap/publisher.go
  old: return failures(topic, msgs, failed)
  new: return nil
  package: transport/route
  test: TestAMessageIsPublishedOnlyIfBothBrokersAcceptIt

- promise: A group that drops the old broker too early in a second try asks for it, and does not handle a copy of the first try.
  file: internal/swap/follower.go
  old: return p.learnAlone(on, m)
  new: return p.learnEnding(on, m)
  package: transport/route
  test: TestAGroupThatDropsTheOldBrokerTooEarlyInASecondTryWaits

- promise: A group that has dropped the old broker does not need it again after a long stop.
  file: internal/swap/leftover.go
  old: m.kind == newCopy && m.sent.UnixMicro() < p.Resumed
  new: m.kind == newCopy
  package: transport/route
  test: TestAGroupThatHasDroppedTheOldBrokerMayBeDownForLongerThanItsRetention

- promise: A group that goes back to the old broker skips the copies that the other one has delivered.
  file: internal/swap/follower.go
  old: return v.leftOver(on, m), true
  new: return false, true
  package: transport/route
  test: TestAGroupThatReturnsToTheOldBrokerSkipsTheCopiesThere

- promise: During a change of broker, only one copy of an event causes a call.
  file: internal/swap/follower.go
  old: "case released || !f.isSpare(v.Progress, on, m):"
  new: "case released || m.kind != \"\" || !f.isSpare(v.Progress, on, m):"
  package: transport/route
  test: TestOnlyOneBrokerCausesACall

- promise: In the last rollout of a change of broker, the whole group turns to the new broker.
  file: internal/swap/source.go
  old: "if left && p.Waits() == nil"
  new: "if left && p.Dropped && p.Waits() == nil"
  package: transport/route
  test: TestOnlyOneBrokerCausesACall

- promise: During a change of broker, an event that one broker has lost is handled from the other.
  file: internal/swap/subscriber.go
  old: "wg.Go(func() { m.watchSources(ctx) })"
  new: ""
  package: transport/route
  test: TestSpareIsHandledIfItsSourceHasLostTheEvent

- promise: A process that restarts beside a canary of the last rollout repeats no call.
  file: internal/swap/follower.go
  old: renew = time.After(renewEvery)
  new: renew = time.After(time.Hour)
  package: transport/route
  test: TestARestartBesideACanaryRepeatsNoCall

- promise: The copies of many lost events wait no longer than the copy of one.
  file: internal/swap/spares.go
  old: f.spares.setStock(source, has)
  new: _ = has
  package: transport/route
  test: TestManyLostEventsWaitAtMostAMinute

- promise: During a change of broker, an event that ends without its id is not tried again from the other broker.
  file: bus/internal/dispatch/consumer.go
  old: 'c.migration.NoteEnded(d.msg)'
  new: '_ = d'
  package: transport/route
  test: TestEventsWithoutAnIDAreEndedOnceAndDelayNoOther

- promise: With a late --since, swap status still finds a group that is stuck.
  file: internal/ops/swapstatus/read.go
  old: latest == 0 || onlyLater ||
  new: latest == 0 || onlyLater && false ||
  package: internal/ops/swapstatus
  test: TestComparisonEndsSoonAfterTheChangeHasBegun

- promise: In a change of broker, the status does not call a group stalled because of events that it has dropped earlier.
  file: internal/ops/status/lacking.go
  old: if !row.Published.Before(s.since) {
  new: if true {
  package: cmd/cli
  test: TestEventsThatAMiddlewareDropsRaiseNoAlarmInAChangeOfBroker

- promise: In a rollout of a change of broker, no relay advises to stop the other one.
  file: outbox/internal/relay/rollout.go
  old: "case refused && other.Rollout:"
  new: "case refused && other.Rollout && false:"
  package: cmd/cli
  test: TestGoingBackFromAChangeOfBrokerRaisesNoAlarm
