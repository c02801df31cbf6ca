- promise: A row that was made pending by hand is found in five minutes.
  file: outbox/internal/relay/floor.go
  old: now.After(f.until)
  new: "false"
  package: outbox/internal/relay
  test: TestRowThatIsMadePendingByHandIsFoundInFiveMinutes

- promise: Two schedules that are due together give two events.
  file: outbox/recurring_run.go
  old: row.Source, r.name, step.Due
  new: row.Source, step.Due
  package: outbox
  test: TestTwoSchedulesThatAreDueTogetherGiveTwoEvents
