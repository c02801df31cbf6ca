package inbox

import (
	"cmp"
	"context"
	"crypto/sha256"
	"database/sql"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/nilcheck"
	"github.com/seambus/seambus/internal/safetext/errtext"
	store "github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/transport"
)

// Put stores a dead letter until an operator redrives or discards it. The message's payload and
// metadata are stored unchanged, and Put returns after the commit. Inside an inbox transaction it
// returns [ErrNested], because a rollback would lose the dead letter.
//
// Put replaces an existing dead letter for the same event (group, source and ID). If another
// process is handling the event, Put waits for the result. It stores nothing if the event has been
// handled or discarded in the meantime or, when called with the failed message's context, if it has
// been redriven or parked.
//
// A dead letter without an ID is assigned the message's UUID, or a new ID if that is empty too. A
// suffix is added to the ID if the dead letter has no source and the ID is in use for a message
// whose headers specify another source, or if the dead letter comes from a delivery and the ID
// belongs to an event with a different key and content.
func (in *Inbox) Put(ctx context.Context, letter *event.DeadLetter) error {
	return in.put(ctx, letter, putOptions{inRouter: consume.InPlainRouter(ctx)})
}

// putOptions says how a dead letter is stored.
type putOptions struct {
	holds        bool     // it blocks its key
	inRouter     bool     // the caller is a plain router
	unreadableBy string   // the process that could not read the event, or empty; see [store.Marks]
	hook         *hookRun // nil if no dead-letter hook applies
}

func (in *Inbox) put(ctx context.Context, letter *event.DeadLetter, o putOptions) error {
	if in == nil {
		return fmt.Errorf("inbox: park: %w", nilcheck.ErrInbox)
	}
	if letter == nil {
		return errors.New("inbox: park: the dead letter is nil")
	}
	if err := outside(ctx, "park", letter.ID); err != nil {
		return err
	}
	if letter.Message == nil {
		return fmt.Errorf("inbox: park %.80q: the dead letter has no message", letter.ID)
	}
	p := toPark(tidy(in.withIDs(ctx, letter, o.holds)), string(store.GiveUp.To()), o.holds)
	if s := consume.From(ctx); s != nil && s.Outcome == consume.Dead && in.store.Shared() {
		p.Time = time.Time{} // the subscription has just given up, and the retention counts by the database's clock
	}
	in.served.Add(p.Group, "")
	if env, ok := event.FromContext(ctx); ok && env.Source == letter.Source && (letter.ID == env.ID || strings.HasPrefix(letter.ID, env.ID+"#")) {
		p.Type = cmp.Or(column(env.Type, nameBytes), p.Type) // the type may come from a decoder and not from the message
	}
	stored, err := in.putDead(ctx, p, o)
	if errors.Is(err, errIDTaken) {
		p.ID = consume.DerivedID(consume.OriginalID(p.ID), p.Key, store.Checksum(p.Message))
		letter.ID = p.ID // for the log of the delivery
		stored, err = in.putDead(ctx, p, o)
	}
	if plain := errtext.ASCII(p.Reason); err != nil && plain != p.Reason && dialect.TroubleOf(err) == dialect.NoTrouble {
		p.Reason = plain // the connection or the column may lack a character
		stored, err = in.putDead(ctx, p, o)
	}
	if err != nil {
		return fmt.Errorf("inbox: park %.80q: %w", letter.ID, err)
	}
	if s := consume.From(ctx); s != nil && !stored {
		s.Outcome = consume.Duplicate
	}
	return nil
}

// putDead stores a dead letter, if the state of its event allows it.
func (in *Inbox) putDead(ctx context.Context, letter *store.Parked, o putOptions) (stored bool, err error) {
	if o.hook != nil {
		return in.putDeadWithHook(ctx, letter, o)
	}
	return in.putDeadAlone(ctx, letter, o)
}

// putDeadAlone stores a dead letter in a transaction in which no hook runs.
func (in *Inbox) putDeadAlone(ctx context.Context, letter *store.Parked, o putOptions) (stored bool, err error) {
	err = in.transactFenced(ctx, letter, func(tx *sql.Tx) (err error) {
		stored, err = in.writeDead(ctx, tx, letter, o)
		return err
	})
	return stored, err
}

func (in *Inbox) writeDead(ctx context.Context, tx *sql.Tx, letter *store.Parked, o putOptions) (stored bool, err error) {
	p := *letter
	err = in.store.Parked.ChangeToLetter(ctx, tx, &p, func(r store.Record) (err error) {
		if err := in.refuseLetter(ctx, tx, &p, r); err != nil {
			return err
		}
		if stored, err = in.giveUp(ctx, tx, &p, r, o.hook); err != nil || !stored || o.unreadableBy == "" {
			return err
		}
		return in.store.Marks.Set(ctx, tx, p.Event(), o.unreadableBy)
	})
	if err != nil || stored || o.inRouter || consume.From(ctx) == nil {
		return stored, err
	}
	return false, in.refuseUnpublished(ctx, tx, letter.Event()) // the subscription would acknowledge it as a duplicate
}

