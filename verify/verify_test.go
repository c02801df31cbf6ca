package verify_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/verify"
)

func TestEventsThatAreNotMeantToArriveAreNotMissing(t *testing.T) {
	bubble(t, func(s *scene) {
		s.start()
		s.publish("a1 viewed x1 d1! f1!")
		s.exec(`UPDATE seambus_outbox SET state = CASE event_id WHEN 'd1' THEN 4 WHEN 'f1' THEN 2 ELSE state END`)
		_, err := s.in.Discard(s.Context(), inbox.Order{All: true, By: "ada", Why: "test"})
		s.must(err)
		s.must(s.box.InTx(s.Context(), func(tx *sql.Tx) error {
			s.must(s.box.RecordAt(s.Context(), tx, orders, time.Now().Add(time.Hour), changed{"g1"}, changed{"h1"}))
			_, err := s.box.Cancel(s.Context(), tx, orders, "h1")
			return err
		}))
		s.want("waiting Applied=1 Failed=1 Discarded=2 Ignored=1")

		s.stop()
		s.start(handleViewed)
		s.publish("viewed")
		s.want("waiting Applied=2 Failed=1 Discarded=2 Ignored=1")
		s.exec(`DELETE FROM seambus_inbox WHERE partition_key = 'v'`)
		if g := s.compare().Groups[0]; g.Missing != 1 || g.Ignored != 1 {
			s.Errorf("only the event from the time when its type was ignored is ignored: %+v", g)
		}
	})
}

func TestWhatCannotBeKnownIsUnknownAndNotRepaired(t *testing.T) {
	bubble(t, func(s *scene) {
		unknown := func(want, doubt string) {
			s.Helper()
			s.want(want, doubt)
			s.repair(signed, want)
			await.Virtual(time.Second)
			s.options.Since = time.Now()
		}
		s.publish("a1!")
		s.start()
		s.publish("a2")
		unknown("unknown Applied=1 Unknown=1", "before the group began")

		s.publish("b1")
		_, err := s.in.Forget(s.Context(), inbox.ForgetRequest{Group: "billing", Key: "b", By: "ada", Why: "test"})
		s.must(err)
		unknown("unknown Unknown=1", "forget")

		s.publish("c1!")
		s.services[0].Broker, s.services[1].Broker = "live", "staging"
		unknown("unknown Unknown=1", "shop publishes to staging")
		s.services[0].Broker = ""

		s.publish("d1 viewed")
		s.exec(`DELETE FROM seambus_retentions`) // as with v0.2.0
		unknown("unknown Applied=1 Unknown=1", `type "viewed"`)

		s.stop()
		elsewhere, err := inbox.New(dialecttest.SQLite(s).Open(s))
		s.must(err)
		s.start(handleViewed, bus.WithOnDead(bus.PassKey), bus.WithDeadLetters(elsewhere))
		s.publish("x1")
		unknown("unknown Unknown=1", "outside the inbox")
	})
}

// A repair would apply an event again whose id is deleted, also after the retention was raised.
func TestIDsThatARetentionHasDeletedAreUnknown(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := newScene(t, d, inMemory)
		s.start()
		s.publish("a1 b1 c1!")
		s.applied("a1 b1")
		s.stop()
		s.exec(`UPDATE seambus_retentions SET ids = $1 {all}`, int64(24*time.Hour))
		s.exec(`UPDATE seambus_outbox SET created_at = {ago $1} WHERE event_id = 'a1' {all}`, (25 * time.Hour).Microseconds())
		s.exec(`DELETE FROM seambus_inbox WHERE event_id = 'a1' {all}`)
		s.want("missing Applied=1 Missing=1 Unknown=1 c1", "retention")
		_, err := s.in.Sweep(t.Context()) // stores 14 days
		s.must(err)
		s.repair(signed, "missing Applied=1 Missing=1 Unknown=1 Repaired=1 c1")
	})
}

