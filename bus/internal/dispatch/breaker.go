package dispatch

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/internal/flow/outage"
	"github.com/seambus/seambus/transport"
)

// breaker is the subscription's circuit breaker. It opens when a dependency of the handler is down,
// and then admits single events as probes, whose failures do not count toward the retry limit.
//
// The state machine is [outage.Gate], which names its phases after the flow of events:
//
//	Flowing  the breaker is closed, and all events pass
//	Stopped  the breaker is open, and only probes pass
//	Slowed   a probe has succeeded, and throughput is ramping up
//	Expired  the outage has exceeded the outage wait, so failures count again
type breaker struct {
	gate            *outage.Gate
	unordered       bool // the transport does not preserve ordering
	blocksOtherKeys bool // an event that waits on the broker can block other keys
	awaitResumed    func(context.Context) error
	log             *slog.Logger
	loggedPhase     atomic.Int64
}

// await blocks while the gate tells the event to wait in this process, and returns the gate's final
// answer. It fails only if the delivery is canceled.
func (b *breaker) await(d *delivery, batched bool) (outage.Answer, error) {
	e, policy := b.eventOf(d), d.state.Policy
	e.Batched = batched
	if canPark := policy.ParkFailing && !d.replayed(); canPark {
		e.Movable = policy.ParkAskedAbove > 0 && e.Key != ""
		e.Blocks = b.blocksOtherKeys
		e.Place = placeOf(d)
	}
	for {
		answer := b.gate.Ask(time.Now(), e)
		if answer.Return > 0 || answer.Wait == 0 {
			return answer, nil
		}
		if !clock.Sleep(d.ctx, answer.Wait) {
			return outage.Answer{}, context.Cause(d.ctx)
		}
		if err := b.awaitResumed(d.ctx); err != nil {
			return outage.Answer{}, err
		}
	}
}

func (b *breaker) eventOf(d *delivery) outage.Event {
	env, key := envelopeOf(d.msg), transport.EventKey(d.msg)
	if b.unordered && key != "" { // failing events do not block each other, so each counts as a key
		key = env.Source + " " + env.ID
	}
	return outage.Event{Source: env.Source, ID: env.ID, Key: key, Time: env.Time}
}

// placeOf returns what the event occupies in the transport. It returns nil for an unreadable event,
// which cannot be parked without an attempt.
func placeOf(d *delivery) *outage.Place {
	broker, ok := transport.FromContext(d.ctx)
	if _, err := event.Of(d.msg); err != nil || !ok {
		return nil
	}
	return &outage.Place{Partition: broker.Partition, Full: broker.Full, Bytes: len(d.msg.Payload)}
}

// record passes the result of an attempt to the gate. During an outage, it returns the result marked
// as uncounted.
func (b *breaker) record(d *delivery, r consume.Result) consume.Result {
	mayBeOutage := r.MayBeOutage()
	if !mayBeOutage && !b.gate.Used() {
		return r
	}
	now := time.Now()
	switch {
	case mayBeOutage:
		r = r.With(b.gate.Failed(now, d.ticket, b.eventOf(d), r.Failure()))
	case r.Err == nil && d.state.Outcome == consume.Handled:
		b.gate.Succeeded(now)
	default:
		b.gate.Unused(now, d.ticket)
	}
	b.logPhaseChange(now)
	return r
}

// forget deletes what the gate remembers about an event that is no longer being retried.
func (b *breaker) forget(d *delivery) {
	if b.gate.Used() {
		b.gate.Forget(b.eventOf(d))
	}
}

// isOpen reports whether only probes may pass.
func (b *breaker) isOpen() bool { return b.gate.Status(time.Now()).Phase == outage.Stopped }

// reportAfter is how long the breaker must be open before operators see an outage. A shorter one may
// be a coincidence.
const reportAfter = time.Second

// status returns the state that operators see. b is nil until the subscription runs.
func (b *breaker) status(now time.Time) outage.Status {
	if b == nil {
		return outage.Status{}
	}
	s := b.gate.Status(now)
	if s.Phase == outage.Stopped && now.Sub(s.Since) < reportAfter {
		return outage.Status{Phase: outage.Slowed}
	}
	return s
}

func (b *breaker) logPhaseChange(now time.Time) {
	s, before := b.status(now), outage.Phase(b.loggedPhase.Load())
	unreported := s.Phase == outage.Slowed && before == outage.Flowing // the outage itself was not logged
	if s.Phase == before || unreported || !b.loggedPhase.CompareAndSwap(int64(before), int64(s.Phase)) {
		return
	}
	switch s.Phase {
	case outage.Stopped:
		b.log.Warn("outage noticed, probing with single events", "error", s.Reason)
	case outage.Expired:
		b.log.Error("outage exceeded the outage wait, counting attempts again", "since", s.Since, "error", s.Reason)
	case outage.Slowed:
		b.log.Info("outage is over, ramping up")
	case outage.Flowing:
		b.log.Info("subscription is back at full throughput")
	}
}

var errSlowed = errors.New("throttled after repeated failures; throughput increases with each success")

// healthErr returns an error for Bus.Health, or nil if the subscription runs at full throughput.
func (b *breaker) healthErr() error {
	status := b.status(time.Now())
	since := status.Since.UTC().Format(time.RFC3339)
	switch status.Phase {
	case outage.Stopped:
		return fmt.Errorf("outage since %s, events are waiting without using up their retries: %s", since, status.Reason)
	case outage.Expired:
		return fmt.Errorf("outage since %s has lasted longer than outage_wait (bus.WithOutageWait), so failures count toward the retry limit again: %s", since, status.Reason)
	case outage.Slowed:
		return errSlowed
	case outage.Flowing:
	}
	return nil
}
