package dispatch

import (
	"context"
	"slices"
	"time"

	"github.com/seambus/seambus/bus/internal/dispatch/concurrency"
	"github.com/seambus/seambus/bus/internal/dispatch/crashloop"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/internal/flow/ratelimit"
)

// Every guard that waits comes before countAttempt and markCall. A crash or shutdown therefore costs
// a waiting event nothing.

func usedGuards(all ...guard) []guard {
	return slices.DeleteFunc(all, func(g guard) bool { return g.acquire == nil })
}

// readHistory loads the event's earlier attempts, if they are stored in the inbox.
//
// An attempt without a result normally indicates a crash. Just after a database outage, however, its
// process is probably about to revoke it, so readHistory waits for that.
func readHistory(attempts *consume.Counter, db *database) guard {
	const pollInterval = time.Second
	return guard{acquire: func(d *delivery) error {
		for {
			if err := attempts.Peek(d.ctx, &d.attempt); err != nil || d.attempt.Crashes == 0 || !db.recovering() {
				return err
			}
			if !clock.Sleep(d.ctx, pollInterval) {
				return consume.Uncounted(context.Cause(d.ctx))
			}
		}
	}}
}

// readCrashMarks loads the event's crashes, if the subscription tracks them apart from its attempts.
func readCrashMarks(crashes *crashloop.Tracker) guard {
	if !crashes.MarksCalls() {
		return guard{}
	}
	return guard{acquire: func(d *delivery) error {
		return crashes.ReadMarks(d.ctx, &d.crash, &d.attempt, envelopeOf(d.msg).Time)
	}}
}

// chooseBatching decides whether the event joins a batch. A suspect of a crash and a probe of the
// circuit breaker do not, because their results must not depend on other events.
func chooseBatching(b *batchers) guard {
	if b == nil {
		return guard{}
	}
	return guard{acquire: func(d *delivery) error {
		d.batched = !d.crash.Apart(d.attempt.Crashes) && !d.ticket.Alone && d.payloadErr == nil && b.accepts(d.msg)
		return nil
	}}
}

// takeToken waits for the rate limit. Only the inbox's transaction can tell whether the event will
// reach its handler, so every event takes a token, and returns it if it was not used.
func takeToken(rate *rateLimit, b *breaker, sub *Subscription) guard {
	if rate == nil {
		return guard{}
	}
	return guard{
		acquire: func(d *delivery) error {
			d.permit = ratelimit.NewPermit(!sub.Batches && !d.crash.Apart(d.attempt.Crashes))
			// The breaker may have opened while the event was waiting.
			if !rate.await(d.ctx, d.permit) || !d.ticket.Alone && b.isOpen() {
				return consume.Uncounted(errNoToken)
			}
			return nil
		},
		release: func(d *delivery) { rate.limiter.Return(d.permit) },
	}
}

// isolateSuspect keeps events that may crash the process apart from others.
func isolateSuspect(crashes *crashloop.Tracker) guard {
	return guard{
		acquire: func(d *delivery) error { return crashes.Isolate(d.ctx, &d.crash, d.attempt.Crashes) },
		release: func(d *delivery) { d.crash.EndIsolation() },
	}
}

// takeSlot waits for the concurrency limit. A batch instead takes one slot after it has formed.
func takeSlot(slots *concurrency.Limiter) guard {
	return guard{
		acquire: func(d *delivery) error {
			if d.batched {
				return nil
			}
			if err := slots.Acquire(d.ctx); err != nil {
				return consume.Uncounted(err)
			}
			d.hasSlot = true
			return nil
		},
		release: func(d *delivery) {
			if d.hasSlot {
				slots.Release(1)
			}
		},
	}
}

// countAttempt counts the attempt before the handler runs, and fails if the event has none left.
func countAttempt(attempts *consume.Counter, retrier *consume.Retrier) guard {
	return guard{
		acquire: func(d *delivery) error {
			err := attempts.Begin(d.ctx, &retrier.Policy, &d.attempt)
			d.state.SetAttempt(d.attempt)
			return err
		},
		// An attempt that has no verdict, because its handler called runtime.Goexit, counts as failed.
		release: func(d *delivery) { d.attempt.Abandon(d.ctx) },
	}
}

// markCall records the call in the inbox after recent crashes, so that the next process can tell
// which events were in flight. It precedes all middleware, which can crash the process too.
func markCall(crashes *crashloop.Tracker) guard {
	if !crashes.MarksCalls() {
		return guard{}
	}
	return guard{
		acquire: func(d *delivery) error { return crashes.Mark(d.ctx, &d.crash) },
		release: func(d *delivery) { d.crash.Unmark(d.result.outcome, d.result.err) },
	}
}