// giveUp writes the letter of a locked event that has the record r.
func (in *Inbox) giveUp(ctx context.Context, tx *sql.Tx, p *store.Parked, r store.Record, hook *hookRun) (stored bool, err error) {
	if stored, err = in.mayGiveUp(ctx, tx, r); err != nil {
		return false, err
	}
	if !stored && store.Replay.AllowedIn(r.State) {
		return false, in.keepPlace(ctx, tx, p, r)
	}
	if !stored {
		return false, nil
	}
	var history []event.Failure
	var attempts int
	if r.Sequence != 0 {
		if history, attempts, err = in.store.Parked.Died(ctx, tx, p.Event()); err != nil {
			return false, err
		}
	}
	remember(p, history, attempts)
	hook.annotate(p, history)
	row := *p
	row.Sequence = r.Sequence
	if err := in.store.Parked.Put(ctx, tx, &row); err != nil {
		return false, err
	}
	return true, in.keepPlace(ctx, tx, p, r)
}

// keepPlace moves a letter to the place of the event whose replay has failed. They are different rows
// if a decoder has given the event another id or source, or could not read it. Otherwise later events
// of the key would be before the letter.
func (in *Inbox) keepPlace(ctx context.Context, tx *sql.Tx, letter *store.Parked, r store.Record) error {
	s := consume.From(ctx)
	if s == nil || s.Outcome != consume.Dead || s.Parked.Sequence == 0 || r.Sequence != 0 && r.Sequence <= s.Parked.Sequence {
		return nil
	}
	return in.store.Parked.Replace(ctx, tx, s.Parked.Sequence, s.Parked.Revision, letter.Event())
}

// mayGiveUp reports whether the delivery that ctx belongs to may make a dead letter of an event.
func (in *Inbox) mayGiveUp(ctx context.Context, tx *sql.Tx, r store.Record) (bool, error) {
	s := consume.From(ctx)
	if _, delivered := transport.FromContext(ctx); !delivered && s == nil { // the program means the event as it is now
		return store.GiveUp.AllowedIn(r.State) || store.GiveUpParked.AllowedIn(r.State), nil
	}
	if s == nil || s.Parked.Sequence == 0 {
		return store.GiveUp.AllowedIn(r.State), nil
	}
	if same, err := in.store.Parked.Unchanged(ctx, tx, s.Parked.Sequence, s.Parked.Revision); err != nil || !same {
		return false, err // another replay was faster
	}
	if r.Sequence != s.Parked.Sequence { // a decoder has given the event another id
		return store.GiveUp.AllowedIn(r.State), nil
	}
	return store.GiveUpParked.AllowedIn(r.State), nil
}

// remember adds the earlier failures and attempts to the letter. The event may have been redriven
// and failed again.
func remember(p *store.Parked, history []event.Failure, attempts int) {
	all := attempts + p.Attempts
	for _, f := range p.History {
		if slices.ContainsFunc(history, func(old event.Failure) bool { return old.Time.Equal(f.Time) && old.Attempt == f.Attempt }) {
			all = max(attempts, p.Attempts) // the letter's count already includes the earlier attempts
		} else {
			history = consume.AppendFailure(history, f)
		}
	}
	if len(p.History) > 0 {
		p.Attempts = all
	}
	p.History = history
}

// Hold returns a dead-letter store that preserves ordering by blocking the key of each dead letter,
// which [Inbox.Put] does not do. All inboxes of the group on this database park later events with
// that key and acknowledge them. Once an operator has redriven or discarded the dead letter, the
// parked events are handled in order, followed by new ones. A dead letter without a key blocks
// nothing. In a standalone router, call [Inbox.Replay] for the group under which the handler's IDs
// are stored.
func (in *Inbox) Hold() event.DeadLetters { return holding{in} }

type holding struct{ in *Inbox }

// Put stores the letter as Inbox.Put does, and holds its key in the same transaction.
func (h holding) Put(ctx context.Context, letter *event.DeadLetter) error {
	return h.in.put(ctx, letter, putOptions{holds: letter != nil && letter.Key != "", inRouter: consume.InPlainRouter(ctx)})
}

// Delay parks the event in msg for d, and later events with the same key behind it. Use it if the
// transport can't delay a message that long. The delay does not count toward the retry limit.
//
// Delay returns true once the event is parked, or if it was handled or parked in the meantime. It
// returns false for an event delivered by [Inbox.Replay], which is already parked, so you can nack
// it with any delay. Outside a router, it fails for an event whose returned messages may be
// unpublished (see [Inbox.Middleware]).
func (in *Inbox) Delay(msg *message.Message, d time.Duration) (parked bool, err error) {
	if in == nil {
		return false, fmt.Errorf("inbox: delay: %w", nilcheck.ErrInbox)
	}
	if msg == nil {
		return false, errors.New("inbox: delay: message is nil")
	}
	return in.delayMessage(msg, d, consume.InPlainRouter(msg.Context()))
}

