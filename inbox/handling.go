package inbox

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/jackc/pgx/v5"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/events/metadata"
	store "github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/transport"
)

// handling is the state of one event while the inbox handles it.
type handling struct {
	in    *Inbox
	msg   *message.Message
	ctx   context.Context
	env   *event.Envelope
	event store.Event
	// brokerKey is the key by which the broker orders messages. A decoder may give the event
	// another key.
	brokerKey   string
	fingerprint store.Fingerprint
	tx          *sql.Tx
	alone       *dbpool.Tx // of tx, if it has the context of this event and no other events
	idle        int64      // seconds; see limitIdle
	outcome     store.Claim
	replayed    consume.Parked // set if this is a parked event
	unconfirmed bool           // the claim still needs [store.Claims.Confirm]
	backfilled  bool           // an earlier transaction has found it stale; see dropBackfilled
	unordered   bool           // the transport keeps no order
	inRouter    bool           // the caller is a plain router; see refuseUnpublished
}

// eventsOf returns the events of msgs for [Inbox.handle]. If the group or the topic of lane is empty,
// each event takes it from its delivery.
func (in *Inbox) eventsOf(lane store.Lane, msgs ...*message.Message) []*handling {
	events := make([]*handling, len(msgs))
	for i, msg := range msgs {
		events[i] = &handling{in: in, msg: msg, ctx: msg.Context(), event: store.Event{Lane: lane}}
	}
	return events
}

// identify finds the event's id, topic and group.
func (h *handling) identify() (err error) {
	msg := h.msg
	if Tx(h.ctx) != nil {
		return fmt.Errorf("inbox: handle %.80q: %w: add the inbox middleware only once, either to the router or to the handler", msg.UUID, ErrNested)
	}
	if h.env, err = event.Of(msg); err != nil {
		return err
	}
	if err := checkSource(h.env.Source); err != nil {
		return fmt.Errorf("inbox: handle %.80q: %w", h.env.ID, err)
	}
	if s := consume.From(h.ctx); s != nil && s.Parked.Sequence != 0 && s.Parked.ID == s.InboxID(h.env.ID) && s.Parked.Source == h.env.Source {
		s.Adopt(msg) // a middleware may have passed on a copy with another UUID
	}
	if s := consume.Find(msg); s != nil {
		h.replayed, h.unordered = s.Parked, s.Unordered
	}
	e := &h.event
	e.Source, e.ID, e.Key = h.env.Source, consume.Find(msg).InboxID(h.env.ID), transport.EventKey(msg)
	h.fingerprint = fingerprintOf(h.ctx, msg, e.Key)
	e.Checksum = h.fingerprint.Checksum
	if s := consume.Find(msg); (s == nil || !s.Unversioned) && e.Key != metadata.SharedKey {
		e.Version = store.Version{Number: h.env.Version, Known: h.env.HasVersion}
	}
	if d, ok := transport.FromContext(h.ctx); ok {
		h.brokerKey = metadata.KeyText(d.Key)
		if err := h.checkRandomID(d); err != nil {
			return err
		}
	}
	topic, group := consume.Origin(h.ctx)
	e.Topic, e.Group = cmp.Or(e.Topic, topic), cmp.Or(e.Group, group)
	if e.Group == "" {
		return fmt.Errorf("inbox: handle %.80q: group: %w", h.env.ID, errOrigin)
	}
	h.in.served.Add(e.Group, "")
	return nil
}

const giveID = "set an id in the producer, or read one from the message with bus.WithDecoder"

var errIDChanged = errors.New("inbox: the message has no id and the broker has delivered it before, so it may have been handled: " +
	"redrive it only if the earlier delivery had no effect; " + giveID)

// checkRandomID refuses a possible copy of a message without an id. A digest of the content would not
// do as an id, because two different messages may be equal. A redrive has a delivery of its own, and
// so passes.
func (h *handling) checkRandomID(d *transport.Delivery) error {
	if !d.RandomID || !strings.Contains(h.env.ID, h.msg.UUID) { // the body or a decoder may have an id
		return nil
	}
	if d.IDChanged {
		return event.Contract(errIDChanged)
	}
	if !h.in.sawNoID.Swap(true) {
		h.in.log.Get().WarnContext(h.ctx, "message has no id, so a redelivery will be a dead letter", "topic", d.Topic, "group", d.Group, "remedy", giveID)
	}
	return nil
}

// claim records that the event is handled. If the event's key is held, claim parks the event
// instead.
func (h *handling) claim() (store.Claim, error) {
	claim, err := h.claimOrPark()
	if err == nil && (claim == store.Duplicate || claim == store.Waiting) {
		err = h.refuseTakenID()
	}
	if err == nil && claim == store.Duplicate && !h.inRouter {
		err = h.in.refuseUnpublished(h.ctx, h.tx, h.event)
	}
	return claim, err
}

func (h *handling) claimOrPark() (store.Claim, error) {
	if h.replayed.Sequence != 0 {
		return h.in.store.Claims.ClaimParked(h.ctx, h.tx, h.event, h.replayed, h.idle)
	}
	if h.brokerKey != "" && h.brokerKey != h.event.Key {
		if held, err := h.waitForUnread(); err != nil || held {
			return store.Held, err
		}
	}
	claim, err := h.claimNew()
	h.unconfirmed = h.in.store.Claims.MustConfirm() && (claim == store.Claimed || claim == store.Stale)
	if err == nil && claim == store.Held {
		err = h.park()
	}
	return claim, err
}

