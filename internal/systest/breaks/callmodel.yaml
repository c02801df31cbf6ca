- promise: The simulation finds a call for an event that is not new.
  file: bus/internal/dispatch/steps.go
  old: if state.Called == nil && c.Settings.Inbox != nil {
  new: if false {
  package: internal/systest/simulation
  test: TestArrangedHistoriesKeepThePromises/calls

- promise: The simulation finds a call that is repeated after a failure of the database.
  file: bus/internal/dispatch/steps.go
  old: c.results.keep(key, state.Called)
  new: _ = key
  package: internal/systest/simulation
  test: TestHandlersWithTwoStepsKeepThePromises

- promise: The simulation finds a second step that gets the result of another event.
  file: bus/internal/dispatch/steps.go
  old: resultKey{consume.KeyOf(msg),
  new: resultKey{consume.Key{},
  package: internal/systest/simulation
  test: TestArrangedHistoriesKeepThePromises/calls
