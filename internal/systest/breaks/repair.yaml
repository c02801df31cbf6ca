- promise: verify names a lost event.
  file: internal/events/fate/fate.go
  old: 'case f.Broker.Lacks:'
  new: 'case false:'
  package: internal/events/fate
  test: TestAnswersForAPublishedEventWithoutARecord

- promise: verify does not call an event lost that waits on the broker.
  file: verify/broker.go
  old: if !found || s.suspects[i].seq == waits {
  new: if true || !found {
  package: verify
  test: TestLostEventsAreToldFromWaitingOnesAndRepaired

- promise: On SQS a lost event is unknown until a later event of its key arrives.
  file: verify/comparison.go
  old: (answer.exact || c.passed(s, row))
  new: 'true'
  package: verify
  test: TestOnAnOpaqueBrokerOnlyALaterEventProvesALoss

- promise: After a repair each lost event takes effect.
  file: verify/repair.go
  old: if i < last[s.key] && s.given() {
  new: if i+1 < last[s.key] && s.given() {
  package: verify
  test: TestOnAnOpaqueBrokerOnlyALaterEventProvesALoss
