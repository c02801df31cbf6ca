- promise: A cron rule of v0.5.0 with two meanings still runs.
  file: internal/events/recurrence/meanings.go
  old: if m.alwaysRuns || !hasNewForms(fields, spec) {
  new: if m.alwaysRuns {
  package: internal/systest/cronrules
  test: TestOnlyRulesThatTheReleaseHasMisreadAreRefused

- promise: A cron rule of v0.6.0 is not refused for a step in its weekday.
  file: internal/events/recurrence/meanings.go
  old: m.alwaysRuns = onlySpring
  new: m.alwaysRuns = onlySpring && false
  package: internal/events/recurrence
  test: TestRulesWithTwoMeaningsKeepTheirTimesAndWarn

- promise: A cron rule whose weekday has a step shows the days of Spring.
  file: internal/events/recurrence/meanings.go
  old: start = "1"
  new: start = "0"
  package: internal/events/recurrence
  test: TestRulesWithTwoMeaningsKeepTheirTimesAndWarn

- promise: The start warns of a cron rule with two meanings.
  file: outbox/recurring_run.go
  old: '!once && warning != "" {'
  new: once && warning != "" {
  package: config
  test: TestRuleWithTwoMeaningsGetsOneWarningFromTheStartAndOneFromTheCheck

- promise: check warns of a cron rule with two meanings in the file.
  file: config/config.go
  old: in.rules = d.rules
  new: in.rules = nil
  package: config
  test: TestRuleWithTwoMeaningsGetsOneWarningFromTheStartAndOneFromTheCheck

- promise: check warns of a cron rule with two meanings in the program.
  file: config/schedules.go
  old: x.reviewRule(&r, box.path[1])
  new: _ = r
  package: config
  test: TestRuleWithTwoMeaningsGetsOneWarningFromTheStartAndOneFromTheCheck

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
