package consume

import (
	"context"
	"sync"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/eventid"
)

// Claims knows the events that a transaction handles.
type Claims interface {
	// Of returns false if the transaction does not handle env.
	Of(env *event.Envelope) (Claim, bool)
}

// Claim says as what a transaction handles an event.
type Claim struct {
	// Topic, Group and ID are those under which the inbox stores the event. ID may be a [DerivedID].
	Topic, Group, ID string
	// Generation changes if an operator repeats the event. Its follow-up events must then be repeated
	// too: if only the changed ones arrived, a consumer could end with an older state.
	// It also changes for another event with the same id; see [eventid.Reuse].
	Generation string
}

// followUps counts the events that were recorded in a transaction. The counts end with the transaction,
// so the next attempt gives the same ids. Nothing is computed until a handler records an event.
type followUps struct {
	mu     sync.Mutex
	series map[recorder]*eventid.Series
}

// recorder is a handled event, and the source of the outbox that gets its follow-up events.
type recorder struct {
	cause  *event.Envelope
	source string
}

// Namer returns what names the follow-up events of the event that ctx belongs to. It returns nil if
// ctx does not belong to one event of this transaction, like the context of a batch.
func (t *Transaction) Namer(ctx context.Context, source string) eventid.Namer {
	cause, ok := event.FromContext(ctx)
	if !ok || t.Claims == nil {
		return nil
	}
	claim, ok := t.Claims.Of(cause)
	if !ok {
		return nil
	}
	return func(digest []byte) string {
		f, by := &t.followUps, recorder{cause, source}
		f.mu.Lock()
		defer f.mu.Unlock()
		if f.series == nil {
			f.series = make(map[recorder]*eventid.Series)
		}
		if f.series[by] == nil {
			handled := eventid.Cause(claim.Topic, cause.Source, claim.ID, cause.Type, cause.PartitionKey, cause.Data)
			f.series[by] = &eventid.Series{Seed: eventid.Seed(source, claim.Group, handled+" "+claim.Generation)}
		}
		return eventid.WithTimeOf(cause.ID, f.series[by].Next(digest)).String()
	}
}
