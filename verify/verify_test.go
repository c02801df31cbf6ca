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
	"github.com/seambus/seambus/internal/testkit/verifytest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/verify"
)

func TestEventsThatAreNotMeantToArriveAreNotMissing(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		s.Start()
		s.Publish("a1 viewed x1 d1! f1!")
		s.Exec(`UPDATE seambus_outbox SET state = CASE event_id WHEN 'd1' THEN 4 WHEN 'f1' THEN 2 ELSE state END`)
		_, err := s.Inbox.Discard(s.Context(), inbox.Order{All: true, By: "ada", Why: "test"})
		s.Must(err)
		s.Must(s.Outbox.InTx(s.Context(), func(tx *sql.Tx) error {
			s.Must(s.Outbox.RecordAt(s.Context(), tx, verifytest.Orders, time.Now().Add(time.Hour), verifytest.Changed{ID: "g1"}, verifytest.Changed{ID: "h1"}))
			_, err := s.Outbox.Cancel(s.Context(), tx, verifytest.Orders, "h1")
			return err
		}))
		s.Want("waiting Applied=1 Failed=1 Discarded=2 Ignored=1")

		s.Stop()
		s.Start(handleViewed)
		s.Publish("viewed")
		s.Want("waiting Applied=2 Failed=1 Discarded=2 Ignored=1")
		s.Exec(`DELETE FROM seambus_inbox WHERE partition_key = 'v'`)
		if g := s.Compare().Groups[0]; g.Missing != 1 || g.Ignored != 1 {
			s.Errorf("only the event from the time when its type was ignored is ignored: %+v", g)
		}
	})
}

func TestWhatCannotBeKnownIsUnknownAndNotRepaired(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		unknown := func(want, doubt string) {
			s.Helper()
			s.Want(want, doubt)
			s.Repair(verifytest.Signed, want)
			await.Virtual(time.Second)
			s.Options.Since = time.Now()
		}
		s.Publish("a1!")
		s.Start()
		s.Publish("a2")
		unknown("unknown Applied=1 Unknown=1", "before the group began")

		s.Publish("b1")
		_, err := s.Inbox.Forget(s.Context(), inbox.ForgetRequest{Group: "billing", Key: "b", By: "ada", Why: "test"})
		s.Must(err)
		unknown("unknown Unknown=1", "an operator has deleted IDs")

		s.Publish("c1!")
		s.Services[0].Broker, s.Services[1].Broker = "live", "staging"
		unknown("unknown Unknown=1", "shop publishes to staging")
		s.Services[0].Broker = ""

		s.Publish("d1 viewed")
		s.Exec(`DELETE FROM seambus_retentions`) // as in old tables
		unknown("unknown Applied=1 Unknown=1", `type "viewed"`)

		s.Stop()
		elsewhere, err := inbox.New(dialecttest.SQLite(s).Open(s))
		s.Must(err)
		s.Start(handleViewed, bus.WithOnDead(bus.PassKey), bus.WithDeadLetters(elsewhere))
		s.Publish("x1")
		unknown("unknown Unknown=1", "outside the inbox")
	})
}

// A repair would apply an event again whose id is deleted, also after the retention was raised.
func TestIDsThatARetentionHasDeletedAreUnknown(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := verifytest.NewScene(t, d, inMemory)
		s.Start()
		s.Publish("a1 b1 c1!")
		s.Applied("a1 b1")
		s.Stop()
		s.Exec(`UPDATE seambus_retentions SET ids = $1 {all}`, int64(24*time.Hour))
		s.Exec(`UPDATE seambus_outbox SET created_at = {ago $1} WHERE event_id = 'a1' {all}`, (25 * time.Hour).Microseconds())
		s.Exec(`DELETE FROM seambus_inbox WHERE event_id = 'a1' {all}`)
		s.Want("missing Applied=1 Missing=1 Unknown=1 c1", "retention")
		_, err := s.Inbox.Sweep(t.Context()) // stores the default
		s.Must(err)
		s.Repair(verifytest.Signed, "missing Applied=1 Missing=1 Unknown=1 Repaired=1 c1")
	})
}

