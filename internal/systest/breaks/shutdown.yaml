- promise: /healthz fails when a stop hangs.
  file: stop.go
  old: if ready || l.overdue.Load() {
  new: if ready {
  package: .
  test: TestLivenessProbeFailsWhenAStopHangs

- promise: A stopping service accepts requests until a load balancer has noticed the stop.
  file: stop.go
  old: return min(unreadyFor, l.drain)
  new: return 0
  package: .
  test: TestStoppingServiceIsUnreadyBeforeItsPortCloses

- promise: Running handlers finish after a shutdown has begun.
  file: transport/internal/delivery/subscription.go
  old: 'case <-ctx.Done():'
  new: 'default:'
  package: bus
  test: TestShutdownLetsHandlersFinishWithLiveContexts

- promise: No handler begins after a shutdown has begun.
  file: bus/run.go
  old: b.newHost(liveCtx, running)
  new: b.newHost(liveCtx, context.WithoutCancel(running))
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
