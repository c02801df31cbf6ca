- promise: The simulation finds an event that is lost because sql stores a position too early.
  file: transport/sqllog/ownership.go
  old: return low
  new: return max(low, o.next.Load())
  package: internal/systest/simulation
  test: TestACrashOnTheLogKeepsThePromises

- promise: The simulation finds a call that a lost connection of sql interrupts.
  file: transport/sqllog/failover.go
  old: m.sub.RevokeAllButCalls(o.hasEnded)
  new: o.revokeEnded()
  package: internal/systest/simulation
  test: TestFailedConnectionsOfTheLogKeepThePromises/kept_lost
  level: all
