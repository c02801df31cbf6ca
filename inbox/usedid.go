package inbox

import (
	"context"
	"database/sql"
	"errors"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/events/metadata"
	store "github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/transport"
)

// Some producers give one ID to several events, such as the rows of a Debezium snapshot. An event whose
// key and checksum both differ from those stored with its ID is not a duplicate. It becomes a dead letter
// under a [consume.DerivedID], and a redrive handles it under that ID.
//
// Events with different keys run concurrently, so another event may take the ID between two transactions
// of a delivery. Each step that could drop the event therefore checks: the claim, Delay and Put.

var (
	errIDTaken = event.Disclose(errors.New("an event with another key and other content has the same ID: " +
		"redrive this one if it is a separate event, or discard it if it is a copy; give each event its own ID in the producer or the decoder"))
	errIDInBatch = event.Disclose(errors.New("this event will be retried, because an earlier event in its batch has the same ID but another key; " +
		"give each event its own ID in the producer or the decoder"))
)

// fingerprintOf returns the fingerprint of msg, whose delivery has the context ctx.
func fingerprintOf(ctx context.Context, msg *message.Message, key string) store.Fingerprint {
	f := store.Fingerprint{Key: key, Checksum: store.Checksum(msg)}
	f.Aliases[0] = metadata.KeyText(transport.Key(msg))
	if d, ok := transport.FromContext(ctx); ok {
		f.Aliases[1] = metadata.KeyText(d.Key)
	}
	return f
}

// canDeadLetter is false in a plain router without middleware.DeadLetter, where an error would be
// redelivered forever.
func (h *handling) canDeadLetter() bool {
	s := consume.Find(h.msg)
	return s != nil && s.GivesUp
}

// refuseTakenID returns a contract error if the claim has found the record of another event. It returns nil
// for a copy of an event that is stored under its derived ID.
func (h *handling) refuseTakenID() error {
	parked := h.in.store.Parked
	switch match, err := parked.Match(h.ctx, h.tx, h.event, h.fingerprint); {
	case err == nil && match == store.NoRecord && h.replayed.Sequence == 0: // the record is gone, so claim again
		return store.ErrParked
	case err != nil || match != store.OtherEvent:
		return err
	case !h.canDeadLetter():
		h.warnDropped()
		return nil
	}
	derived := h.event
	derived.ID = consume.DerivedID(h.env.ID, h.fingerprint.Key, h.fingerprint.Checksum)
	if h.replayed.Sequence == 0 { // otherwise the dead letter must take the place of the parked event
		if r, err := parked.Find(h.ctx, h.tx, derived); err != nil || r.State != store.StateNew {
			return err
		}
	}
	consume.Find(h.msg).DerivedID = derived.ID
	return event.Contract(errIDTaken)
}

// deferSharedID returns an error if h is another event than first, which has the same ID in the same batch.
// h is delivered again instead of being dead-lettered, because the claim of first may be rolled back.
func (h *handling) deferSharedID(first *handling) error {
	switch {
	case !h.fingerprint.DiffersFrom(first.fingerprint.Key, first.fingerprint.Checksum):
		return nil
	case !h.canDeadLetter():
		h.warnDropped()
		return nil
	}
	return consume.Uncounted(errIDInBatch)
}

func (h *handling) warnDropped() {
	h.in.log.Get().WarnContext(h.ctx, "event dropped, because an event with another key has its ID", "topic", h.event.Topic, "group", h.event.Group,
		"event_id", h.event.ID, "key", h.fingerprint.Key, "remedy", "add middleware.DeadLetter to keep such events")
}

// refuseDelay returns an error if the event could not be parked because another event has its ID. Its next
// claim dead-letters it.
func (h *handling) refuseDelay(tx *sql.Tx) error {
	if !h.canDeadLetter() {
		return nil
	}
	if match, err := h.in.store.Parked.Match(h.ctx, tx, h.event, h.fingerprint); err != nil || match != store.OtherEvent {
		return err
	}
	return errIDTaken
}

// refuseLetter returns errIDTaken if the dead letter p of a delivery would replace another event, or be
// dropped as its duplicate. r is the record of its ID.
func (in *Inbox) refuseLetter(ctx context.Context, tx *sql.Tx, p *store.Parked, r store.Record) error {
	s := consume.From(ctx)
	if r.State == store.StateNew || s == nil || s.Outcome != consume.Dead {
		return nil
	}
	matchOf := in.store.Parked.Match
	if r.Sequence != 0 && r.Sequence == s.Parked.Sequence { // the parked event is the delivered one
		matchOf = in.store.IDs.Match
	}
	if match, err := matchOf(ctx, tx, p.Event(), fingerprintOf(ctx, p.Message, p.Key)); err != nil || match != store.OtherEvent {
		return err
	}
	return errIDTaken
}