func TestEventsThatTheOutboxHasSweptAreNotOrphans(t *testing.T) {
	bubble(t, func(s *scene) {
		s.start(handleViewed)
		s.stop()
		began := time.Now()
		s.must(s.record(orders, viewed{idAt(began.Add(time.Hour))})) // by a wrong clock
		s.publish("a1 viewed")
		await.Virtual(2 * time.Minute)
		s.publish("a2 a3 viewed a4")
		s.start(handleViewed) // handles the old events late
		s.applied("a1 a2 a3 a4")
		s.exec(`UPDATE seambus_inbox SET seq = 100 + (SELECT seq FROM seambus_outbox o WHERE o.event_id = seambus_inbox.event_id)`)
		await.Virtual(time.Second)
		s.publish("a5 a6 viewed")
		s.exec(`UPDATE seambus_outbox_retentions SET retention = $1`, int64(90*time.Second))
		s.exec(`DELETE FROM seambus_outbox WHERE seq <= 3`)
		s.want("complete Applied=7")
		if from := s.compare().Groups[0].KeptFrom; !from.After(began) {
			s.Errorf("KeptFrom is %v, want a time after the swept events", from)
		}
		s.options.Since = began
		s.want("unknown Applied=7", "keeps no events from before")
		s.options.Since = time.Time{}
		s.exec(`DELETE FROM seambus_outbox WHERE seq >= 9`)
		s.want("missing Applied=5 Orphans=2", "may also have waited") // a6 has no time
		s.exec(`UPDATE seambus_outbox_retentions SET retention = 0`)
		s.want("unknown", "keeps no published events")
	})
}

func TestAnIDThatIsUsedAgainDoesNotMakeSweptEventsOrphans(t *testing.T) {
	bubble(t, func(s *scene) {
		s.start()
		s.publish("a1 a2")
		s.applied("a1 a2")
		await.Virtual(2 * time.Minute)
		s.exec(`DELETE FROM seambus_outbox`)
		s.publish("a1")
		s.exec(`UPDATE seambus_outbox_retentions SET retention = $1`, int64(90*time.Second))
		s.want("complete Applied=1")
	})
}

func TestSeveralProducersOfATopic(t *testing.T) {
	bubble(t, func(s *scene) {
		shop, till := s.box, s.producer("till", "till_")
		s.start()
		for _, ids := range []string{"a1 b1", "a2 b2", "a3!", "a4!", "a5!"} {
			s.publish(ids)
			s.await(`SELECT count(*) FROM till_outbox WHERE state < 2`, "0")
			s.box, shop, till = till, till, shop
		}
		all := s.services
		s.services = all[:2]
		s.want("missing Applied=2 Missing=2 a3 a5", `events from "till"`)
		s.services = slices.Concat(all, all) // shared tables count once
		s.repair(signed, "missing Applied=4 Missing=3 Repaired=3 a3 a5 a4")
		s.applied("a1 a2 a3 a4 a5 b1 b2")
	})
}

func TestAPartThatWasNotSeenIsNeverFine(t *testing.T) {
	bubble(t, func(s *scene) {
		s.start()
		s.publish("a1")
		s.want("complete Applied=1")
		billing, shop := s.services[0], s.services[1]
		closed := dialecttest.SQLite(s).Open(s)
		closed.Close()
		mail := []transport.Subscription{{Topic: "orders", Group: "mail"}}
		for text, services := range map[string][]verify.Service{
			"no given outbox":                  {billing},
			"no group was found":               {shop},
			"mail has no inbox":                {billing, shop, {Name: "mail", Subscriptions: mail}},
			"before the group began":           {billing, shop, {Name: "mail", Inbox: s.db, Subscriptions: mail}},
			"the inbox of mail cannot be read": {billing, shop, {Name: "mail", Inbox: closed}},
			"an outbox of till cannot be read": {billing, shop, {Name: "till", Outboxes: []verify.Outbox{{DB: closed}}}},
		} {
			s.services = services
			if r := s.compare(); r.Status != verify.Unknown || !strings.Contains(fmt.Sprint(r), text) {
				s.Errorf("want %q: %+v", text, r)
			}
		}
		s.services = []verify.Service{billing, shop}
		s.must(s.record(event.NewTopic("views", viewed{}), viewed{}))
		if r := s.compare(); r.Status != verify.Unknown || fmt.Sprint(r.UnreadTopics) != "[views]" {
			s.Errorf("want an unread topic: %+v", r)
		}
		s.options.Topics = []string{"orders"}
		s.want("complete Applied=1")
		s.options.Groups = []string{"billing", "biling"}
		s.want("unknown Applied=1", `"biling" was not found`)
	})
}

