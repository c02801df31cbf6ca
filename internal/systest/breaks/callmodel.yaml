- promise: The simulation finds a second step that gets the result of another event.
  file: bus/internal/dispatch/steps.go
  old: resultKey{consume.KeyOf(msg), msg.Metadata[header.Generation], transport.EventKey(msg)}
  new: resultKey{consume.Key{}, msg.Metadata[header.Generation], transport.EventKey(msg)[:0]}
  package: internal/systest/simulation
  test: TestHandlersWithTwoStepsKeepThePromises
