- promise: The simulation finds a second step that gets the result of another event.
  file: bus/internal/dispatch/steps.go
  old: resultKey{consume.KeyOf(msg),
  new: resultKey{consume.Key{},
  package: internal/systest/simulation
  test: TestHandlersWithTwoStepsKeepThePromises
