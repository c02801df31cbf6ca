package inbox_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
)

// An order waits for its pause between two letters. If it is interrupted, repeating it handles the
// remaining letters. Each letter is redriven once and has one entry in the audit.
func TestInterruptedRedriveKeepsItsRateAndContinues(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBundle(t, 1)
		const letters, first = 10, 4
		for n := range letters {
			put(t, b.in, letter(fmt.Sprint("e", n), nil))
		}
		o := inbox.Order{By: "ada", Why: "stock is back", Pause: time.Second}
		ctx, cancel := context.WithTimeout(t.Context(), first*time.Second-time.Millisecond)
		defer cancel()
		out, err := b.in.Redrive(ctx, o)
		if !errors.Is(err, context.DeadlineExceeded) || out.Done != first {
			t.Fatalf("%+v, %v; want %d done until the deadline", out, err, first)
		}
		began := time.Now()
		out, err = b.in.Redrive(t.Context(), o)
		if took := time.Since(began); err != nil || out.Done != letters-first || took != (letters-first)*time.Second {
			t.Errorf("%+v, %v after %v; want the other %d, one a second", out, err, took, letters-first)
		}
		notes, err := b.in.Audits(t.Context(), 0, 0)
		if err != nil || len(notes) != letters {
			t.Fatalf("%d notes, %v, want %d", len(notes), err, letters)
		}
		for n, a := range notes {
			if a.ID != fmt.Sprint("e", n) || a.By != "ada" || a.Action != "redrive" {
				t.Errorf("note %d: %+v", n, a)
			}
		}
	})
}

// redriveOne redrives the dead letter with this id and returns the reason if it is refused.
func (b *bundle) redriveOne(t *testing.T, id string, refused bool) {
	t.Helper()
	o := fixed
	o.Filter.ID = id
	out, err := b.in.Redrive(t.Context(), o)
	if err != nil || out.Done+len(out.Refused) != 1 || (out.Done == 0) != refused {
		t.Fatalf("%s: %+v, %v; want refused: %t", id, out, err, refused)
	}
}

// These letters do not hold their key. Letters of one key are redriven one after the other, even if
// the order is slow. The first one is handled after the second one became a dead letter, but that
// does not make it a later event.
func TestLettersOfOneKeyDoNotOvertakeEachOther(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		for _, id := range []string{"e1", "e2", "e3", "e4"} {
			put(t, b.in, dead(keyed(id, "k"), time.Now()))
		}
		b.replaying(t, b.effect(t))
		for n, id := range []string{"e1", "e2", "e4"} {
			tick(t) // the event is handled after all of them became dead letters
			b.redriveOne(t, id, false)
			b.await(t, n+1, `SELECT count(*) FROM effects`)
		}
		b.redriveOne(t, "e3", true)
		b.await(t, 0, `SELECT count(*) FROM seambus_held`)
	})
}

// The database decides which event came later. The clock of a process may be ahead or behind.
func TestClockOfAProcessDoesNotChangeTheOrder(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetInbox)
		mustExec(t, db, `CREATE TABLE effects (id VARCHAR(255) NOT NULL)`)
		in, err := inbox.New(db)
		if err != nil {
			t.Fatal(err)
		}
		b := &bundle{db: db, in: in}
		for key, ahead := range map[string]time.Duration{"a": time.Hour, "b": -time.Hour} {
			for _, n := range []string{"1", "3"} { // one before the letter and one after it
				if err := b.handle(deliver(keyed(key+n, key)), b.effect(t)); err != nil {
					t.Fatal(err)
				}
				if n == "1" {
					put(t, in, dead(keyed(key+"2", key), time.Now().Add(ahead)))
					o := fixed
					o.DryRun = true
					if out, err := in.Redrive(t.Context(), o); err != nil || out.Done != 1 {
						t.Errorf("%s2 before %s3: %+v, %v", key, key, out, err)
					}
				}
			}
			b.redriveOne(t, key+"2", true)
			o := fixed
			o.Filter.Key = key
			if _, err := in.Discard(t.Context(), o); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// A discarded letter stays in the table. If the group forgets it and the event is replayed, the
// event is handled like any other. If its key is held, it waits there.
func TestForgottenDiscardedEventIsHandledWhenReplayed(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		put(t, b.in, dead(keyed("e1", "k"), time.Now()))
		o := fixed
		o.All, o.Erase = true, true
		if _, err := b.in.Discard(t.Context(), o); err != nil {
			t.Fatal(err)
		}
		b.hold(t, keyed("e2", "k"))
		if n, err := b.in.Forget(t.Context(), inbox.ForgetRequest{Group: group, Key: "k", By: "ada", Why: "replay"}); err != nil || n != 1 {
			t.Fatalf("%d forgotten, %v", n, err)
		}
		for range 2 { // the second delivery is a duplicate
			if err := b.handle(deliver(keyed("e1", "k")), b.effect(t)); err != nil {
				t.Fatal(err)
			}
		}
		b.replaying(t, b.effect(t))
		b.redriveOne(t, "e2", false)
		b.await(t, 0, `SELECT count(*) FROM seambus_held`)
		if n := b.effects(t); n != 2 {
			t.Errorf("%d effects, want those of both", n)
		}
	})
}

