package inbox_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// An event of the history also arrives live, and the broker delivers it again after a crash. If it
// were parked twice, an operator could discard one copy and redrive the other, which the group would
// then drop.
func TestAnEventOfTheHistoryIsParkedOnce(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		o := new(order)
		_, err := b.in.Backfill(t.Context(), inbox.Backfill{
			Group: group, Topic: "orders", Progress: b.subscribe(t),
			History: func(ctx context.Context, after string, add func(*message.Message, string) error) error {
				b.live(t, o, keyed("e1", "k"))
				return past(keyed("e1", "k"))(ctx, after, add)
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		b.live(t, o, keyed("e1", "k"))
		if all := parked(t, b.in, inbox.Filter{}); len(all) != 1 || all[0].State != inbox.StateReady {
			t.Errorf("parked %+v, want one event", all)
		}
	})
}

// subscribe returns a function that marks the group as subscribed, although it has no process yet.
func (b *bundle) subscribe(t *testing.T) func(inbox.BackfillStatus) {
	t.Helper()
	return func(s inbox.BackfillStatus) {
		if !s.Subscribed {
			mustExec(t, b.db, `UPDATE seambus_held SET not_before = since WHERE partition_key = ''`)
		}
	}
}

// Two topics have an event with the same id. One of them is handled while the other one waits, and
// the broker delivers that one again.
func TestAWaitingEventIsParkedOnceIfAnotherTopicHadItsID(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		for _, topic := range twoTopics {
			l := letter("e1", nil)
			l.Topic = topic
			if err := b.in.Hold().Put(t.Context(), l); err != nil {
				t.Fatal(err)
			}
			if err := b.handle(from(t, topic, keyed("e2", "k")), b.effect(t)); err != nil {
				t.Fatal(err)
			}
		}
		mustExec(t, b.db, `DELETE FROM seambus_parked WHERE topic = 'orders'`)
		if err := b.handle(from(t, "bills", keyed("e2", "k")), b.effect(t)); err != nil {
			t.Fatal(err)
		}
		if all := parked(t, b.in, inbox.Filter{ID: "e2"}); len(all) != 1 {
			t.Errorf("parked %+v, want one event", all)
		}
	})
}

// A busy key waits behind a dead letter, with more events than a backfill reads ahead.
func TestBackfillContinuesPastADeadLetter(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		o := new(order)
		b.in.ReadAhead(150)
		b.hold(t, keyed("dead", "busy"))
		b.replaying(t, o.handle)
		var all []event.Envelope
		for n := range 200 {
			all = append(all, keyed(fmt.Sprint(n), "busy"))
		}
		all = append(all, keyed("e1", "k"))
		s, err := b.in.Backfill(t.Context(), inbox.Backfill{
			Group: group, Topic: "orders",
			History: func(ctx context.Context, after string, add func(*message.Message, string) error) error {
				b.live(t, o, keyed("e2", "k"))
				b.live(t, o, keyed("live", "busy"))
				return past(all...)(ctx, after, func(msg *message.Message, position string) error {
					if state := one[string](t, b.db, `SELECT state FROM seambus_held WHERE partition_key = 'busy'`); state != "held" {
						t.Errorf("the state of the key is %s at %s", state, position) // each replay would find the dead letter again
					}
					return add(msg, position)
				})
			},
		})
		if err != nil || s.Events != 201 || s.Held < 149 {
			t.Fatalf("%+v, %v", s, err)
		}
		await.That(t, "the other key is handled", func() bool { return o.of("k") == "e1 e2" })
		if got := o.of("busy"); got != "" {
			t.Errorf("handled behind the dead letter: %s", got)
		}
		if _, err := b.in.Redrive(t.Context(), fixed); err != nil {
			t.Fatal(err)
		}
		b.await(t, 0, `SELECT count(*) FROM seambus_parked`)
		if got := strings.Fields(o.of("busy")); len(got) != 202 || got[0] != "dead" || got[1] != "0" || got[200] != "199" || got[201] != "live" {
			t.Errorf("handled %v", got)
		}
	})
}

// A backfill parks events of a key while a slow handler works on an earlier event of the key.
func TestBackfillDoesNotWaitForARunningHandler(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		in, err := inbox.New(d.Migrated(t, dialect.SetInbox))
		if err != nil {
			t.Fatal(err)
		}
		b, running, finish := &bundle{in: in}, make(chan struct{}), make(chan struct{})
		defer close(finish)
		b.replaying(t, func(*message.Message) ([]*message.Message, error) {
			select {
			case running <- struct{}{}:
			case <-finish:
			}
			<-finish
			return nil, nil
		})
		all := make([]event.Envelope, 200)
		for n := range all {
			all[n] = keyed(fmt.Sprint(n), "k")
		}
		_, err = in.Backfill(t.Context(), inbox.Backfill{
			Group: group, Topic: "orders",
			History: func(ctx context.Context, after string, add func(*message.Message, string) error) error {
				return past(all...)(ctx, after, func(msg *message.Message, position string) error {
					if position == "100" {
						<-running
					}
					return add(msg, position)
				})
			},
		})
		if err != nil {
			t.Error(err)
		}
	})
}

// A rate limit delays an event, and a middleware may refuse it, before its claim finds the backfill.
func TestLiveCopyThatIsDelayedOrDeadMovesToItsPlaceInTheHistory(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		o := new(order)
		_, err := b.in.Backfill(t.Context(), inbox.Backfill{
			Group: group, Topic: "orders", Progress: b.subscribe(t),
			History: func(ctx context.Context, after string, add func(*message.Message, string) error) error {
				_, err := b.in.Delay(deliver(keyed("a1", "a")), 0)
				noError(t, err)
				b.hold(t, keyed("b2", "b"))
				return past(keyed("a1", "a"), keyed("a2", "a"), keyed("b1", "b"), keyed("b2", "b"), keyed("b3", "b"))(ctx, after, add)
			},
		})
		noError(t, err)
		b.wantStates(t, "a1 ready, a2 ready, b1 ready, b2 dead, b3 ready")
		b.replaying(t, o.handle)
		b.await(t, 0, `SELECT count(*) FROM seambus_held WHERE state = 'replay'`)
		if got := o.of("a") + ", " + o.of("b"); got != "a1 a2, b1" {
			t.Errorf("handled %s", got)
		}
	})
}
