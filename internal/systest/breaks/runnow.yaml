- promise: Orders to run a schedule give one event while the first one waits.
  file: internal/ops/schedules/run.go
  old: 'if latest.Waits() || latest.Recorded()'
  new: 'if latest.Recorded()'
  package: internal/ops/schedules
  test: TestConcurrentOrdersAndProcessesGiveOneEvent

- promise: Orders to run a schedule within a minute give one event.
  file: internal/ops/schedules/run.go
  old: 'latest.Now.Sub(latest.At) < sameRun'
  new: 'latest.Now.Sub(latest.At) < 0'
  package: internal/ops/schedules
  test: TestRepeatedOrderGetsTheEventOfTheFirst

- promise: An order that is repeated after a lost answer gives no second event.
  file: internal/ops/schedules/run.go
  old: 'now.Sub(first.Time) < sameOrder'
  new: 'now.Sub(first.Time) < sameRun'
  package: internal/ops/schedules
  test: TestRepeatedOrderGetsTheEventOfTheFirst

- promise: Run now on a page from before the latest request gives no second event.
  file: console/schedule.go
  old: ', Seen: new(q.PostFormValue("seen"))'
  new: ''
  package: console
  test: TestScheduleShowsItsEventsAndRunsOnce

- promise: The audit has each operator who has run a schedule.
  file: internal/ops/schedules/run.go
  old: 'true, runs.Join(ctx, &latest, by)'
  new: 'true, nil'
  package: internal/ops/schedules
  test: TestConcurrentOrdersAndProcessesGiveOneEvent

- promise: A request to run a schedule expires.
  file: outbox/recurring_requests.go
  old: 'if at < 0 || !run.Waits() {'
  new: 'if at < 0 {'
  package: internal/ops/schedules
  test: TestRequestWaitsForAProcessAndExpires

- promise: A schedule that is off refuses an order to run.
  file: internal/ops/schedules/run.go
  old: 'case s.Off():'
  new: 'case false:'
  package: internal/ops/schedules
  test: TestScheduleThatIsOffDoesNotRun

- promise: A process that has turned a schedule off serves no request for it.
  file: outbox/recurring_requests.go
  old: '!r.started || r.plan.String() == ScheduleOff'
  new: '!r.started'
  package: internal/ops/schedules
  test: TestScheduleThatIsOffDoesNotRun

- promise: The latest events of a schedule include those whose id has no digest.
  file: internal/store/outboxstore/recurring.go
  old: 'digest), withoutDigest})'
  new: 'digest), withoutDigest + "x"})'
  package: internal/ops/schedules
  test: TestLatestHasRegularAndRequestedEvents

- promise: The console does not say below a schedule that no event is scheduled.
  file: console/pages/scheduled.html
  old: '{{- else if not .Schedules}}'
  new: '{{- else}}'
  package: console
  test: TestScheduleShowsItsEventsAndRunsOnce

- promise: check warns of a misspelt schedule that is off.
  file: config/examine_schedules.go
  old: 'x.misspeltSchedules(rows, box)'
  new: '_ = rows'
  package: cmd/cli
  test: TestCheckTellsOfAMisspeltScheduleThatIsOff
  level: all

- promise: In the simulation each order to run a schedule gets its event.
  file: outbox/recurring_run.go
  old: 's.pollRequests(ctx, requests, all)'
  new: 's.pollRequests(ctx, requests, nil)'
  package: internal/systest/simulation
  test: TestScheduleThatIsRunNowKeepsThePromises
