package inbox_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport"
)

const otherGroup = "billing"

// handleIn handles an event in a group, and reports whether the handler was called.
func (b *bundle) handleIn(t *testing.T, group string, env event.Envelope) (called bool) {
	t.Helper()
	msg := env.Message()
	msg.SetContext(transport.WithDelivery(context.Background(), &transport.Delivery{
		Topic: "orders", Group: group, Key: env.PartitionKey, Partition: -1,
		Deliveries: 2, // only redeliveries are compared with dead letters
	}))
	_, err := b.in.Middleware(group)(func(*message.Message) ([]*message.Message, error) {
		called = true
		return nil, nil
	})(msg)
	if err != nil {
		t.Fatalf("%s handles %s: %v", group, env.ID, err)
	}
	return called
}

// putIn parks the dead letter of an event for a group.
func (b *bundle) putIn(t *testing.T, store event.DeadLetters, group string, env event.Envelope, attempts int) {
	t.Helper()
	l := dead(env, time.Now())
	l.Group, l.Attempts = group, attempts
	l.History = []event.Failure{{Attempt: attempts, Time: l.Time.Truncate(time.Microsecond), Class: l.Class, Reason: l.Reason}}
	if err := store.Put(t.Context(), l); err != nil {
		t.Fatal(err)
	}
}

// wantParked compares the ids of a group's parked events that are in a given state.
func (b *bundle) wantParked(t *testing.T, group, state string, want ...string) {
	t.Helper()
	var ids []string
	for _, p := range parked(t, b.in, inbox.Filter{Group: group, State: state}) {
		ids = append(ids, p.ID)
	}
	if !slices.Equal(ids, want) {
		t.Errorf("%s events of group %s are %v, want %v", state, group, ids, want)
	}
}

func TestAttemptsOfOneGroupDoNotCountInAnother(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		ctx := t.Context()
		begin := func(group string, want int) {
			t.Helper()
			if n, err := b.in.Attempts().Begin(ctx, middleware.Key{Group: group, Source: "shop", ID: "e1"}); n != want || err != nil {
				t.Errorf("attempt %d of group %s, %v, want %d", n, group, err, want)
			}
		}
		failures := func(group string, want int) {
			t.Helper()
			if h, err := b.in.Attempts().(middleware.AttemptLog).Failures(ctx, middleware.Key{Group: group, Source: "shop", ID: "e1"}); len(h) != want || err != nil {
				t.Errorf("group %s remembers %d failures, %v, want %d", group, len(h), err, want)
			}
		}
		begin(group, 1)
		begin(group, 2)
		begin(otherGroup, 1)
		f := event.Failure{Attempt: 2, Time: time.Now().UTC(), Class: event.ClassTransient, Reason: "no stock"}
		if err := b.in.Attempts().(middleware.AttemptLog).Failed(ctx, middleware.Key{Group: group, Source: "shop", ID: "e1"}, f); err != nil {
			t.Fatal(err)
		}
		failures(group, 1)
		failures(otherGroup, 0)
		if err := b.in.Attempts().GiveBack(ctx, middleware.Key{Group: otherGroup, Source: "shop", ID: "e1"}); err != nil {
			t.Fatal(err)
		}
		begin(group, 3)
		if err := b.in.Attempts().Forget(ctx, middleware.Key{Group: otherGroup, Source: "shop", ID: "e1"}); err != nil {
			t.Fatal(err)
		}
		begin(group, 4)
		begin(otherGroup, 1)
		failures(group, 1)
	})
}

