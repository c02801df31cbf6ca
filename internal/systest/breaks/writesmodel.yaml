- promise: The simulation finds a call of Writes for an event that is not new.
  file: bus/internal/dispatch/steps.go
  old: "return g.add(msg)"
  new: "_ = c.callAll(consume.WithTransaction(ctx, new(consume.Transaction)), msgs, 1, func(int) {}); return g.add(msg)"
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

- promise: The simulation finds a call of Writes that is repeated after a failure of the database.
  file: bus/internal/dispatch/steps.go
  old: c.results.keep(key, state.Called)
  new: _ = key
  package: internal/systest/simulation
  test: TestArrangedHistoriesKeepThePromises/batches
  level: all

- promise: The simulation finds more calls of Writes at once than the concurrency.
  file: bus/internal/dispatch/calls.go
  old: "if len(l.waiting) > 0 || !l.free(1) {"
  new: "if false {"
  package: internal/systest/simulation
  test: TestArrangedHistoriesKeepThePromises/batches
  level: all

- promise: The simulation finds a batch that Send commits against its callback.
  file: outbox/pgxoutbox/batch.go
  old: "if err := results.Close(); err != nil {"
  new: "if err := results.Close(); err != nil { _ = tx.Commit(ctx)"
  package: internal/systest/simulation
  test: TestQueuedStatementsKeepThePromises/rollbacks
  level: all
