- promise: A unique job of the recipes runs once.
  file: examples/jobs/unique.go
  old: "n == 0"
  new: "n < 0"
  package: examples/jobs
  test: TestEachJobHasItsEffectsFor45Days

- promise: A debounced job of the recipes replaces the waiting one.
  file: examples/jobs/debounce.go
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

- promise: Saving a user's schedule again keeps its missed run.
  file: examples/jobs/schedules.go
  old: "s.due IS NULL OR"
  new: "true OR"
  package: examples/jobs
  test: TestEachJobHasItsEffectsFor45Days

- promise: Bulk jobs of the recipes have their own relay.
  file: examples/jobs/priority.go
  old: "s.Bulk.Record"
  new: "s.Outbox.Record"
  package: examples/jobs
  test: TestUrgentMailDoesNotWaitWhileBulkMailsFillTheirRelay

- promise: A batch ends once.
  file: examples/jobs/fanin.go
  old: " AND NOT ended"
  new: ""
  package: examples/jobs
  test: TestBatchEndsOnceAndCountsARepeatedPartOnce

- promise: A tenant's jobs keep their order if the relay is late.
  file: examples/jobs/tenants.go
  old: "Unix()+2"
  new: "Unix()"
  package: examples/jobs
  test: TestEachJobHasItsEffectsFor45Days

- promise: An idle tenant saves no turns.
  file: examples/jobs/tenants.go
  old: "max(last+1, time.Now().Unix()+2)"
  new: "last + 1"
  package: examples/jobs
  test: TestTenantGetsOneJobASecondAndSavesNoTurnsWhileIdle

- promise: Dead endpoints do not delay the webhooks of other tenants.
  file: examples/jobs/tenants.go
  old: "bus.RetryAfter(err, min(2*time.Minute+age/4, time.Hour))"
  new: "bus.Unavailable(err)"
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
