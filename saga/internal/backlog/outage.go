package backlog

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/transport"
)

// During an outage of the broker, answers wait in the outboxes of other services, which a saga cannot
// read. Each relay notices the broker's return by itself, so a deadline could come before them.
const (
	// catchUp is how long deadlines wait after the last sign of an outage. The broker may return up
	// to 10 s after that sign, another relay may probe 10 s later, and it may wait 10 s for a lease.
	catchUp = 30 * time.Second
	// quiet extends that wait after each event that was recorded before the outage ended, because
	// a relay may need long for its backlog.
	quiet = 10 * time.Second

	probeEvery    = 5 * time.Second
	probePatience = 10 * time.Second
)

// outage is the latest outage of the broker. It is safe for concurrent use.
type outage struct {
	mu       sync.Mutex
	lastSeen time.Time
	until    time.Time // when other relays can have caught up
}

// seen notes that the broker was unavailable at a time.
func (o *outage) seen(at time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if at.After(o.lastSeen) {
		o.lastSeen = at
		o.extend(at.Add(catchUp))
	}
}

// answered notes the result of a question about the backlog. An unknown error counts as an outage.
func (o *outage) answered(err error) {
	endedHere := errors.Is(err, transport.ErrClosed) || errors.Is(err, context.Canceled)
	if err != nil && !endedHere && !ruledOut(err) && dialect.TroubleOf(err) != dialect.NoTables {
		o.seen(time.Now())
	}
}

// isOutage reports whether err is known to be that of an outage.
func isOutage(err error) bool {
	trouble := dialect.TroubleOf(err)
	return errors.Is(err, transport.ErrUnavailable) || errors.Is(err, context.DeadlineExceeded) || trouble != dialect.NoTrouble && !trouble.HidesTable()
}

// delivered notes an event that has come from the broker.
func (o *outage) delivered(recorded time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if now := time.Now(); now.Before(o.until) && recorded.Before(o.lastSeen) {
		o.extend(now.Add(quiet))
	}
}

// extend needs the lock.
func (o *outage) extend(until time.Time) {
	if until.After(o.until) {
		o.until = until
	}
}

func (o *outage) caughtUpAt() time.Time {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.until
}

// Watch probes the brokers until ctx ends. Otherwise a saga with nothing to publish would miss an
// outage that ends shortly before a deadline.
func (r *Reader) Watch(ctx context.Context) {
	if !r.cfg.Transport.Capabilities().Durable {
		return // no other process publishes to it
	}
	for ctx.Err() == nil {
		r.askRelays()
		for _, name := range r.cfg.Topics {
			r.outage.answered(r.probe(ctx, name))
		}
		clock.Sleep(ctx, probeEvery)
	}
}

// probe sends the cheapest request that the topic's transport has.
func (r *Reader) probe(ctx context.Context, topic string) (err error) {
	ctx, cancel := context.WithTimeout(ctx, probePatience)
	defer cancel()
	switch from := broker.Of(r.cfg.Transport).For(topic); {
	case from.Can(broker.Ping):
		if err = from.Ping(ctx); !isOutage(err) {
			return nil // Ping also reports lasting problems of other subscriptions
		}
	case from.Can(broker.Lag):
		_, err = from.Lag(ctx, topic, r.cfg.Group)
	}
	return err
}

// askRelays notes what the relays of this process have seen. A broker may answer and accept no event.
func (r *Reader) askRelays() {
	for _, box := range r.cfg.Outboxes {
		r.outage.seen(box.Stats().LastUnavailable)
	}
}

// readOutage adds the events that other relays may still have.
func (r *Reader) readOutage(v *View) {
	r.askRelays()
	if v.Began.Before(r.outage.caughtUpAt()) {
		v.blockAllf("the broker was unavailable, and other services may still publish earlier events")
	}
}
