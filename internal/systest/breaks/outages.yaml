- promise: During an outage of a system that handlers call, events use up no attempts.
  file: internal/flow/outage/gate.go
  old: 'Excused: mayExcuse && ('
  new: 'Excused: false && ('
  package: bus
  test: TestSettingsAndErrorsDecideWhetherAnOutageCostsAttempts/own policy

- promise: A system that is down for an hour gets fewer than 1,000 calls.
  file: internal/flow/outage/stop.go
  old: 'untried: 30 * time.Second, retried: 30 * time.Second'
  new: 'untried: time.Second, retried: time.Second'
  package: bus
  test: TestAnHourOfOutageCostsFewCallsAndNoEvent

- promise: In an hour of outage, each of a few keys costs fewer than 300 calls.
  file: internal/consume/decide.go
  old: uncountedStep = 100 * time.Millisecond
  new: uncountedStep = 50 * time.Millisecond
  package: bus
  test: TestAnHourOfOutageCostsEachOfAFewKeysFewCalls

- promise: '1,000 bad events delay a good event by at most a minute.'
  file: internal/flow/outage/stop.go
  old: if s.isNewest(e) && !s.newestTried {
  new: if false {
  package: bus
  test: TestARunOfBadEventsDelaysGoodOnesByAMinuteAtMost

- promise: A ping that a probe has cut off counts as late, and not as a broken database.
  file: bus/health.go
  old: if errors.Is(p.Err, driver.ErrBadConn) && ctx.Err() != nil {
  new: if errors.Is(p.Err, driver.ErrBadConn) && false {
  package: bus/health
  test: TestPingThatWasCutOffSaysThatItWasLate

- promise: Health shows a batch that hangs before its parts have been tried.
  file: bus/internal/dispatch/batches.go
  old: 'e.health.recordTimeout(time.Since(began), redact(cause, msgs...))'
  new: _ = cause
  package: bus
  test: TestBatchThatHangsShowsInHealthBeforeItsEventsFail

- promise: Health does not call the wait of a batch for its rate limit a hang.
  file: bus/internal/dispatch/batches.go
  old: 'began = time.Now()'
  new: '_ = began'
  package: bus
  test: TestWaitOfABatchForItsRateLimitIsNoHang

- promise: Health does not call the wait of an event for its batch a hang.
  file: bus/internal/dispatch/execute.go
  old: 'if d.batched {'
  new: 'if false {'
  package: bus
  test: TestWaitOfABatchForItsRateLimitIsNoHang

- promise: An event that returns Unavailable uses up no attempt, even while other events succeed.
  file: internal/flow/outage/gate.go
  old: '(g.stop != nil || justRecovered || f.Unavailable)'
  new: '(g.stop != nil || justRecovered)'
  package: bus
  test: TestOnlyUnavailableEventsOutlastAnOutageWhileOthersSucceed
