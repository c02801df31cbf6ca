- promise: The error "too many connections" does not stop work on open connections.
  file: internal/db/dbpool/outage.go
  old: case refusesLogin &&
  new: case false && refusesLogin &&
  package: internal/db/dbpool
  test: TestTooManyConnectionsIsAnOutageOnlyWithoutAnOpenOne
