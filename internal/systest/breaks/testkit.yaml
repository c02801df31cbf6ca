- promise: With the tag bustest_nodriver, the test kit registers no second driver for SQLite.
  file: bus/bustest/driver.go
  old: //go:build !bustest_nodriver
  new: //go:build go1.26
  package: internal/systest/checks
  test: TestKitBringsItsSQLiteDriverUnlessATagLeavesItOut
