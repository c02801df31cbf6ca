- promise: EveryCrash does not skip a point that a process reaches after the kit has settled.
  file: bus/bustest/everycrash.go
  old: k.Stop() // a process that has ended cannot be on its way to the point
  new: k.Settle()
  package: bus/bustest
  test: TestEveryCrashWaitsForAProcessThatIsOnItsWayToThePoint

- promise: EveryCrash waits for a crash that comes after the kit has settled.
  file: bus/bustest/everycrash.go
  old: if k.faults.awaits(p) && !waitedEnough {
  new: if k.faults.awaits(p) && waitedEnough {
  package: bus/bustest
  test: TestEveryCrashWaitsForAProcessThatIsOnItsWayToThePoint

- promise: The kit lists a call as handled if its process crashes after the commit.
  file: bus/bustest/journal.go
  old: if j.takeFinal(msg) && (
  new: if false && (
  package: bus/bustest
  test: TestHandledListsACallThatCommittedBeforeTheCrash
