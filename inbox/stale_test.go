package inbox_test

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

var (
	onlyStale = inbox.Filter{State: inbox.StateStale}
	allStale  = inbox.Order{Stale: true, All: true, By: "ada", Why: "the producer was restored"}
)

// ofK returns an event of the key k whose payload is its id.
func ofK(id string, version uint64) event.Envelope {
	e := versioned(id, "k", version)
	e.Data = []byte(id)
	return e
}

func (b *bundle) receive(t *testing.T, events ...event.Envelope) {
	t.Helper()
	for _, e := range events {
		must(t, b.handle(deliver(e), b.effect(t)))
	}
}

// wantStale checks the payloads of all stale events.
func (b *bundle) wantStale(t *testing.T, want string) {
	t.Helper()
	var all []string
	for _, p := range parked(t, b.in, onlyStale) {
		all = append(all, string(p.Message.Payload))
	}
	if got := strings.Join(all, " "); got != want || want == "" && all != nil {
		t.Errorf("stale are %q, want %q", all, want)
	}
}

func (b *bundle) redriveAll(t *testing.T, o inbox.Order, done, stale int) {
	t.Helper()
	if out, err := b.in.Redrive(t.Context(), o); err != nil || out.Done != done || out.Stale != stale || out.Duplicates != 0 {
		t.Fatalf("%+v, %v, want %d done and %d stale", out, err, done, stale)
	}
}

func (b *bundle) awaitReplays(t *testing.T) {
	t.Helper()
	b.await(t, 0, `SELECT count(*) FROM seambus_held`)
}

func TestStaleEventIsKeptAndIsNotADeadLetter(t *testing.T) {
	atEachLevel(t, dialecttest.Each, func(t *testing.T, b *bundle) {
		put(t, b.in, dead(ofK("redriven", 2), time.Now()))
		b.receive(t, ofK("first", 1), ofK("newest", 9), ofK("single", 3), ofK("first", 1), ofK("single", 3))
		must(t, b.inBatch(t, ofK("batch", 4), versioned("beside", "l", 1)))
		b.giveUp(t, deliver(ofK("single", 3)))
		b.redriveAll(t, inbox.Order{OutOfOrder: true, By: "ada", Why: "fixed"}, 1, 1)
		b.replaying(t, b.effect(t))
		b.awaitReplays(t)
		b.receive(t, ofK("next", 10))

		b.wantStale(t, "single batch redriven")
		wantStats(t, b.in, inbox.Stats{Handled: 4, Duplicates: 2, Stale: 3})
		b.wantStates(t, "")
		if n, err := b.in.CountParked(t.Context(), inbox.Filter{}); err != nil || n != 0 {
			t.Errorf("%d are counted, %v", n, err)
		}
		if l, err := b.in.Backlog(t.Context()); err != nil || l.Stale != 3 || len(l.Dead)+l.Held+l.Ready+l.HeldKeys != 0 || l.Oldest != 0 {
			t.Errorf("backlog: %+v, %v", l, err)
		}
		if causes, err := b.in.Causes(t.Context(), "", time.Time{}, 10); err != nil || len(causes) != 0 {
			t.Errorf("causes: %+v, %v", causes, err)
		}
		if _, err := b.in.Redrive(t.Context(), inbox.Order{OutOfOrder: true, By: "ada", Why: "all"}); !errors.Is(err, inbox.ErrNotParked) {
			t.Errorf("a redrive without Stale returns %v", err)
		}
	})
}

func TestStaleEventsAreAppliedOnceInTheOrderOfTheirVersions(t *testing.T) {
	atEachLevel(t, dialecttest.Each, func(t *testing.T, b *bundle) {
		mustExec(t, b.db, `DELETE FROM seambus_audit`)
		late := []event.Envelope{ofK("d", math.MaxUint64-2), ofK("b", 10), ofK("c", 10), ofK("a", 9)}
		b.receive(t, ofK("newest", math.MaxUint64))
		b.receive(t, late...)
		dry := allStale
		dry.DryRun, dry.Filter.Since = true, time.Now().Add(-time.Hour)
		b.redriveAll(t, dry, 4, 0)
		b.wantStale(t, "d b c a")

		var operators sync.WaitGroup
		for range 2 {
			operators.Go(func() {
				if _, err := b.in.Redrive(t.Context(), allStale); !errors.Is(err, inbox.ErrNotParked) {
					noError(t, err)
				}
			})
		}
		operators.Wait()
		b.receive(t, late...)
		o := new(order)
		b.replaying(t, func(msg *message.Message) ([]*message.Message, error) {
			if string(msg.Payload) != msg.UUID {
				t.Errorf("%s has the payload %q", msg.UUID, msg.Payload)
			}
			return o.handle(msg)
		})
		b.awaitReplays(t)
		b.receive(t, append(late, ofK("still-old", math.MaxUint64-1))...)
		if got := o.of("k"); got != "a b c d" || b.effects(t) != 1 {
			t.Errorf("applied %q, and %d events from the broker", got, b.effects(t))
		}
		b.wantStale(t, "still-old")
		notes, err := b.in.Audits(t.Context(), 0, 0)
		if err != nil || len(notes) != 4 || notes[0].Action != "apply" || notes[0].Detail != "stale: version 9 came after version 18446744073709551615" {
			t.Errorf("audit: %+v, %v", notes, err)
		}
	})
}

