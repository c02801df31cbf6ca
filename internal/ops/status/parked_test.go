package status

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

type placed struct{ Key string }

func (placed) EventType() string      { return "order.placed" }
func (e placed) PartitionKey() string { return e.Key }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func watchInbox(in *inbox.Inbox) *Watcher {
	return NewWatcher([]fleet.Service{{Inbox: fleet.InboxOf(in)}})
}

func TestNoProgressInTheInboxIsCriticalUnlessEventsWaitOnPurpose(t *testing.T) {
	t.Parallel()
	down := errors.New("down")
	for _, c := range []struct {
		name, keys string
		err        error
		want       string
	}{
		{"two keys fail", "a b", down, "critical stalled {2 "},
		{"events wait behind one that fails", "a a a", down, "critical stalled {3 "},
		{"short delays never end", "a b", bus.RetryAfter(down, time.Minute), "critical stalled {2 "},
		{"one event fails", "a", down, "warning retrying {1 "},
		{"the handler asks for an hour", "a a b", bus.RetryAfter(down, time.Hour), "warning retrying {3 "},
		{"another key is handled", "a b good", down, "warning retrying {2 "},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				in, err := inbox.New(dialecttest.SQLite(t).Migrated(t, dialect.SetInbox))
				must(t, err)
				tr, orders := memory.New(), event.NewTopic("orders", placed{})
				defer tr.Close()
				hourly := middleware.RetryPolicy{InitialDelay: time.Hour, MaxDelay: time.Hour, Jitter: func() float64 { return 1 }}
				b, err := bus.New(tr, bus.WithInbox(in), bus.WithRetry(hourly))
				must(t, err)
				bus.Handle(b, orders, "mail", func(_ context.Context, e placed) error {
					if e.Key == "good" {
						return nil
					}
					return c.err
				})
				go b.Run(await.RarePolls(t.Context()))
				defer b.Shutdown(t.Context())
				<-b.Ready()
				for key := range strings.FieldsSeq(c.keys) {
					if key == "good" {
						await.Virtual(2 * time.Minute)
					}
					must(t, b.Publish(t.Context(), orders, placed{key}))
				}
				await.Virtual(150 * time.Second)
				if got := summary(watchInbox(in).Look(t.Context())); strings.HasPrefix(got, "critical") {
					t.Errorf("too early: %s", got)
				}
				if !strings.Contains(c.keys, "good") {
					await.Virtual(time.Minute)
				}
				if got := summary(watchInbox(in).Look(t.Context())); !strings.HasPrefix(got, c.want) {
					t.Errorf("got %q, want %q", got, c.want)
				}
			})
		})
	}
}

func TestFailedHooksAreReportedBesideALargerCause(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		in, err := inbox.New(d.Migrated(t, dialect.SetInbox))
		must(t, err)
		tr, orders := memory.New(), event.NewTopic("orders", placed{})
		defer tr.Close()
		b, err := bus.New(tr, bus.WithInbox(in))
		must(t, err)
		bus.Handle(b, orders, "mail", func(_ context.Context, e placed) error {
			if e.Key == "long" {
				return bus.Permanent(errors.New(strings.Repeat("very ", 2000)))
			}
			return bus.Permanent(errors.New("no address"))
		}, bus.OnDeadLetter(func(_ context.Context, e placed, _ error) error {
			if len(e.Key) > 1 {
				return errors.New("the registry is down")
			}
			return nil
		}))
		go b.Run(t.Context())
		defer b.Shutdown(t.Context())
		<-b.Ready()
		problemsAfter := func(dead int, events ...event.Event) string {
			must(t, b.Publish(t.Context(), orders, events...))
			await.That(t, "the dead letters are stored", func() bool {
				all, err := in.Parked(t.Context(), inbox.Filter{State: inbox.StateDead})
				return err == nil && len(all) == dead
			})
			return fmt.Sprint(watchInbox(in).Look(t.Context()).Problems)
		}
		if got := problemsAfter(3, placed{"a"}, placed{"b"}, placed{"c"}); strings.Contains(got, "hook") {
			t.Errorf("no hook has failed: %s", got)
		}
		got := problemsAfter(5, placed{"short"}, placed{"long"})
		for _, want := range []string{"3 of them: no address.", "The dead-letter hook failed for 2 events", `--error "dead-letter hook failed"`} {
			if !strings.Contains(got, want) {
				t.Errorf("%q is missing in %s", want, got)
			}
		}
	})
}

