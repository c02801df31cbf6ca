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

- promise: A group that goes back to the old broker skips the copies that the other one has delivered.
  file: internal/swap/follower.go
  old: return v.leftOver(on, m), true
  new: return false, true
  package: transport/route
  test: TestAGroupThatReturnsToTheOldBrokerSkipsTheCopiesThere
