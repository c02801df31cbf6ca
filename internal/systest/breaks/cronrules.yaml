- promise: A cron rule with two meanings is refused.
  file: internal/events/recurrence/syntax.go
  old: err = secondMeaning(fields, spec)
  new: _ = secondMeaning(fields, spec)
  package: internal/events/recurrence
  test: TestRulesWithTwoMeaningsAreRefused

- promise: A stored cron rule with two meanings keeps its times.
  file: internal/events/recurrence/plan.go
  old: if err != nil && !errors.Is(err, errTwoMeanings) {
  new: if err != nil || errors.Is(err, errTwoMeanings) {
  package: internal/events/recurrence
  test: TestRulesWithTwoMeaningsAreRefused

- promise: check warns of a stored cron rule with two meanings.
  file: config/examine_schedules.go
  old: x.reviewRule(&r, box.path[1])
  new: _ = r
  package: config
  test: TestCheckFindsAStoredRuleWithTwoMeaningsUnlessTheFileReplacesIt

- promise: A cron rule whose weekday has a step shows the days of Spring.
  file: internal/events/recurrence/meanings.go
  old: start = "1"
  new: start = "0"
  package: internal/events/recurrence
  test: TestRulesWithTwoMeaningsAreRefused

- promise: The command knows all time zones.
  file: cmd/cli/main.go
  old: _ "time/tzdata"
  new: _ "time"
  package: internal/systest/checks
  test: TestCommandAndImagesKnowAllTimeZones

- promise: The command does not advise an import for an unknown time zone.
  file: config/schedules.go
  old: load("US/Eastern"); err != nil {
  new: load("US/Eastern"); err == nil {
  package: config
  test: TestOnlyAProgramThatLacksZonesIsAdvisedToImportThem