func TestUntilAndMaxIDsOnManyPages(t *testing.T) {
	bubble(t, func(s *scene) {
		s.start()
		s.publish("a1")
		until := time.Now()
		s.exec(`WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 600)
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, state, shard, created_at, published_at)
SELECT 1000000000000 + i, i, 'shop', 'orders', 'changed', 3, 0, {now}, {now} FROM n`)
		s.options.MaxIDs = 2
		var progress []string
		s.options.Progress = func(_, _ string, done, total int64) { progress = append(progress, fmt.Sprint(done, "/", total)) }
		s.want("missing Applied=1 Missing=600 1 2")
		if got := fmt.Sprint(slices.Compact(progress)); got != "[1/602 513/602 601/602 602/602]" {
			s.Errorf("progress is %s", got)
		}
		s.repair(verify.Order{DryRun: true}, "missing Applied=1 Missing=600 Repaired=600 1 2")
		s.options.Until = until
		s.want("complete Applied=1")
	})
}

func TestALaterEventWithoutAVersionOvertakesToo(t *testing.T) {
	bubble(t, func(s *scene) {
		s.start()
		s.publish("aA! aB xA! xB _A! _B")
		s.repair(signed, "missing Applied=2 Dead=1 Missing=3 Overtaken=2 Repaired=1 Refused=2 aA< xA< _A")
	})
}

func TestAnInterruptedRepairKeepsTheOrderAndCanBeRepeated(t *testing.T) {
	bubble(t, func(s *scene) {
		fail := func(context.Context, string, func(*message.Message, string) error) error { return errors.New("killed") }
		wantError := func(err error, text string) {
			s.Helper()
			if err == nil || !strings.Contains(err.Error(), text) {
				s.Fatalf("got %v, want %q", err, text)
			}
		}
		backfill := inbox.Backfill{Group: "billing", Topic: "orders", History: fail, OutOfOrder: true}
		s.start()
		s.publish("a1")
		wantError(s.in.Repair(s.Context(), "billing", "orders", fail, "ada", "test"), "killed")
		s.publish("a2 a3! a4")
		_, err := s.in.Backfill(s.Context(), backfill)
		wantError(err, "a repair of this group is unfinished")
		s.repair(signed, "missing Applied=1 Held=2 Missing=1 Repaired=1 a3")
		s.applied("a1 a2 a3 a4")

		wantError(s.in.Repair(s.Context(), "billing", "orders", fail, "ada", "test"), "killed")
		s.publish("a5")
		s.repair(signed, "waiting Applied=4 Held=1")
		s.applied("a1 a2 a3 a4 a5")

		_, err = s.in.Backfill(s.Context(), backfill)
		wantError(err, "killed")
		s.publish("a6!")
		_, err = verify.Repair(s.Context(), s.services, s.options, signed)
		wantError(err, "a backfill of this group is unfinished")
	})
}

func TestAllInvalidArgumentsAreReported(t *testing.T) {
	later := time.Now().Add(time.Hour)
	_, err := verify.Repair(t.Context(), []verify.Service{{Outboxes: []verify.Outbox{{Prefix: "a;"}}}},
		verify.Options{Since: later, Until: later, MaxIDs: -1}, verify.Order{})
	for _, want := range []string{"is nil", `"a;"`, "since is", "until is", "MaxIDs is -1", "audit"} {
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%v lacks %q", err, want)
		}
	}
}