func TestParkedEventsAreExplainedOnEachDatabase(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetInbox)
		in, err := inbox.New(db)
		must(t, err)
		kind, err := dialect.For(db)
		must(t, err)
		exec := func(text string, args ...any) {
			t.Helper()
			_, err := dbpool.NewRunner(db, kind, dialect.DefaultPrefix).Exec(t.Context(), db, text, args...)
			must(t, err)
		}
		const hour = int64(time.Hour / time.Microsecond)
		want := func(why string, stuck, forBackfill bool) *Group {
			t.Helper()
			exec(`UPDATE seambus_parked SET parked_at = parked_at - $1`, hour)
			exec(`UPDATE seambus_held SET since = {ago $1}`, hour)
			r := watchInbox(in).Look(t.Context())
			if len(r.Groups) != 1 || r.Groups[0].Parked.Stuck != stuck || r.Groups[0].Parked.ForBackfill != forBackfill {
				t.Fatalf("%s: %v", why, r.Problems)
			}
			return r.Groups[0]
		}
		newMessage := func(id string) *message.Message {
			msg := (&event.Envelope{ID: id, Source: "shop", Type: "order.placed", PartitionKey: id}).Message()
			msg.SetContext(transport.WithDelivery(t.Context(), &transport.Delivery{Topic: "orders", Group: "mail", Key: id}))
			return msg
		}

		_, err = in.Delay(newMessage("later"), 24*time.Hour)
		must(t, err)
		for i, reason := range []string{"card declined", `no address for "ann" in order 41`, `no address for "bob" in order 42`} {
			id := strconv.Itoa(i)
			must(t, in.Hold().Put(t.Context(), &event.DeadLetter{
				Message: newMessage(id), Topic: "orders", Group: "mail", ID: id, Source: "shop", Key: id, Class: event.ClassPermanent, Reason: reason, Time: time.Now(),
			}))
		}
		behind := newMessage("1")
		behind.UUID, behind.Metadata[event.MetaID] = "behind", "behind"
		_, err = in.Middleware("mail")(nil)(behind)
		must(t, err)
		if got := fmt.Sprint(want("a held event", false, false).Problems); !strings.Contains(got, "The dead letters block 1 later event.") {
			t.Errorf("the held event is missing in %s", got)
		}
		exec(`DELETE FROM seambus_parked WHERE state = 'held'`)
		const dead = "The group has 3 dead letters. The most common cause accounts for 2 of them: no address for … in order …."
		if got := fmt.Sprint(want("a delay and dead letters", false, false).Problems); !strings.Contains(got, dead) {
			t.Errorf("got %s, want %s", got, dead)
		}

		exec(`INSERT INTO seambus_held (grp, topic, partition_key, state, since) VALUES ('mail', 'orders', '', 'replay', {now})`)
		want("an interrupted backfill", true, true)
		exec(`DELETE FROM seambus_held WHERE partition_key = ''`)

		_, err = in.Redrive(t.Context(), inbox.Order{Filter: inbox.Filter{ID: "0"}, By: "ann", Why: "fixed"})
		must(t, err)
		exec(`UPDATE seambus_audit SET at = {later $1}`, hour) // stays recent on a slow machine
		want("a recent redrive", false, false)
		exec(`UPDATE seambus_audit SET at = {ago $1}`, hour)
		want("a redrive that nothing replays", true, false)

		exec(`DELETE FROM seambus_parked WHERE state = 'dead'`)
		exec(`INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, handled_at) VALUES ('mail', 'shop', 'done', 'orders', '0', {later $1})`, hour)
		if got := fmt.Sprint(want("progress beside a delay", false, false).Problems); !strings.Contains(got, "for a retry, a delay") {
			t.Errorf("the delay is missing in %s", got)
		}
		exec(`DELETE FROM seambus_parked WHERE event_id = 'later'`)
		if got := fmt.Sprint(want("a backlog that drains", false, false).Problems); !strings.Contains(got, "working through a backlog") {
			t.Errorf("the backlog is missing in %s", got)
		}
	})
}