// SQS delivers an event again if the process dies before it deletes the message. If the event is
// already a dead letter, it must not be handled: an operator decides about it, and later events may
// have been handled.
func TestDeadLetterIsNotHandledWhenItIsDeliveredAgain(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		effects := func(env event.Envelope) int {
			return one[int](t, b.db, `SELECT count(*) FROM effects WHERE id = '`+env.ID+`'`)
		}
		b.replaying(t, b.effect(t))
		for _, c := range []struct {
			letter, later event.Envelope
			redriven      int // number of effects after a redrive
		}{
			{keyed("e1", "k"), keyed("e2", "k"), 1},
			{keyed("u1", ""), keyed("u2", ""), 1},
			{versioned("v1", "v", 1), versioned("v2", "v", 2), 0}, // a later version was handled
		} {
			put(t, b.in, dead(c.letter, time.Now()))
			again := deliver(c.letter)
			d, _ := transport.FromContext(again.Context())
			d.Deliveries = 2
			for _, msg := range []*message.Message{deliver(c.later), again} {
				if err := b.handle(msg, b.effect(t)); err != nil {
					t.Fatal(err)
				}
			}
			if effects(c.letter) != 0 || effects(c.later) != 1 {
				t.Errorf("%s was handled, or %s was not", c.letter.ID, c.later.ID)
			}
			o := fixed
			o.Filter.ID, o.OutOfOrder = c.letter.ID, true
			if out, err := b.in.Redrive(t.Context(), o); err != nil || out.Done != 1 || out.Duplicates != 0 {
				t.Fatalf("%+v, %v", out, err)
			}
			b.await(t, 0, `SELECT count(*) FROM seambus_parked WHERE state <> 'stale'`)
			if n := effects(c.letter); n != c.redriven {
				t.Errorf("%s was redriven and had %d effects, want %d", c.letter.ID, n, c.redriven)
			}
		}
	})
}

// Two copies of an event are in progress: one becomes a dead letter, and the other asks for a long
// delay. Only an operator may decide about the letter.
func TestDelayOfACopyLeavesTheDeadLetter(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		put(t, b.in, dead(keyed("e1", "k"), time.Now()))
		if parked, err := b.in.Delay(deliver(keyed("e1", "k")), time.Millisecond); !parked || err != nil {
			t.Fatal(parked, err)
		}
		b.wantStates(t, "e1 dead")
		b.redriveOne(t, "e1", false)
		b.replaying(t, b.effect(t))
		b.await(t, 1, `SELECT count(*) FROM effects`)
	})
}

// A process has lost its lease, and another one has handled the event. The first one's handler asks
// for a long delay. The event must not hold its key for this time.
func TestHandledEventIsNotDelayed(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		if err := b.handle(deliver(keyed("e1", "k")), b.effect(t)); err != nil {
			t.Fatal(err)
		}
		if done, err := b.in.Delay(deliver(keyed("e1", "k")), time.Hour); !done || err != nil {
			t.Fatal(done, err)
		}
		if err := b.handle(deliver(keyed("e2", "k")), b.effect(t)); err != nil {
			t.Fatal(err)
		}
		wantStats(t, b.in, inbox.Stats{Handled: 2})
	})
}