func TestAppliedEventThatFailsCanBeRedriven(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		b.receive(t, ofK("newest", 9), ofK("a", 1), ofK("b", 2))
		b.redriveAll(t, allStale, 2, 0)
		messages, o := b.replayByHand(t.Context(), t), new(order)
		first := <-messages
		b.giveUp(t, first)
		first.Ack()
		b.wantStates(t, "a dead, b applying")
		b.redriveAll(t, fixed, 1, 0)
		for range 2 {
			msg := <-messages
			must(t, b.handle(msg, o.handle))
			msg.Ack()
		}
		if got := o.of("k"); got != "a b" {
			t.Errorf("applied %q", got)
		}
	})
}

// In old tables the key may be released, and a copy may be dropped as stale.
func TestSweepResumesAnAppliedEventWithoutALane(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		b.receive(t, ofK("newest", 9), ofK("a", 1))
		b.redriveAll(t, allStale, 1, 0)
		mustExec(t, b.db, `DELETE FROM seambus_parked WHERE state IN ('held', 'ready')`)
		mustExec(t, b.db, `DELETE FROM seambus_held`)
		mustExec(t, b.db, `UPDATE seambus_inbox SET event_id = 'a', stale = 1`)
		_, err := b.in.Sweep(t.Context())
		must(t, err)
		b.replaying(t, b.effect(t))
		b.awaitReplays(t)
		wantStats(t, b.in, inbox.Stats{Handled: 2, Stale: 1})
	})
}

func TestStaleEventsAreDiscardedAndErased(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		b.receive(t, ofK("newest", 9), ofK("a", 1))
		put(t, b.in, dead(keyed("letter", "l"), time.Now()))
		if _, err := b.in.Discard(t.Context(), inbox.Order{Filter: onlyStale, By: "ada", Why: "old"}); err == nil {
			t.Error("a filter for stale events has discarded dead letters")
		}
		o := allStale
		o.Filter.Since = time.Now().Add(-time.Hour)
		_, err := b.in.Discard(t.Context(), o)
		must(t, err)
		b.receive(t, ofK("a", 1), ofK("b", 2))
		b.wantStale(t, "b")
		_, err = b.in.Discard(t.Context(), inbox.Order{Filter: inbox.Filter{Key: "k"}, Erase: true, By: "ada", Why: "private"})
		must(t, err)
		b.wantStates(t, "a discarded, letter dead, b discarded")
		if n := one[int](t, b.db, `SELECT count(*) FROM seambus_parked WHERE length(payload) > 0`); n != 0 {
			t.Errorf("%d payloads are left", n)
		}
	})
}

func TestStaleEventsExpireByTheRetentionOfTheirSubscription(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		short, err := inbox.New(b.db, inbox.WithStaleRetention(time.Hour))
		must(t, err)
		for _, e := range []event.Envelope{ofK("newest", 9), ofK("old", 1), ofK("young", 2)} {
			b.receive(t, e)
			_, err := short.Middleware("billing")(b.effect(t))(deliver(e))
			must(t, err)
		}
		_, err = short.Sweep(t.Context())
		must(t, err)
		mustExec(t, b.db, `UPDATE seambus_parked SET parked_at = parked_at - 7200000000 WHERE event_id = 'old'`)
		_, err = b.in.Sweep(t.Context())
		must(t, err)
		b.wantStale(t, "old young young")
		if notes, err := b.in.Audits(t.Context(), 0, 0); err != nil || len(notes) != 1 || notes[0].Action != "expire" || notes[0].Group != "billing" {
			t.Errorf("audit: %+v, %v", notes, err)
		}
	})
}

func TestForgottenStaleEventStaysUntilItsCopyArrives(t *testing.T) {
	atEachLevel(t, dialecttest.Each, func(t *testing.T, b *bundle) {
		b.receive(t, ofK("newest", 9), ofK("a", 1), ofK("b", 2), ofK("c", 3), ofK("d", 4))
		_, err := b.in.Forget(t.Context(), inbox.ForgetRequest{Group: group, Key: "k", By: "ada", Why: "rebuild"})
		must(t, err)
		b.receive(t, ofK("a", 1))
		b.giveUp(t, deliver(ofK("b", 2)))
		b.receive(t, ofK("c", 3))
		b.redriveAll(t, fixed, 1, 0)
		b.wantStates(t, "b ready, c held")
		b.wantStale(t, "d")
		wantStats(t, b.in, inbox.Stats{Handled: 2, Stale: 4, Held: 1})
	})
}

func TestAStaleEventEitherExpiresOrIsDiscarded(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		const events = 30
		b.receive(t, ofK("newest", events))
		for n := range uint64(events) {
			b.receive(t, ofK(fmt.Sprint("old", n), n))
		}
		mustExec(t, b.db, `UPDATE seambus_parked SET parked_at = parked_at - 7200000000`)
		short, swept := b.restarted(t, inbox.WithStaleRetention(time.Hour)), make(chan error, 1)
		go func() {
			_, err := short.Sweep(t.Context())
			swept <- err
		}()
		out, err := b.in.Discard(t.Context(), inbox.Order{All: true, Stale: true, By: "ada", Why: "not needed"})
		must(t, <-swept)
		if !errors.Is(err, inbox.ErrNotParked) {
			must(t, err)
		}
		notes, err := b.in.Audits(t.Context(), 0, 0)
		must(t, err)
		if kept := parked(t, b.in, inbox.Filter{State: inbox.StateDiscarded}); len(notes) != events || len(kept) != out.Done {
			t.Errorf("%d entries in the audit, %d discarded and %d of them kept; want %d entries, and all kept", len(notes), out.Done, len(kept), events)
		}
	})
}
