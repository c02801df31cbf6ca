- promise: A unique job of the recipes runs once.
  file: examples/jobs/unique.go
  old: "return event.DeriveID(e.Customer, \"invoice.due\", e.Month)"
  new: "return \"\""
  package: examples/jobs
  test: TestUniqueJobRunsOnceAsLongAsTheInboxKeepsItsID

- promise: A debounced job of the recipes replaces the waiting one.
  file: examples/jobs/unique.go
  old: "box.CancelKey(ctx, tx, Indexing, document)"
  new: "box.CancelKey(ctx, tx, Indexing, \"none\")"
  package: examples/jobs
  test: TestDebouncedJobRunsAMinuteAfterTheLastChange

- promise: Bulk jobs of the recipes have their own concurrency.
  file: examples/jobs/priority.go
  old: "bus.WithConcurrency(4)"
  new: "bus.WithConcurrency(16)"
  package: examples/jobs
  test: TestUrgentMailDoesNotWaitForABacklogOfBulkMails

- promise: A user's schedule ignores the tick of its earlier rule.
  file: examples/jobs/schedules.go
  old: "AND due = $2 RETURNING"
  new: "AND $2 > 0 RETURNING"
  package: examples/jobs
  test: TestScheduleFollowsEachChangeWhileItsNextTickIsPending

- promise: A user's schedule runs once when the clock shows its time twice.
  file: examples/jobs/schedules.go
  old: "for !due.IsZero() && isRepeated(schedule, due) {"
  new: "for false {"
  package: examples/jobs
  test: TestRulesHaveAZoneAndBadOnesAreRefused

- promise: Any number of parts may finish before their batch starts.
  file: examples/jobs/fanin.go
  old: "saga.Start(Parts,"
  new: "saga.On(Parts,"
  package: examples/jobs
  test: TestAllPartsMayFinishBeforeTheBatchStarts

- promise: A batch counts a repeated part once.
  file: examples/jobs/fanin.go
  old: "if !slices.Contains(b.State.Done, e.Part) {"
  new: "if !slices.Contains(b.State.Done, -1) {"
  package: examples/jobs
  test: TestBatchEndsOnceInEveryOrderAndCountsARepeatedPartOnce

- promise: Late parts of a batch do not become dead letters.
  file: examples/jobs/fanin.go
  old: "saga.AfterEnd(Parts, func(context.Context, *saga.Instance[Batch], PartDone) error { return nil }),"
  new: ""
  package: examples/jobs
  test: TestDeadlineReportsMissingPartsAndLatePartsChangeNothing

- promise: An idle tenant saves no turns.
  file: examples/jobs/tenants.go
  old: "WHEN turns.due < $2"
  new: "WHEN turns.due < 0"
  package: examples/jobs
  test: TestTenantGetsOneJobASecondAndSavesNoTurnsWhileIdle

- promise: Dead endpoints do not delay the webhooks of other tenants.
  file: examples/jobs/tenants.go
  old: "bus.RetryAfter(err, 5*time.Minute)"
  new: "err"
  package: examples/jobs
  test: TestDeadEndpointsDoNotDelayOtherTenants

- promise: A provider's quota makes no dead letter.
  file: examples/jobs/quota.go
  old: "bus.Unavailable(err)"
  new: "err"
  package: examples/jobs
  test: TestQuotaOf15MinutesMakesNoDeadLetter

- promise: The example's cache keeps nothing before the bus is ready.
  file: examples/watchers/cache.go
  old: "return c.load(ctx, key)"
  new: ""
  package: examples/watchers
  test: TestCacheKeepsNothingBeforeTheBusIsReady

- promise: The example's cache drops a value that changed during its load.
  file: examples/watchers/cache.go
  old: "entry.Store(&value)"
  new: "entry.Store(&value); c.entries.Store(key, entry)"
  package: examples/watchers
  test: TestCacheDoesNotKeepAValueThatChangedDuringItsLoad

- promise: The example's cache is cleared after a missed event.
  file: examples/watchers/cache.go
  old: "c.entries.Clear()"
  new: ""
  package: examples/watchers
  test: TestCacheLoadsAgainAfterAChangeOrAMissedEvent

- promise: The example's stream opens only when the bus is ready.
  file: examples/watchers/stream.go
  old: "case <-s.ready:"
  new: "default:"
  package: examples/watchers
  test: TestStreamOpensOnlyWhenTheBusIsReady

- promise: The example's stream disconnects a slow browser.
  file: examples/watchers/stream.go
  old: "\t\t\tb.disconnect()"
  new: ""
  package: examples/watchers
  test: TestSlowBrowserIsDisconnectedAndDelaysNoOther

- promise: The example's stream disconnects its browsers after a missed event.
  file: examples/watchers/stream.go
  old: "bus.OnMissed(s.disconnectAll)"
  new: "nil"
  package: examples/watchers
  test: TestBrowsersAreDisconnectedAfterAMissedEvent
