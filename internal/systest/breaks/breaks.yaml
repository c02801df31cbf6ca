- promise: make breaks fails if the line of an entry is gone.
  file: internal/tools/breaks/list.go
  old: 'case n == 0:'
  new: 'case n < 0:'
  package: internal/tools/breaks
  test: TestAllProblemsOfTheListsAreReportedAtOnce

- promise: make breaks fails if a test also fails without its break.
  file: internal/tools/breaks/main.go
  old: got != passed {
  new: got != passed && got != failed {
  package: internal/tools/breaks
  test: TestBreaksReachTestsAndTheProgramsThatTheyBuild
  level: all

- promise: make breaks works on several packages at once.
  file: internal/tools/breaks/main.go
  old: workers.SetLimit(c.parallel)
  new: workers.SetLimit(1)
  package: internal/tools/breaks
  test: TestPackagesAreCheckedAtTheSameTime
  level: all
  accept: hang # the first test waits for the second
