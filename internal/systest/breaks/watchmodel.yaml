- promise: The simulation finds watchers that get the events of a key out of order.
  file: bus/internal/watch/reader.go
  old: range copies {
  new: range slices.Backward(copies) {
  package: internal/systest/simulation
  test: TestArrangedHistoriesKeepThePromises/watchers

- promise: The simulation finds watchers that are told without a cause.
  file: internal/store/watchstore/store.go
  old: at.Number != page.Next.Number+1
  new: at.Number != page.Next.Number
  package: internal/systest/simulation
  test: TestWatchersKeepThePromises/healthy

- promise: The simulation finds watchers that are not told of an event that they cannot decode.
  file: bus/internal/watch/reader.go
  old: return f.Decode(env)
  new: e, _ := f.Decode(env); return e, nil
  package: internal/systest/simulation
  test: TestWatchersKeepThePromises/undecodable

- promise: Watchers are told of an event that is erased before it is copied.
  file: erase/inbox.go
  old: if force && r.state != stateHandled {
  new: if false {
  package: erase
  test: TestWatchersAreToldOfAnEventThatIsErasedBeforeItsCopy/sqlite
