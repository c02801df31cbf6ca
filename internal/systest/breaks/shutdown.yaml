- promise: /healthz fails when a stop hangs.
  file: stop.go
  old: if ready || l.overdue.Load() {
  new: if ready {
  package: .
  test: TestLivenessProbeFailsWhenAStopHangs

- promise: A stopping service accepts requests until a load balancer has noticed the stop.
  file: stop.go
  old: return min(unreadyFor, l.drain)
  new: return 0
  package: .
  test: TestStoppingServiceIsUnreadyBeforeItsPortCloses
