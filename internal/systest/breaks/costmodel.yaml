- promise: The simulation finds an event that gets more calls than its attempts.
  file: internal/consume/result.go
  old: s.Parked.Turn.Passing && s.Policy != nil && s.Number() >= s.Policy.MaxAttempts
  new: s.Parked.Turn.Passing
  package: internal/systest/simulation
  test: TestManyEventsWithOneFateCostFewCallsAndLittleTime/failing_key

- promise: The simulation finds more calls in an outage than the breaker's probes.
  file: internal/flow/outage/stop.go
  old: s.due[t.kind] = now.Add(min(max(now.Sub(s.since), intervalLeast), intervalMost[t.kind]))
  new: s.due[t.kind] = now
  package: internal/systest/simulation
  test: TestManyEventsWithOneFateCostFewCallsAndLittleTime/outage_of_many_keys