// park adds the event to the locked lane of its key. Without order, it is due at once.
func (h *handling) park() error {
	p := h.parked(store.Park)
	if err := h.in.store.Parked.Append(h.ctx, h.tx, p); err != nil || !h.unordered {
		return err
	}
	return h.in.store.Lanes.Wake(h.ctx, h.tx, p.In())
}

var errUnpublished = errors.New("a Watermill router has handled the event, and may not have published the messages that its handler returned: " +
	"stop the bus and run that router again, or see docs/reference/watermill.md#unpublished-router-messages")

// refuseUnpublished keeps a bus from acknowledging a handled event whose returned messages are still
// stored. Only the router knows their topic, and it would not get the event again.
func (in *Inbox) refuseUnpublished(ctx context.Context, tx *sql.Tx, e store.Event) error {
	stored, err := in.store.Routers.HasReturned(ctx, tx, e)
	if err != nil || !stored {
		return err
	}
	return consume.Uncounted(errUnpublished)
}

// claimNew runs once for nearly every event, so it uses the timer that a single event's transaction
// has anyway.
func (h *handling) claimNew() (claim store.Claim, err error) {
	if h.alone == nil {
		return h.in.store.Claims.Claim(h.ctx, h.tx, h.event, h.idle)
	}
	err = h.alone.Do(func(ctx context.Context) error {
		claim, err = h.in.store.Claims.Claim(ctx, h.tx, h.event, h.idle)
		return err
	})
	return claim, err
}

// plain reports whether the claim begins with [store.Claims.Claim].
func (h *handling) plain() bool {
	return h.replayed.Sequence == 0 && (h.brokerKey == "" || h.brokerKey == h.event.Key)
}

// plainParked reports whether this is a parked event that needs no special claim: it is not applied, and
// no decoder has given it another id.
func (h *handling) plainParked() bool {
	p := &h.replayed
	return p.Sequence != 0 && !p.Applying && p.Source == h.event.Source && p.ID == h.event.ID
}

// waitForUnread parks an event if the broker's key is held and a decoder has given the event
// another key. A message that the decoder could not read holds the broker's key.
func (h *handling) waitForUnread() (held bool, err error) {
	lane := h.event.Lane
	lane.Key = h.brokerKey
	if held, err = h.in.store.Lanes.LockHeld(h.ctx, h.tx, lane); err != nil || !held {
		return false, err
	}
	if r, err := h.in.store.Parked.Find(h.ctx, h.tx, h.event); err != nil || !store.Park.AllowedIn(r.State) {
		return false, err // Claim finds the duplicate
	}
	if err := h.in.store.CheckServer(h.ctx, h.tx, h.event.Server); err != nil {
		return false, err
	}
	h.event.Key = h.brokerKey
	return true, h.park()
}

// explain adds the likely cause to the error of a handler that has used an ended transaction, or did
// not get a connection or SQLite's write lock in time. The handler's own transaction may have these.
// Neither the driver nor the pool can tell. In a pool of several connections other causes are more likely.
func (in *Inbox) explain(ctx context.Context, err error) error {
	alone := in.queue != nil || in.store.Pool.Connections().Size() == 1 // queue is set on SQLite
	if alone && errors.Is(err, context.DeadlineExceeded) || strings.Contains(err.Error(), "database is locked") {
		return fmt.Errorf("%w (did the handler use the database without inbox.Tx(ctx)? Such a statement waits for the handler's own transaction: use inbox.Tx(ctx))", err)
	}
	if errors.Is(err, sql.ErrTxDone) && ctx.Err() == nil {
		return fmt.Errorf("%w (did the handler call Commit or Rollback on inbox.Tx? Remove that call: only the inbox may end this transaction)", err)
	}
	if aborted(err) {
		return fmt.Errorf("%w (did the handler ignore the error of an earlier statement? Return that error)", err)
	}
	return err
}

// aborted reports whether PostgreSQL has refused a statement or a commit because an earlier statement
// of the transaction has failed.
func aborted(err error) bool {
	var server interface{ SQLState() string }
	return errors.Is(err, pgx.ErrTxCommitRollback) || errors.As(err, &server) && server.SQLState() == "25P02"
}

// wrap adds the operation to err. If the context has ended, it also adds the cause, because drivers
// report only an interruption.
func (h *handling) wrap(operation string, err error) error {
	if cause := context.Cause(h.ctx); cause != nil && !errors.Is(err, cause) {
		return fmt.Errorf("inbox: %s %.80q: %w: %w", operation, h.env.ID, err, cause)
	}
	return fmt.Errorf("inbox: %s %.80q: %w", operation, h.env.ID, err)
}

func (h *handling) count() {
	if h.replayed.Sequence != 0 {
		p := &consume.Of(h.msg).Parked
		p.Settled, p.Handled = true, h.outcome == store.Claimed
	}
	switch h.outcome {
	case store.Claimed:
		h.in.handled.Add(1)
	case store.Duplicate:
		h.in.duplicates.Add(1)
		consume.Note(h.msg, consume.Duplicate)
	case store.Stale:
		h.in.stale.Add(1)
		consume.Note(h.msg, consume.Stale)
	case store.Held, store.Waiting:
		h.in.held.Add(1)
		consume.Note(h.msg, consume.Held)
		if h.unordered {
			h.in.replays.Wake()
		}
	}
}