func TestEventsThatTheOutboxHasSweptAreNotOrphans(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		s.Start(handleViewed)
		s.Stop()
		began := time.Now()
		s.Must(s.Record(verifytest.Orders, verifytest.Viewed{ID: verifytest.IDAt(began.Add(time.Hour))})) // by a wrong clock
		s.Publish("a1 viewed")
		await.Virtual(2 * time.Minute)
		s.Publish("a2 a3 viewed a4")
		s.Start(handleViewed) // handles the old events late
		s.Applied("a1 a2 a3 a4")
		s.Exec(`UPDATE seambus_inbox SET seq = 100 + (SELECT seq FROM seambus_outbox o WHERE o.event_id = seambus_inbox.event_id)`)
		await.Virtual(time.Second)
		s.Publish("a5 a6 viewed")
		s.Exec(`UPDATE seambus_outbox_retentions SET retention = $1`, int64(90*time.Second))
		s.Exec(`DELETE FROM seambus_outbox WHERE seq <= 3`)
		s.Want("complete Applied=7")
		if from := s.Compare().Groups[0].KeptFrom; !from.After(began) {
			s.Errorf("KeptFrom is %v, want a time after the swept events", from)
		}
		s.Options.Since = began
		s.Want("unknown Applied=7", "keeps no events from before")
		s.Options.Since = time.Time{}
		s.Exec(`DELETE FROM seambus_outbox WHERE seq >= 9`)
		s.Want("missing Applied=5 Orphans=2", "may just have waited") // a6 has no time
		s.Exec(`UPDATE seambus_outbox_retentions SET retention = 0`)
		s.Want("unknown", "keeps no published events")
	})
}

func TestAnIDThatIsUsedAgainDoesNotMakeSweptEventsOrphans(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		s.Start()
		s.Publish("a1 a2")
		s.Applied("a1 a2")
		await.Virtual(2 * time.Minute)
		s.Exec(`DELETE FROM seambus_outbox`)
		s.Publish("a1")
		s.Exec(`UPDATE seambus_outbox_retentions SET retention = $1`, int64(90*time.Second))
		s.Want("complete Applied=1")
	})
}

func TestSeveralProducersOfATopic(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		shop, till := s.Outbox, s.Producer("till", "till_")
		s.Start()
		for _, ids := range []string{"a1 b1", "a2 b2", "a3!", "a4!", "a5!"} {
			s.Publish(ids)
			s.Await(`SELECT count(*) FROM till_outbox WHERE state < 2`, "0")
			s.Outbox, shop, till = till, till, shop
		}
		all := s.Services
		s.Services = all[:2]
		s.Want("missing Applied=2 Missing=2 a3 a5", `events from "till", which no given outbox has: also name that service, or, if it publishes without an outbox`)
		s.Services = slices.Concat(all, all) // shared tables count once
		s.Repair(verifytest.Signed, "missing Applied=4 Missing=3 Repaired=3 a3 a5 a4")
		s.Applied("a1 a2 a3 a4 a5 b1 b2")
	})
}

