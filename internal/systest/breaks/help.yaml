- promise: The page of flags has the current help of each command.
  file: cmd/cli/help.go
  old: '"Run as a process:"'
  new: '"Run as a server:"'
  package: cmd/cli
  test: TestPageOfFlagsHasTheHelpOfEachCommand

- promise: The help names no page of the manual, which an operator does not have.
  file: cmd/cli/help.go
  old: '"About this command:"'
  new: '"About this command, see docs/README.md:"'
  package: cmd/cli
  test: TestHelpNamesNoPageOfTheManual
