- promise: /healthz fails when a stop hangs.
  file: stop.go
  old: if ready || f.stop.Overdue() {
  new: if ready {
  package: .
  test: TestLivenessProbeFailsWhenAStopHangs

- promise: A stopping service accepts requests until a load balancer has noticed the stop.
  file: internal/flow/shutdown/shutdown.go
  old: notice = min(Notice, o.parts.DrainTimeout)
  new: notice = 0
  package: .
  test: TestStoppingServiceIsUnreadyBeforeItsPortCloses

- promise: Running handlers finish after a shutdown has begun.
  file: transport/internal/delivery/subscription.go
  old: 'case <-ctx.Done():'
  new: 'default:'
  package: bus
  test: TestShutdownLetsHandlersFinishWithLiveContexts

- promise: No handler begins after a shutdown has begun.
  file: bus/stage.go
  old: b.newHost(s.live, running)
  new: b.newHost(s.live, context.WithoutCancel(running))
  package: bus
  test: TestNoHandlerBeginsAfterTheStop

- promise: No event uses up an attempt because of a shutdown.
  file: internal/consume/result.go
  old: 'Interrupted: errors.Is(ctx.Err(), context.Canceled)'
  new: 'Interrupted: false'
  package: bus
  test: TestShutdownCountsNoAttemptAndLosesNothing

- promise: An HTTP request that the service has accepted does not fail.
  file: serve.go
  old: web.Shutdown(ctx); err
  new: web.Close(); err
  package: .
  test: TestStreamEndsWhenThePortCloses

- promise: After a signal, the caller of Run can still record the events of its last requests.
  file: stop.go
  old: 'LeaveOpen: true'
  new: 'LeaveOpen: false'
  package: .
  test: TestSignalLeavesTheDatabaseOpenForTheRequestsOfTheCaller

- promise: After a signal, Run closes everything if its context cannot end.
  file: internal/flow/shutdown/shutdown.go
  old: ' && ctx.Done() != nil'
  new: ''
  package: internal/flow/shutdown
  test: TestEachCauseStopsTheHandlersAndClosesOnce

- promise: After a signal, Run returns also if its context does not end.
  file: internal/flow/shutdown/shutdown.go
  old: 'case <-time.After(limit):'
  new: 'case <-time.After(time.Hour):'
  package: internal/flow/shutdown
  test: TestDatabasesStayOpenAfterASignalUntilTheContextEnds

- promise: Databases that a signal has left open close with the context of Run.
  file: internal/flow/shutdown/shutdown.go
  old: 'context.AfterFunc(ctx, o.closeAndLog)'
  new: '_ = ctx'
  package: internal/flow/shutdown
  test: TestDatabasesStayOpenAfterASignalUntilTheContextEnds

- promise: Close begins the stop of a service before its handlers have finished.
  file: internal/flow/shutdown/shutdown.go
  old: 'context.AfterFunc(o.open, func() { begin(nil) })'
  new: 'context.AfterFunc(o.open, func() {})'
  package: internal/flow/shutdown
  test: TestEachCauseStopsTheHandlersAndClosesOnce

- promise: An app runs inside a synctest bubble.
  file: signals.go
  old: 'signal.Notify(unused, syscall.SIGALRM)'
  new: '_ = unused'
  package: .
  test: TestAppRunsInABubbleOfANewProcess

- promise: Publish refuses an event that a stopping service would lose.
  file: bus/bus.go
  old: 'if b.wouldLose(topic.Name()) {'
  new: 'if false {'
  package: .
  test: TestPublishDuringAStopFailsOnlyIfTheEventWouldBeLost

- promise: A handler whose Publish is refused by a stop uses up no attempt.
  file: bus/lastrun.go
  old: 'errWouldBeLost = Unavailable('
  new: 'errWouldBeLost = error('
  package: .
  test: TestEventsOfAnOutboxSurviveAStopOnMemory

- promise: A stop reports the events that it leaves in memory.
  file: bus/lastrun.go
  old: 'err == nil && left > 0'
  new: 'err == nil && left < 0'
  package: .
  test: TestStopReportsTheEventsThatItLeavesInMemory

- promise: A stop that has cancelled no work succeeds, also if its last commit fails.
  file: transport/internal/delivery/subscription.go
  old: '// this costs only duplicates, so the stop has not failed'
  new: 'left++'
  package: transport/internal/delivery
  test: TestFailedLastCommitIsOnlyLogged

- promise: On sql a stop stores its positions in spite of a conflict.
  file: transport/sqllog/member.go
  old: 'return dialect.RetryDeadlocks(ctx, func() error { return m.store(ctx) })'
  new: 'return m.store(ctx)'
  package: transport/sqllog
  test: TestStopTriesAgainAfterAConflict/postgres
  level: all