func (in *Inbox) delayMessage(msg *message.Message, d time.Duration, inRouter bool) (parked bool, err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(msg.Context()), consume.PutTimeout(msg))
	defer cancel()
	h := &handling{in: in, msg: msg, ctx: ctx, inRouter: inRouter}
	if err := h.identify(); err != nil || h.replayed.Sequence != 0 {
		return false, err
	}
	w := &consume.Waiting{Due: time.Now().Add(d).UTC()}
	if s := consume.Find(msg); s != nil && s.Waiting != nil {
		w = s.Waiting
	}
	if err := h.delay(w, d); err != nil {
		return false, fmt.Errorf("inbox: delay %.80q: %w", h.env.ID, err)
	}
	in.replays.Wake()
	return true, nil
}

func (h *handling) delay(w *consume.Waiting, d time.Duration) error {
	in, ctx, p := h.in, h.ctx, h.parked(store.Delay)
	if err := in.transactFenced(ctx, p, func(tx *sql.Tx) error {
		if err := in.store.Delays.Delay(ctx, tx, p, w, d); err != nil {
			return err
		}
		if err := h.refuseDelay(tx); err != nil || h.inRouter {
			return err
		}
		return in.refuseUnpublished(ctx, tx, p.Event())
	}); err != nil {
		return err
	}
	if handled, err := in.store.Delays.Overtook(ctx, p.Event()); err != nil || !handled {
		return err
	}
	return in.transact(ctx, func(tx *sql.Tx) error {
		if match, err := in.store.IDs.Match(ctx, tx, h.event, h.fingerprint); err != nil || match == store.OtherEvent {
			return err // the replay dead-letters it
		}
		return in.store.Delays.DropCopy(ctx, tx, p)
	})
}

// limited adds a timeout of 10 seconds to a context that cannot end. Otherwise a database that does not
// answer would block the worker, also during a shutdown.
func limited(ctx context.Context) (context.Context, context.CancelFunc) {
	if ctx.Done() != nil {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, 10*time.Second)
}

// parked returns the event as a parked event that is not a dead letter.
func (h *handling) parked(c store.Change) *store.Parked {
	e := h.event
	p := toPark(&event.DeadLetter{Message: consume.AsDelivered(h.msg), Topic: e.Topic, Group: e.Group, ID: e.ID, Source: e.Source, Key: e.Key}, string(c.To()), false)
	p.Type = h.env.Type // the type may come from a decoder and not from the message
	return p
}

// toPark converts a letter to a row of the table. It adds an id if that is missing.
func toPark(letter *event.DeadLetter, state string, holds bool) *store.Parked {
	p := &store.Parked{DeadLetter: *letter, State: state, Holds: holds}
	msg := letter.Message
	p.Message = &message.Message{UUID: column(msg.UUID, longBytes), Metadata: msg.Metadata, Payload: msg.Payload}
	p.Type = column(typeOf(msg), nameBytes)
	p.ID = column(cmp.Or(letter.ID, msg.UUID, event.NewID()), nameBytes)
	p.Lane = store.LaneOf(letter.Key, letter.Source, p.ID)
	return p
}

// typeOf returns the event's wire name. CloudEvents in structured mode have it in the payload.
func typeOf(msg *message.Message) string {
	if name := msg.Metadata[header.Type]; name != "" {
		return name
	}
	if env, err := event.FromMessage(msg); err == nil {
		return env.Type
	}
	return ""
}

// Sizes of the text columns, in bytes.
const (
	nameBytes = 255
	longBytes = 1024
)

// tidy returns a copy of letter whose names fit the columns of every database. Producers may send
// any name. A letter that cannot be written would be delivered again forever. The message itself
// does not change.
func tidy(letter *event.DeadLetter) *event.DeadLetter {
	l := *letter
	l.Group, l.Topic, l.Key = column(l.Group, nameBytes), column(l.Topic, nameBytes), column(l.Key, nameBytes)
	l.ID, l.Handler, l.Source = column(l.ID, nameBytes), column(l.Handler, nameBytes), column(l.Source, longBytes)
	l.Class, l.Reason = column(l.Class, 64), column(l.Reason, 4*longBytes)
	return &l
}

// checkSource returns an error if the source is too long for the table. The source identifies
// events, so it must not be shortened.
func checkSource(source string) error {
	if len(source) <= longBytes {
		return nil
	}
	return event.Contract(fmt.Errorf("%s has %d bytes, want at most %d", header.Source, len(source), longBytes))
}

// column returns s if a column can store it. Otherwise it returns the readable part of s and a
// digest, which keeps different texts different.
func column(s string, most int) string {
	if len(s) <= most && utf8.ValidString(s) && !strings.ContainsRune(s, 0) {
		return s
	}
	sum := sha256.Sum256([]byte(s))
	digest := "#" + hex.EncodeToString(sum[:8])
	readable := strings.ReplaceAll(strings.ToValidUTF8(s[:min(len(s), most)], "?"), "\x00", "?")
	if room := most - len(digest); len(readable) > room {
		readable = strings.ToValidUTF8(readable[:room], "")
	}
	return readable + digest
}
