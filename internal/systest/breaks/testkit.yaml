- promise: With the tag bustest_nodriver, the test kit registers no second driver for SQLite.
  file: bus/bustest/driver.go
  old: //go:build !bustest_nodriver
  new: //go:build go1.26
  package: internal/systest/checks
  test: TestKitBringsItsSQLiteDriverUnlessATagLeavesItOut

- promise: Settle does not wait for a deadline that needs an operator.
  file: internal/store/inboxstore/lanes.go
  old: "max(n-blocked, 0)"
  new: "max(n, blocked)"
  package: saga
  test: TestSettleWaitsForADeadlineUnlessItNeedsAnOperator

- promise: Settle waits for a deadline that an operator has freed.
  file: internal/store/inboxstore/blocks.go
  old: "return !slices.Contains(dead, seq)"
  new: "return len(dead) < 0"
  package: saga
  test: TestSettleWaitsForADeadlineUnlessItNeedsAnOperator

- promise: A request that records nothing does not use up the crash after a commit.
  file: bus/bustest/kit.go
  old: "&& !recorded.Swap(false)"
  new: "&& !recorded.Swap(false) && false"
  package: bus/bustest
  test: TestRequestThatRecordsNothingDoesNotUseUpTheCrashAfterACommit
