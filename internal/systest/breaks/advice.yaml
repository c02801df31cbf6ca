- promise: An event that waits in the inbox does not need the old broker.
  file: internal/ops/swapstatus/read.go
  old: 'g.OnItsWay - g.InInbox'
  new: 'g.OnItsWay'
  package: internal/ops/swapstatus
  test: TestOnlyWhatWasSeenToBeFinishedIsReady
