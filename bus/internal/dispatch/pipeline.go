package dispatch

import (
	"github.com/seambus/seambus/internal/consume"
)

// A filter runs before the attempt, and may block. If it returns true, its result ends the delivery:
// no attempt is counted, no span is started, and no middleware is called.
type filter func(*delivery) (result, bool)

// A guard acquires something that the attempt needs, and may block. If acquire returns an error, the
// handler is not called, and the error is settled like one of the handler's. Wrap it with
// [consume.Uncounted] unless it should count toward the retry limit.
type guard struct {
	acquire func(*delivery) error
	// release is optional. It runs after settle if acquire was called, even if acquire failed or the
	// attempt panicked. Guards are released in reverse order.
	release func(*delivery)
}

// buildStages lists the stages in the order in which they run. To add one, write its constructor in
// filters.go or guards.go, and pass it only the components that it needs. A constructor returns the
// zero value if the subscription does not need its stage.
func (c *consumer) buildStages() {
	c.filters = usedFilters(
		notifyDelivered(c.sub),                         // only observes
		warnUnencrypted(c.sub, c.reporter),             // only logs
		ackIgnored(c.sub),                              // ignored: the subscription ignores this type
		warnWithoutKey(c.sub, c.reporter),              // only logs
		awaitMigration(c.migration),                    // released: the previous broker has earlier events
		awaitLongDelay(c.longDelays),                   // retried: the event is not due yet
		awaitPayload(c.settler, c.health),              // retried: the payload store is down
		noteKeptResult(c.results),                      // only tells the transport that a first step is done
		awaitDatabase(c.database),                      // blocks while the inbox's database is down
		ackMigrated(c.migration),                       // duplicate: finished on the other broker
		moveSlowKey(c.slowKeys, c.breaker, c.settler),  // delayed or held: the key's backlog blocks other keys
		awaitBreaker(c.breaker, c.batchers, c.settler), // blocks, releases or parks during an outage
	)
	c.guards = usedGuards(
		readHistory(c.attempts, c.database), // loads earlier failures
		readCrashMarks(c.crashes),           // loads earlier crashes
		chooseBatching(c.batchers),          // suspects and probes are not batched
		takeToken(c.rate, c.breaker, c.sub), // blocks for the rate limit
		isolateSuspect(c.crashes),           // blocks while an event that may crash the process runs
		takeSlot(c.slots),                   // blocks for the concurrency limit
		countAttempt(c.attempts, c.retrier), // fails if no attempts are left
		markCall(c.crashes),                 // fails if the event has crashed the process too often
	)
}

// deliver takes one message through the pipeline. It runs on a worker of the [Pool], once the
// subscription is not paused. The router acknowledges the message if deliver returns nil, and
// otherwise the broker redelivers it.
//
// Shutdown and the loss of a lease cancel the message's context, which ends every wait below.
func (c *consumer) deliver(d *delivery) (err error) {
	defer recoverPanic(&err)
	defer c.payloads.release(d)
	if err := c.receive(d); err != nil { // fails only if the delivery is already canceled
		return err
	}
	defer c.reporter.end(d)
	for _, filter := range c.filters {
		if r, done := filter(d); done {
			return d.finish(r)
		}
	}
	err = c.attempt(d)
	if err == nil {
		c.recordAck(d)
	}
	return err
}

// attempt acquires the guards, calls the handler, and settles the delivery.
func (c *consumer) attempt(d *delivery) error {
	span := d.beginAttempt(c.tracer)
	defer span.End()
	defer d.release(c.guards)

	err := d.acquire(c.guards)
	if err == nil {
		// Each of these layers encloses the next:
		//   outer middleware
		//   deduplication in memory, if there is no inbox
		//   the first step of bus.Call, or the wait for a batch
		//   the inbox's transaction, which skips duplicate, stale and held events
		//   timeout, inner middleware, decryption, decoding, handler
		err = c.executor.execute(d)
	}

	verdict := c.decide(d, err)
	err = d.finish(c.settle(d, verdict))
	c.health.recordAttempt(d, verdict)
	span.Returned(err)
	return err
}

// decide turns the attempt's error into a verdict, and records it in the circuit breaker and in the
// event's attempt count. The retry rules themselves are in [consume.Decide].
func (c *consumer) decide(d *delivery, err error) consume.Verdict {
	r := c.breaker.record(d, d.attempt.Result(d.ctx, err)) // during an outage, a failure does not count
	v := consume.Decide(&c.retrier.Policy, d.attempt.Number, c.retrier.Complete(d.ctx, d.attempt.Key, r))
	if c.database.causedFailure(d.ctx, v) {
		// No delay is needed, because the next delivery blocks in awaitDatabase.
		v = consume.Verdict{Action: consume.Release, Cause: v.Cause}
	}
	d.attempt.End(d.ctx, v)
	return v
}

// settle applies a verdict. The comments list the possible outcomes.
func (c *consumer) settle(d *delivery, v consume.Verdict) result {
	switch v.Action {
	case consume.Ack: // handled, duplicate, stale or held; skipped or delayed by middleware
		return ack(d.state.Final(nil))
	case consume.Park: // delayed in the inbox, or retried if the write fails
		return c.settler.park(d, v)
	case consume.GiveUp: // dead, or retried if the write fails
		return c.settler.deadLetter(d, v)
	case consume.Retry: // retried by the broker after a delay
		return c.settler.retry(d, v)
	case consume.Release: // released to the broker immediately
	}
	return c.settler.redeliver(d, v)
}