func TestAPartThatWasNotSeenIsNeverFine(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		s.Start()
		s.Publish("a1")
		s.Want("complete Applied=1")
		billing, shop := s.Services[0], s.Services[1]
		closed := dialecttest.SQLite(s).Open(s)
		closed.Close()
		mail := []transport.Subscription{{Topic: "orders", Group: "mail"}}
		for text, services := range map[string][]verify.Service{
			"no given outbox":                  {billing},
			"no group was found":               {shop},
			"mail has no inbox":                {billing, shop, {Name: "mail", Subscriptions: mail}},
			"before the group began":           {billing, shop, {Name: "mail", Inbox: s.DB, Subscriptions: mail}},
			"the inbox of mail cannot be read": {billing, shop, {Name: "mail", Inbox: closed}},
			"an outbox of till cannot be read": {billing, shop, {Name: "till", Outboxes: []verify.Outbox{{DB: closed}}}},
		} {
			s.Services = services
			if r := s.Compare(); r.Status != verify.Unknown || !strings.Contains(fmt.Sprint(r), text) {
				s.Errorf("want %q: %+v", text, r)
			}
		}
		s.Services = []verify.Service{billing, shop}
		s.Must(s.Record(event.NewTopic("views", verifytest.Viewed{}), verifytest.Viewed{}))
		if r := s.Compare(); r.Status != verify.Unknown || fmt.Sprint(r.UnreadTopics) != "[views]" {
			s.Errorf("want an unread topic: %+v", r)
		}
		s.Options.Topics = []string{"orders"}
		s.Want("complete Applied=1")
		s.Options.Groups = []string{"billing", "biling"}
		s.Want("unknown Applied=1", `"biling" was not found`)
	})
}

func TestUntilAndMaxIDsOnManyPages(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		s.Start()
		s.Publish("a1")
		until := time.Now()
		s.Exec(`WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 600)
INSERT INTO seambus_outbox (seq, event_id, source, topic, type, state, shard, created_at, published_at)
SELECT 1000000000000 + i, i, 'shop', 'orders', 'changed', 3, 0, {now}, {now} FROM n`)
		s.Options.MaxIDs = 2
		var progress []string
		s.Options.Progress = func(_, _ string, done, total int64) { progress = append(progress, fmt.Sprint(done, "/", total)) }
		s.Want("missing Applied=1 Missing=600 1 2")
		if got := fmt.Sprint(slices.Compact(progress)); got != "[512/602 601/602 602/602]" {
			s.Errorf("progress is %s", got)
		}
		s.Repair(verify.Order{DryRun: true}, "missing Applied=1 Missing=600 Repaired=600 1 2")
		s.Options.Until = until
		s.Want("complete Applied=1")
	})
}

func TestALaterEventWithoutAVersionOvertakesToo(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		s.Start()
		s.Publish("aA! aB xA! xB _A! _B")
		s.Repair(verifytest.Signed, "missing Applied=2 Dead=1 Missing=3 Overtaken=2 Repaired=1 Refused=2 aA< xA< _A")
	})
}

func TestAnInterruptedRepairKeepsTheOrderAndCanBeRepeated(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		fail := func(context.Context, string, func(*message.Message, string) error) error { return errors.New("killed") }
		wantError := func(err error, text string) {
			s.Helper()
			if err == nil || !strings.Contains(err.Error(), text) {
				s.Fatalf("got %v, want %q", err, text)
			}
		}
		backfill := inbox.Backfill{Group: "billing", Topic: "orders", History: fail, OutOfOrder: true}
		s.Start()
		s.Publish("a1")
		wantError(s.Inbox.Repair(s.Context(), "billing", "orders", fail, "ada", "test"), "killed")
		s.Publish("a2 a3! a4")
		_, err := s.Inbox.Backfill(s.Context(), backfill)
		wantError(err, "a repair of this group is unfinished")
		s.Repair(verifytest.Signed, "missing Applied=1 Held=2 Missing=1 Repaired=1 a3")
		s.Applied("a1 a2 a3 a4")

		wantError(s.Inbox.Repair(s.Context(), "billing", "orders", fail, "ada", "test"), "killed")
		s.Publish("a5")
		s.Repair(verifytest.Signed, "waiting Applied=4 Held=1")
		s.Applied("a1 a2 a3 a4 a5")

		_, err = s.Inbox.Backfill(s.Context(), backfill)
		wantError(err, "killed")
		s.Publish("a6!")
		_, err = verify.Repair(s.Context(), s.Services, s.Options, verifytest.Signed)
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
