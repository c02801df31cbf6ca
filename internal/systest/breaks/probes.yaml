- promise: A stopping service keeps its port open if only /healthz was asked.
  file: stop.go
  old: if ready || live {
  new: if ready {
  package: .
  test: TestEitherProbeKeepsThePortOpenForFiveSeconds
