- promise: An unknown or missing command is wrong usage.
  file: cmd/cli/main.go
  old: if names == nil || c.Runnable() {
  new: if true {
  package: cmd/cli
  test: TestAMistypedCommandIsWrongUsageInTheWholeTree

- promise: No output quotes a password that was read as a host, a name or a parameter.
  file: internal/safetext/password/password.go
  old: strings.Contains(login, ":") && strings.ContainsAny(login, "/?")
  new: login == "?"
  package: cmd/cli
  test: TestNoOutputQuotesAPartOfAPassword

- promise: The numbers of printed migration files continue after each file that the tool reads.
  file: cmd/cli/migrate_files.go
  old: ^(\d+)_
  new: ^(\d{1,18})_
  package: cmd/cli
  test: TestNumbersContinueAfterEachFileThatTheToolReads

- promise: Printed migration files work on the tables of a dump of the schema.
  file: internal/db/dbschema/script.go
  old: m.creation(adoption)
  new: m.creation(adoption[:0])
  package: internal/db/dbschema
  test: TestTheInstallScriptAdoptsTheTablesOfADump
  level: all

- promise: Printed migration files for MySQL hide their tables from the parser of sqlc.
  file: internal/db/dbschema/script.go
  old: batches = append(batches, prepared(statement)...)
  new: batches = append(batches, statement)
  package: internal/db/dbschema
  test: TestPrintedSQLOfMySQLHasItsTablesInStrings
