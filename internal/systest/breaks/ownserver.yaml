- promise: A superuser of PostgreSQL runs the tests that need one.
  file: internal/testkit/dialecttest/limited.go
  old: if !is {
  new: if !is || true {
  package: internal/testkit/dialecttest
  test: TestOnlyAnOrdinaryRoleSkipsTheTestsThatNeedASuperuser

- promise: make test refuses a PostgreSQL in which tests cannot create schemas.
  file: internal/tools/postgres/main.go
  old: if !mayCreate {
  new: if !mayCreate && false {
  package: internal/tools/postgres
  test: TestRoleThatMayNotCreateSchemasIsRefused

- promise: Tests can write the URL of a PostgreSQL with a password into a configuration.
  file: internal/testkit/testlevel/testlevel.go
  old: if variable == PostgresVariable {
  new: if variable == "" {
  package: internal/testkit/testlevel
  test: TestURLOfPostgreSQLHasAPortAndKeepsItsPasswordInAFile
