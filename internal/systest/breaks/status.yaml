- promise: A stopped consumer is reported as critical.
  file: internal/ops/status/judge.go
  old: Critical, "stopped", "The group has no live members. If it was removed
  new: Warning, "stopped", "The group has no live members. If it was removed
  package: internal/ops/status
  test: TestOnlyWhatWasSeenToWorkIsFine

- promise: A stopped relay is reported as critical.
  file: internal/ops/status/judge.go
  old: 'Critical, "unpublished", "Events are'
  new: 'Warning, "unpublished", "Events are'
  package: internal/ops/status
  test: TestOnlyWhatWasSeenToWorkIsFine

- promise: What status could not check is never reported as fine.
  file: internal/ops/status/judge.go
  old: if g.Level < Unknown {
  new: if false {
  package: internal/ops/status
  test: TestOnlyWhatWasSeenToWorkIsFine

- promise: The status does not blame a group for another program's open transaction.
  file: internal/ops/status/judge.go
  old: 'g.waited = g.Oldest - g.InTransaction'
  new: 'g.waited = g.Oldest'
  package: internal/ops/status
  test: TestOnlyWhatWasSeenToWorkIsFine
