- promise: The page of flags has the current help of each command.
  file: cmd/cli/help.go
  old: '"Long-running processes:"'
  new: '"Run as a server:"'
  package: cmd/cli
  test: TestPageOfFlagsHasTheHelpOfEachCommand

- promise: The help names no page of the manual, which an operator does not have.
  file: cmd/cli/help.go
  old: '"Other commands:"'
  new: '"Other commands, see docs/README.md:"'
  package: cmd/cli
  test: TestHelpNamesNoPageOfTheManual