// In old tables an event may be both handled and a dead letter. If the letter is
// then discarded, earlier letters of the key must still count as overtaken.
func TestDiscardedLetterOfAHandledEventCountsAsHandled(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		put(t, b.in, dead(keyed("e1", "k"), time.Now()))
		put(t, b.in, dead(keyed("e2", "k"), time.Now()))
		if err := b.handle(deliver(keyed("copy", "k")), b.effect(t)); err != nil {
			t.Fatal(err)
		}
		mustExec(t, b.db, `UPDATE seambus_inbox SET event_id = 'e2'`)
		o := fixed
		o.Filter.ID = "e2"
		if _, err := b.in.Discard(t.Context(), o); err != nil {
			t.Fatal(err)
		}
		o.Filter.ID = "e1"
		if out, err := b.in.Redrive(t.Context(), o); err != nil || len(out.Refused) != 1 {
			t.Errorf("%+v, %v, want one refused letter", out, err)
		}
	})
}

// A letter whose key has a later event stays overtaken if it fails again. Its history keeps all
// attempts.
func TestLetterThatFailsAgainKeepsItsHistory(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		begin := time.Now()
		die := func(attempt int) {
			l := dead(keyed("e1", "k"), time.Now())
			l.Attempts = 1
			l.History = []event.Failure{{Attempt: 1, Time: begin.Add(time.Duration(attempt) * time.Second).UTC(), Class: event.ClassPermanent, Reason: fmt.Sprint(attempt)}}
			put(t, b.in, l)
		}
		die(1)
		tick(t)
		if err := b.handle(deliver(keyed("e2", "k")), b.effect(t)); err != nil {
			t.Fatal(err)
		}
		o := fixed
		o.Filter.ID, o.OutOfOrder = "e1", true
		if out, err := b.in.Redrive(t.Context(), o); err != nil || out.Done != 1 {
			t.Fatalf("%+v, %v", out, err)
		}
		die(2)
		die(2) // puts the same letter again
		b.redriveOne(t, "e1", true)
		all := parked(t, b.in, inbox.Filter{})
		if len(all) != 1 || all[0].Attempts != 2 || len(all[0].History) != 2 || all[0].History[0].Reason != "1" {
			t.Errorf("%+v", all)
		}
	})
}

// Forgetting one event must not change whether other events count as later than a letter.
func TestForgettingOneEventLeavesTheOthersBeforeALetter(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		put(t, b.in, dead(versioned("e7", "k", 7), time.Now()))
		tick(t)
		if err := b.handle(deliver(versioned("e8", "k", 8)), b.effect(t)); err != nil {
			t.Fatal(err)
		}
		tick(t)
		since := time.Now()
		if err := b.handle(deliver(versioned("e10", "k", 10)), b.effect(t)); err != nil {
			t.Fatal(err)
		}
		if n, err := b.in.Forget(t.Context(), inbox.ForgetRequest{Group: group, Key: "k", Since: since, By: "ada", Why: "replay"}); err != nil || n != 1 {
			t.Fatalf("%d forgotten, %v", n, err)
		}
		b.redriveOne(t, "e7", true)
	})
}

// The contents of a letter can also be erased after it was discarded.
func TestDiscardedLetterIsErasedLater(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		put(t, b.in, dead(keyed("e1", "k"), time.Now()))
		o := fixed
		o.Filter.ID = "e1"
		for range 2 {
			if out, err := b.in.Discard(t.Context(), o); err != nil || out.Done != 1 || len(out.Refused) != 0 {
				t.Fatalf("%+v, %v", out, err)
			}
			o.Erase = true
		}
		if p := parked(t, b.in, inbox.Filter{})[0]; len(p.Message.Payload)+len(p.Message.Metadata)+len(p.Reason)+len(p.History) != 0 {
			t.Errorf("left: %+v", p)
		}
	})
}
