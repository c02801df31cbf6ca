- promise: An id stays while the broker keeps its event.
  file: inbox/internal/sweep/broker.go
  old: 'own.IDs = max(own.IDs, b.Keeps)'
  new: 'own.IDs = max(own.IDs, 0)'
  package: bus
  test: TestIDsStayWhileTheBrokerHasTheirEvents

- promise: An id stays while a duplicate may wait for a stopped group.
  file: inbox/internal/sweep/broker.go
  old: 'ok && known.IDs > 0'
  new: 'ok && known.IDs < 0'
  package: bus
  test: TestIDsStayUntilAStoppedGroupHasCaughtUp

- promise: A comparison is not complete if the group may have missed deleted events.
  file: verify/expired.go
  old: 'if !c.options.Since.IsZero() ||'
  new: 'if c.options.Since.IsZero() ||'
  package: verify
  test: TestGroupThatMayHaveMissedDeletedEventsIsUnknown

- promise: A comparison is not complete while an event beyond the ID retention may be waiting.
  file: verify/expired.go
  old: row.Published.Before(r.Confirmed)
  new: row.Published.Before(r.Reached)
  package: verify
  test: TestEventThatWaitsLongerThanTheIDRetentionIsNotComplete

- promise: A retired period includes a backlog whose age the broker does not report.
  file: internal/store/inboxstore/tenures.go
  old: time.UnixMicro(r.Confirmed)
  new: time.UnixMicro(r.Reached)
  package: verify
  test: TestRepairLeavesABacklogOfUnknownAgeToTheNextService

- promise: A group that was down beyond both retentions handles the copy on the new broker.
  file: internal/swap/leftover.go
  old: 'return gapFrom == 0 ||'
  new: 'return gapFrom >= 0 ||'
  package: transport/route
  test: TestAGroupThatWasDownBeyondBothRetentionsHandlesTheCopy

- promise: A redrive refuses a letter that is older than the ids.
  file: inbox/redrive.go
  old: '|| tooOld ||'
  new: '|| tooOld && false ||'
  package: inbox
  test: TestRedriveRefusesALetterThatIsOlderThanTheIDsUnlessItHoldsItsKey
