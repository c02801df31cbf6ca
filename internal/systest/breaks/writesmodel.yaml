- promise: The simulation finds a call of Writes for an event that is not new.
  file: bus/internal/dispatch/steps.go
  old: "return c.storeResult(msg, g.add)"
  new: "_ = c.callAll(consume.WithTransaction(ctx, new(consume.Transaction)), msgs, 1, func(int) {}); return c.storeResult(msg, g.add)"
  package: internal/systest/simulation
  test: TestArrangedHistoriesKeepThePromises/writes
  level: all

- promise: The simulation finds a call of Writes that is repeated after the failure of another event.
  file: bus/internal/dispatch/gatherer.go
  old: "others = append(others, e)"
  new: "others, consume.Of(e.msg).Called = append(others, e), nil"
  package: internal/systest/simulation
  test: TestArrangedHistoriesKeepThePromises/batches
  level: all
