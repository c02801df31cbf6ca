- promise: The simulation finds an event that gets more calls than its attempts.
  file: bus/internal/dispatch/consumer.go
  old: policy.ParkFailing = true
  new: policy.ParkFailing, policy.MaxAttempts = true, policy.MaxAttempts+1
  package: internal/systest/simulation
  test: TestManyEventsWithOneFateCostFewCallsAndLittleTime/failing_key

- promise: The simulation finds more calls in an outage than the breaker's probes.
  file: internal/flow/outage/stop.go
  old: s.due[t.kind] = now.Add(min(max(now.Sub(s.since), intervalLeast), intervalMost[t.kind]))
  new: s.due[t.kind] = now
  package: internal/systest/simulation
  test: TestManyEventsWithOneFateCostFewCallsAndLittleTime/outage_of_many_keys