func TestDeadLetterOfOneGroupHoldsNothingOfAnother(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		e1, e2, e3 := keyed("e1", "k"), keyed("e2", "k"), keyed("e3", "k")
		b.putIn(t, b.in.Hold(), group, e1, 3)
		if b.handleIn(t, group, e2) {
			t.Error("an event was handled before the dead letter that holds its key")
		}
		if !b.handleIn(t, otherGroup, e1) || !b.handleIn(t, otherGroup, e2) {
			t.Errorf("the dead letter of group %s holds events of group %s", group, otherGroup)
		}
		b.wantParked(t, group, inbox.StateHeld, "e2")
		b.wantParked(t, otherGroup, "")

		b.putIn(t, b.in.Hold(), otherGroup, e3, 1)
		b.putIn(t, b.in.Hold(), group, e3, 2)
		for _, p := range parked(t, b.in, inbox.Filter{ID: "e3"}) {
			if want := map[string]int{group: 2, otherGroup: 1}[p.Group]; p.Attempts != want {
				t.Errorf("the letter of group %s has %d attempts, want its own %d", p.Group, p.Attempts, want)
			}
		}

		o := fixed
		o.Filter = inbox.Filter{Group: otherGroup}
		if out, err := b.in.Discard(t.Context(), o); err != nil || out.Done != 1 {
			t.Errorf("discard in group %s: %+v, %v, want 1 done", otherGroup, out, err)
		}
		b.wantParked(t, otherGroup, inbox.StateDiscarded, "e3")
		b.wantParked(t, group, inbox.StateDead, "e1", "e3")
		if b.handleIn(t, group, keyed("e4", "k")) {
			t.Errorf("a discard in group %s opened the key of group %s", otherGroup, group)
		}
		o.Filter = inbox.Filter{Group: group}
		if out, err := b.in.Redrive(t.Context(), o); err != nil || out.Done != 2 {
			t.Errorf("redrive in group %s: %+v, %v, want 2 done", group, out, err)
		}
		b.wantParked(t, otherGroup, inbox.StateReady)
	})
}

func TestEventThatOneGroupHandledCanDieInAnother(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		if !b.handleIn(t, otherGroup, keyed("e1", "k")) {
			t.Fatalf("group %s did not handle its event", otherGroup)
		}
		b.putIn(t, b.in, group, keyed("e1", "k"), 1)
		b.wantParked(t, group, inbox.StateDead, "e1")
	})
}

func TestReplayOfOneGroupLeavesAnother(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		for _, g := range []string{otherGroup, group} {
			b.putIn(t, b.in.Hold(), g, keyed("e1", "k"), 1)
			if b.handleIn(t, g, keyed("e2", "k")) {
				t.Fatalf("group %s handled an event before the dead letter that holds its key", g)
			}
		}
		o := fixed
		o.Filter.Group = group
		if out, err := b.in.Redrive(t.Context(), o); err != nil || out.Done != 1 {
			t.Fatalf("redrive in group %s: %+v, %v, want 1 done", group, out, err)
		}
		b.replaying(t, b.effect(t))
		b.await(t, 2, `SELECT count(*) FROM effects`)
		b.await(t, 1, `SELECT count(*) FROM seambus_held`)
		b.wantParked(t, group, "")
		b.wantParked(t, otherGroup, inbox.StateDead, "e1")
		b.wantParked(t, otherGroup, inbox.StateHeld, "e2")
		if b.handleIn(t, otherGroup, keyed("e3", "k")) {
			t.Errorf("a replay in group %s opened the key of group %s", group, otherGroup)
		}
	})
}

func TestForgettingInOneGroupLeavesAnother(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		e := keyed("e1", "k")
		e.Version, e.HasVersion = 7, true
		for _, g := range []string{group, otherGroup} {
			if !b.handleIn(t, g, e) {
				t.Fatalf("group %s did not handle its event", g)
			}
		}
		if n, err := b.in.Forget(t.Context(), inbox.ForgetRequest{Group: group, Key: "k", By: "ada", Why: "replay"}); n != 1 || err != nil {
			t.Fatalf("forgot %d, %v, want 1", n, err)
		}
		if !b.handleIn(t, group, e) {
			t.Errorf("group %s still remembers its event", group)
		}
		if b.handleIn(t, otherGroup, e) {
			t.Errorf("group %s forgot its event too", otherGroup)
		}
	})
}
