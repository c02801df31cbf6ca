- promise: Each command is in a section of the help.
  file: cmd/cli/help.go
  old: '"console", "metrics", "relay"'
  new: '"console", "metrics"'
  package: cmd/cli
  test: TestHelpGroupsEachCommandAndBeginsWithStatus

- promise: Completion prints only valid names, and so no secret.
  file: cmd/cli/completion.go
  old: topicnames.Check(kind, name) != nil
  new: topicnames.Check(kind, "a") != nil
  package: cmd/cli
  test: TestShellsCompleteNamesWithoutServersOrVariables

- promise: Each reading command takes several files, and an id as an argument.
  file: cmd/cli/forms.go
  old: '"inbox pauses", "waiting list",'
  new: '"inbox pauses",'
  package: cmd/cli
  test: TestEachReadingCommandTakesSeveralFilesAndAnID

- promise: An event need only be in one of several files.
  file: cmd/cli/forms.go
  old: return lacksEvent
  new: return foundProblem
  package: cmd/cli
  test: TestSeveralFilesGiveOneAnswer

- promise: The audit lists only the selected entries.
  file: cmd/cli/deadletter.go
  old: return want != "" && want != got
  new: return false
  package: cmd/cli
  test: TestAuditListsOnlyWhatIsSelected

- promise: A misspelt group or topic is an error with a suggestion.
  file: cmd/cli/forms.go
  old: c.RunE = withKnownNames(c.RunE, own)
  new: _ = own
  package: cmd/cli
  test: TestEachCommandSuggestsTheNameThatWasMeant

- promise: A name is not refused if a database cannot be read.
  file: cmd/cli/names.go
  old: l.blind = l.readStore(ctx, &stores[i]) != nil
  new: _ = l.readStore(ctx, &stores[i])
  package: cmd/cli
  test: TestNamesThatMayExistAreNotRefused

- promise: A name that only the broker knows is not refused.
  file: cmd/cli/names.go
  old: l.askBrokers(c.Context())
  new: _ = l
  package: cmd/cli
  test: TestANameThatOnlyTheBrokerKnowsExists/rabbitmq
  level: all

- promise: migrate print needs no variables of servers.
  file: cmd/cli/migrate.go
  old: load = f.loadToPrint
  new: load = f.load
  package: cmd/cli
  test: TestMigratePrintNeedsNoVariablesOfServers

- promise: A start that lacks a queue shows the line that seambus create needs.
  file: bus/run.go
  old: if s.listed || !strings.Contains(
  new: if !s.listed || !strings.Contains(
  package: cmd/cli
  test: TestAStartShowsTheLinesThatCreateNeeds/rabbitmq
  level: all

- promise: trace and the console say "handled".
  file: internal/ops/label/label.go
  old: '"handled",'
  new: '"applied",'
  package: console
  test: TestEventPageBeginsWithTheAnswerAndListsEachAttemptOnce

- promise: erase keeps an event for a group that only a file names.
  file: cmd/cli/erase.go
  old: 'Subscriptions: from.Declared, '
  new: ''
  package: cmd/cli
  test: TestEraseKeepsAnEventForAGroupThatHasNeverRun
