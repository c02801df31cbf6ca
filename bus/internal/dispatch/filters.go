package dispatch

import (
	"slices"
	"sync/atomic"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/claimcheck"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/flow/stopping"
	"github.com/seambus/seambus/internal/swap"
	"github.com/seambus/seambus/transport"
)

func usedFilters(all ...filter) []filter {
	return slices.DeleteFunc(all, func(f filter) bool { return f == nil })
}

// next is the return value of a filter that passes the delivery on.
func next() (result, bool) { return result{}, false }

// notifyDelivered calls [Subscription.Delivered] for each readable event from the broker.
func notifyDelivered(sub *Subscription) filter {
	if sub.Delivered == nil {
		return nil
	}
	return func(d *delivery) (result, bool) {
		if env, err := event.Of(d.msg); err == nil && !d.replayed() {
			d.onEnd = sub.Delivered(env, d.msg.Metadata)
		}
		return next()
	}
}

// warnUnencrypted reports a producer that sends unencrypted payloads to an encrypted topic. The event
// is still handled, because rejecting it would not undo the leak.
func warnUnencrypted(sub *Subscription, r *reporter) filter {
	return func(d *delivery) (result, bool) {
		// A replayed event says nothing about what its producer does now.
		if d.replayed() || !consume.ExpectsEncryption(sub.Keys()) || claimcheck.IsReference(d.msg) {
			return next()
		}
		env, err := event.Of(d.msg)
		if err == nil && len(env.Data) > 0 && !env.Encrypted() && sub.monitor.Unencrypted.Add(env.Source) {
			sub.monitor.Wake()
			r.subLog.WarnContext(d.ctx, "unencrypted event on an encrypted topic",
				"source", env.Source, "event_id", env.ID, "recorded", env.Time, "remedy", consume.UnencryptedRemedy)
		}
		return next()
	}
}

// ackIgnored acknowledges events whose type the subscription ignores.
func ackIgnored(sub *Subscription) filter {
	return func(d *delivery) (result, bool) {
		if env, err := event.Of(d.msg); err == nil && d.payloadErr == nil && sub.ignores(d.msg, env) {
			return ack(consume.Ignored), true
		}
		return next()
	}
}

// warnWithoutKey logs the first message without a key from an external producer. A Watermill router
// handles such messages sequentially, so a handler that was written for one may rely on their order.
func warnWithoutKey(sub *Subscription, r *reporter) filter {
	if sub.Settings.AnyOrder {
		return nil
	}
	var warned atomic.Bool
	return func(d *delivery) (result, bool) {
		if d.msg.Metadata[event.MetaSpecVersion] != "" || warned.Load() || transport.Key(d.msg) != "" {
			return next()
		}
		if broker, ok := transport.FromContext(d.ctx); ok && broker.Key == "" && !warned.Swap(true) {
			r.subLog.Warn("message has no key, so it is not ordered", "message_id", d.msg.UUID,
				"remedy", "have the producer set a key on the broker's message, or add bus.WithAnyOrder if the handlers do not depend on ordering")
		}
		return next()
	}
}

// awaitMigration releases the event if the group has left its previous broker before it had finished
// the events there. A replayed event was checked when it came from the broker.
func awaitMigration(migration *swap.Group) filter {
	if migration == nil {
		return nil
	}
	return func(d *delivery) (result, bool) {
		if !d.replayed() && !migration.Admits(d.msg) {
			return nack(consume.Released, swap.Recheck, consume.ErrPostponed), true
		}
		return next()
	}
}

// awaitLongDelay returns an event to the broker if its retry delay has not passed yet.
func awaitLongDelay(delays *longDelays) filter {
	if delays == nil {
		return nil
	}
	return func(d *delivery) (result, bool) {
		if remaining := delays.remaining(d.msg.UUID); remaining > 0 {
			return nack(d.state.Final(consume.ErrPostponed), remaining, consume.ErrPostponed), true
		}
		return next()
	}
}

// noteKeptResult tells the transport that the event's first step has succeeded in an earlier delivery.
// During an outage, the transport then prefers to keep the event in this process.
func noteKeptResult(results *resultCache) filter {
	if results == nil {
		return nil
	}
	return func(d *delivery) (result, bool) {
		if results.has(resultKeyOf(d.msg)) {
			stopping.NoteFirstStep(d.ctx, stopping.Called)
		}
		return next()
	}
}

// awaitDatabase blocks while the inbox's database is down.
func awaitDatabase(db *database) filter {
	if db == nil {
		return nil
	}
	return func(d *delivery) (result, bool) {
		if err := db.await(d.ctx); err != nil {
			return nack(consume.Released, 0, err), true
		}
		return next()
	}
}

// ackMigrated acknowledges an event whose copy the group has finished on the other broker.
func ackMigrated(migration *swap.Group) filter {
	if migration == nil {
		return nil
	}
	return func(d *delivery) (result, bool) {
		if !d.replayed() && migration.HasEnded(d.msg) {
			return ack(consume.Duplicate), true
		}
		return next()
	}
}

// awaitBreaker blocks until the circuit breaker admits the event. During a longer outage, the breaker
// returns events to the broker instead, or parks them if they keep newer events from arriving.
func awaitBreaker(b *breaker, batchers *batchers, s *settler) filter {
	return func(d *delivery) (result, bool) {
		if d.state.Parked.Waiting.Hurry() != 0 { // an operator has requested this attempt
			d.ticket.Alone = true
			return next()
		}
		if !b.gate.Used() { // no event has failed yet
			return next()
		}
		switch answer, err := b.await(d, batchers.accepts(d.msg)); {
		case err != nil:
			return nack(consume.Released, 0, err), true
		case answer.Return <= 0:
			d.ticket = answer.Ticket
			return next()
		case answer.Move:
			r := s.parkWithoutAttempt(d, answer.Return)
			if r.err == nil && r.outcome != consume.Delayed {
				b.forget(d)
			}
			return r, true
		default:
			return nack(consume.Released, answer.Return, consume.ErrPostponed), true
		}
	}
}
