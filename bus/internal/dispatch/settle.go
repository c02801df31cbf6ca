package dispatch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/transport"
)

// settler carries out the verdicts about events that were not handled. Its methods acknowledge an
// event only after they have stored it. If a write fails, the event is redelivered.
type settler struct {
	sub         *Subscription
	policy      *consume.Policy
	deadLetters consume.LetterWriter
	longDelays  *longDelays
	results     *resultCache
	reporter    *reporter
}

// deadLetter stores the event as a dead letter.
func (s *settler) deadLetter(d *delivery, v consume.Verdict) result {
	if v.Last {
		v.Cause = &consume.ExhaustedError{Attempts: d.attempt.Number, Err: v.Cause}
	}
	if hook := bindHooks(s.sub, d, v.Cause); hook != nil && d.state.Letters == nil { // middleware may choose another store
		d.state.Letters = inboxDeadLetters{sub: s.sub, hook: hook}
	}
	letter, err := s.deadLetters.Write(d.msg, d.attempt, v.Cause)
	if err != nil {
		v.Delay, v.Cause = consume.PutPause, fmt.Errorf("bus: %w", err)
		return s.redeliver(d, v)
	}
	if s.results != nil {
		s.results.take(resultKeyOf(d.msg)) // a redrive may come days later, and repeats the first step
	}
	if d.state.Outcome != consume.Dead { // another process has handled the event in the meantime
		return ack(d.state.Outcome)
	}
	s.reporter.logDeadLetter(d, letter, v.Cause)
	return ack(consume.Dead)
}

// park moves the event into the inbox, where later events with the same key queue up behind it. The
// inbox replays them in order after the delay.
func (s *settler) park(d *delivery, v consume.Verdict) result {
	s.attachFailure(d, v)
	parked, err := s.sub.Attached.Delay(d.msg, v.Delay)
	if err != nil {
		v.Delay, v.Cause = min(v.Delay, cmp.Or(s.policy.ParkAbove, v.Delay)), errors.Join(v.Cause, err)
	}
	if !parked { // the write has failed, or the event is being replayed and so is already parked
		return s.redeliver(d, v)
	}
	s.reporter.recordFailure(d, v)
	return ack(consume.Delayed)
}

var errParking = consume.Uncounted(fmt.Errorf("%w in the inbox", consume.ErrPostponed))

// parkWithoutAttempt lets a filter park an event from the broker, so that newer events can arrive. It
// requires an inbox, which first checks as usual whether the event is a duplicate, stale or held.
func (s *settler) parkWithoutAttempt(d *delivery, delay time.Duration) result {
	err := s.sub.Attached.Handle(d.ctx, []*message.Message{d.msg}, true, func(context.Context, []*message.Message) error {
		return errParking
	})
	if err == nil {
		return ack(d.state.Final(nil))
	}
	v := consume.Verdict{Action: consume.Park, Delay: delay, Cause: consume.Uncounted(err)}
	var r result
	if errors.Is(err, errParking) {
		r = s.park(d, v)
	} else {
		r = s.redeliver(d, v)
	}
	if r.err != nil {
		r.outcome = consume.Released // there was no attempt to retry
	}
	return r
}

// retry leaves the event where it is, on the broker or in the inbox, until the delay has passed.
func (s *settler) retry(d *delivery, v consume.Verdict) result {
	if d.replayed() {
		s.attachFailure(d, v)
	}
	return s.redeliver(d, v)
}

// redeliver logs the failure and nacks the message.
func (s *settler) redeliver(d *delivery, v consume.Verdict) result {
	s.longDelays.remember(d.msg.UUID, v.Delay)
	s.reporter.recordFailure(d, v)
	switch {
	case v.Action == consume.Release && v.Counts: // the handler has exceeded the broker's own timeout
		return nack(consume.Retried, v.Delay, v.Cause)
	case v.Action == consume.Release, errors.Is(v.Cause, errNoToken):
		return nack(consume.Released, v.Delay, v.Cause)
	default: // retried, or released if the delivery has been canceled in the meantime
		return nack(d.state.Final(v.Cause), v.Delay, v.Cause)
	}
}

// attachFailure sets what the inbox stores with a parked event, for operators and for the next
// attempt. If the error is not the handler's, the event keeps its previous one.
func (s *settler) attachFailure(d *delivery, v consume.Verdict) {
	if !v.FromHandler() {
		return
	}
	w := d.attempt.Waiting(d.ctx, v)
	w.Handler, w.Holds = s.sub.Name(), s.sub.blocksKey(d.msg, transport.EventKey(d.msg))
	w.Unordered = d.state.Unordered
	if w.BySchedule {
		w.Since = s.sub.monitor.Retrying.FailedSince(d.attempt.Key, d.state.Parked.Waiting)
	}
	d.state.Waiting = w
}
