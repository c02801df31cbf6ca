- promise: A cron rule of AWS is not read as one with seconds.
  file: internal/events/recurrence/syntax.go
  old: return len(fields) == 6 && (fields[2]
  new: return len(fields) == 60 && (fields[2]
  package: internal/events/recurrence
  test: TestMisleadingRulesAreRefusedWithTheRuleToWrite

- promise: A space in a list of a cron rule does not begin another field.
  file: internal/events/recurrence/syntax.go
  old: if spaceInList.MatchString(text) {
  new: if false {
  package: internal/events/recurrence
  test: TestMisleadingRulesAreRefusedWithTheRuleToWrite

- promise: A cron rule of Quartz is not due one weekday late.
  file: internal/events/recurrence/syntax.go
  old: if n == 6 && day == "?" {
  new: if false {
  package: internal/events/recurrence
  test: TestMisleadingRulesAreRefusedWithTheRuleToWrite

- promise: A cron rule whose day and weekday have two meanings is refused.
  file: internal/events/recurrence/syntax.go
  old: if isAny(day) || isAny(weekday) {
  new: if true {
  package: internal/events/recurrence
  test: TestMisleadingRulesAreRefusedWithTheRuleToWrite

- promise: A cron rule whose step is longer than its field is refused.
  file: internal/events/recurrence/syntax.go
  old: int(step) > unit.size {
  new: int(step) > 100*unit.size {
  package: internal/events/recurrence
  test: TestMisleadingRulesAreRefusedWithTheRuleToWrite

- promise: A cron rule may name the last day of a month.
  file: internal/events/recurrence/syntax.go
  old: cron.Extended | cron.RobfigCompat
  new: cron.RobfigCompat
  package: internal/events/recurrence
  test: TestRulesMeanWhatTheirAuthorsMean

- promise: All processes agree on the times of a cron rule with @every.
  file: internal/events/recurrence/syntax.go
  old: cron.EveryAligned(d)
  new: cron.Every(d)
  package: internal/events/recurrence
  test: TestProcessesAgreeOnTheTimesOfAnInterval

- promise: Correct cron rules of v0.5.0 keep their times.
  file: internal/events/recurrence/syntax.go
  old: cron.Extended | cron.RobfigCompat
  new: cron.Extended | cron.RobfigCompat&^cron.DowStepToSaturday
  package: internal/systest/cronrules
  test: TestCorrectRulesKeepTheTimesOfTheRelease

- promise: A cron rule that YAML cannot read without quotes is refused with its quoted form.
  file: config/schedules.go
  old: m := pattern.FindStringSubmatch(line); m != nil {
  new: m := pattern.FindStringSubmatch(""); m != nil {
  package: config
  test: TestRuleWithoutQuotesIsReadOrRefusedWithItsQuotedForm

- promise: check shows the next three times of a cron rule.
  file: config/examine.go
  old: x.schedules(time.Now())
  new: _ = time.Now()
  package: config
  test: TestExamineShowsTheNextThreeTimesOfASchedule

- promise: The start logs the next three times of a cron rule.
  file: outbox/recurring_run.go
  old: r.plan.Preview(time.Now())
  new: r.plan.Next(time.Now())
  package: outbox
  test: TestStartLogsTheNextThreeTimesOfASchedule
