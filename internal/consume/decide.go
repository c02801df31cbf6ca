package consume

import (
	"errors"
	"time"

	"github.com/seambus/seambus/event"
)

// Action is what happens to an event after an attempt.
type Action int

// The actions.
const (
	Ack     Action = iota // the event is done
	Release               // it returns to the broker at once
	Retry                 // it is delivered again after the delay
	Park                  // it waits for the delay in the inbox
	GiveUp                // it becomes a dead letter
)

// Verdict is the decision about an attempt.
type Verdict struct {
	Action Action
	// Counts is true if the attempt has failed and is used up.
	Counts bool
	// Last is true if the event is given up only because this was its last attempt.
	Last  bool
	Delay time.Duration
	Cause error
}

// FromHandler reports whether the cause is what a handler has said. Otherwise the inbox's database has
// failed, or the event had to wait.
func (v Verdict) FromHandler() bool {
	_, asked := event.Delay(v.Cause)
	return !IsUncounted(v.Cause) || asked || errors.Is(v.Cause, event.ErrUnavailable)
}

// If an attempt does not count, the delay before the next one grows by uncountedStep each time, up to
// uncountedMost. A broker may have a limit of deliveries, after which it moves the message away. With
// these delays 1,000 deliveries take seven hours.
const (
	uncountedStep = 100 * time.Millisecond
	uncountedMost = 30 * time.Second
)

// Decide returns the verdict about the attempt with this number. It reads no clock, context, random
// number or database.
func Decide(p *Policy, attempt int, r Result) Verdict {
	switch {
	case r.Err == nil:
		return Verdict{Action: Ack}
	case r.Interrupted: // after the last attempt the next delivery writes the dead letter
		return Verdict{Action: Release, Counts: r.Overran, Cause: r.Err}
	case r.Uncounted > 0:
		least := min(time.Duration(r.Uncounted)*uncountedStep, uncountedMost)
		return p.again(Verdict{Cause: r.Err, Delay: max(p.backoff(1, r), least)}, r, r.Uncounted, p.Bound(1))
	case isFinal(r.Err):
		return Verdict{Action: GiveUp, Counts: true, Cause: r.Err}
	case attempt >= p.MaxAttempts:
		return Verdict{Action: GiveUp, Counts: true, Last: true, Cause: r.Err}
	default:
		return p.again(Verdict{Counts: true, Cause: r.Err, Delay: p.backoff(attempt, r)}, r, attempt, p.Bound(attempt))
	}
}

// isFinal reports whether err itself says that no attempt follows.
func isFinal(err error) bool { return errors.Is(err, event.ErrPermanent) || exhausted(err) != nil }

// allows reports whether the attempt with this number may begin.
func (p *Policy) allows(attempt int) bool { return p.MaxAttempts == 0 || attempt <= p.MaxAttempts }

// backoff returns the delay that the handler has asked for, or otherwise that of the policy.
func (p *Policy) backoff(attempt int, r Result) time.Duration {
	if delay, asked := event.Delay(r.Err); asked && delay > 0 {
		return delay
	}
	return time.Duration(float64(p.Bound(attempt)) * r.Chance)
}

// An event keeps failing when its failures times its delay reach parkAfter. Quicker retries cost no
// statement.
const parkAfter = 3 * time.Second

// again says where an event waits for its next attempt. On the broker, the queue of its key can fill a
// partition, and operators cannot see it. But an outage stays there if the broker supports the delay,
// because the inbox would store the whole topic. bound is the policy's delay without jitter.
func (p *Policy) again(v Verdict, r Result, failures int, bound time.Duration) Verdict {
	asked, _ := event.Delay(v.Cause)
	if asked > 0 {
		bound = asked
	}
	keepsFailing := max(v.Delay, bound) >= parkAfter/time.Duration(max(failures, 1))
	tooLong := p.ParkAbove > 0 && v.Delay > p.ParkAbove || p.AsksTooLong(v.Cause)
	failsAlone := keepsFailing && !r.Widespread
	mayPark := p.ParkFailing && !IsUncounted(r.Err)
	v.Action = Retry
	if tooLong || mayPark && (failsAlone || r.Move) {
		v.Action = Park
	}
	return v
}

// AsksTooLong reports whether err asks for a delay during which its event must not wait on the broker.
func (p *Policy) AsksTooLong(err error) bool {
	asked, _ := event.Delay(err)
	return p.ParkAskedAbove > 0 && asked > p.ParkAskedAbove
}
