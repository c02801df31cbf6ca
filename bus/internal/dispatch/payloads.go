package dispatch

import (
	"errors"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/claimcheck"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/flow/readahead"
)

// payloadLoader replaces a reference with its payload before anything else reads the message. Decoders,
// middleware and handlers therefore see the event as it was recorded, and whatever stores the message,
// such as the inbox, stores its own copy of the payload.
type payloadLoader struct {
	sub     *Subscription
	account *readahead.PayloadAccount // nil without a payload store
}

func newPayloadLoader(s *Subscription) *payloadLoader {
	l := &payloadLoader{sub: s}
	if s.Payloads != nil {
		l.account = s.PayloadPool.Open()
	}
	return l
}

// load reports whether the message contains its payload afterwards. Otherwise the event is either ignored,
// or d.payloadErr is set.
func (l *payloadLoader) load(d *delivery) bool {
	msg := d.msg
	if !claimcheck.IsReference(msg) {
		return true
	}
	if env, err := event.FromMessage(msg); err == nil && l.sub.Decoder == nil && l.sub.ignores(msg, env) {
		return false
	}
	if size := claimcheck.Size(msg); l.account != nil && size > 0 {
		if d.payloadErr = l.account.Acquire(msg.Context(), size); d.payloadErr != nil {
			return false
		}
		d.payloadBytes = size
	}
	d.payloadErr = l.sub.Payloads.Load(msg.Context(), msg)
	return d.payloadErr == nil
}

func (l *payloadLoader) release(d *delivery) {
	if d.payloadBytes > 0 {
		l.account.Release(d.payloadBytes)
	}
}

// The delay between downloads grows with each delivery, because a broker may limit their number.
const (
	payloadDelayStep = time.Second
	payloadDelayMax  = 30 * time.Second
)

// awaitPayload redelivers an event whose download may succeed later. The event is not parked, because it
// could then wait in the inbox until its object has expired. The circuit breaker is not involved, because
// small events must continue.
//
// After a permanent error the event passes, so that the inbox can still skip it as a duplicate.
func awaitPayload(s *settler, h *health) filter {
	return func(d *delivery) (result, bool) {
		switch err := d.payloadErr; {
		case err == nil, errors.Is(err, event.ErrPermanent):
			return next()
		case !claimcheck.IsOutage(err): // the delivery was canceled
			return nack(consume.Released, 0, err), true
		}
		delay := min(time.Duration(max(consume.Deliveries(d.ctx), 1))*payloadDelayStep, payloadDelayMax)
		v := consume.Verdict{Action: consume.Retry, Delay: delay, Cause: d.payloadErr}
		h.recordPayloadOutage(d, v)
		return s.redeliver(d, v), true
	}
}

var errReference = event.Contract(errors.New("bus: the message contains a reference instead of its payload"))

// missingPayload returns the permanent error of a message that no handler may receive because its download
// has failed. The dead letter is redriven automatically if another process can download the payload.
func missingPayload(msg *message.Message) error {
	if !claimcheck.IsReference(msg) {
		return nil
	}
	consume.Of(msg).Unreadable = true
	if d := deliveryOf(msg); d != nil && d.payloadErr != nil {
		return d.payloadErr
	}
	return errReference // middleware has substituted the message
}
