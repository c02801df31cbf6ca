- promise: The simulation finds a call of Writes for an event that is not new.
  file: bus/internal/dispatch/steps.go
  old: '.sharesStep() { // its first step runs'
  new: '.sharesStep() { _ = e.runFirstSteps(consume.WithTransaction(ctx, new(consume.Transaction)), msgs, 1, func(int) {}) // its first step runs'
  package: internal/systest/simulation
  test: TestArrangedHistoriesKeepThePromises/writes
  level: all

- promise: The simulation finds a call of Writes that is repeated after the failure of another event.
  file: bus/internal/dispatch/batching/split.go
  old: 'others = append(others, it)'
  new: 'others, consume.Of(it.msg).Called = append(others, it), nil'
  package: internal/systest/simulation
  test: TestArrangedHistoriesKeepThePromises/batches
  level: all
