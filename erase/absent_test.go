package erase_test

import (
	"context"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/erase"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport"
)

func TestNoEventWaitsForARetiredGroup(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := newScene(t, d)
		s.start(s.box.Run)
		s.consume("billing")
		stopOld, stopMail := s.consume("old"), s.consume("mail")
		s.record("z1")
		s.awaitHandled("old", "z1")
		s.awaitHandled("mail", "z1")
		s.awaitRows(s.billing, `SELECT topic FROM seambus_retentions WHERE grp = 'old' AND topic <> ''`, "customers")
		stopOld()
		stopMail()
		s.record("a1")
		s.awaitHandled("billing", "a1 z1")
		s.did(s.in.Attempts().Begin(t.Context(), attemptOf("old", "a1")))
		s.must(s.in.Attempts().(middleware.AttemptLog).Failed(t.Context(), attemptOf("old", "a1"), failure))

		order := erase.Order{Keys: []string{"a"}}
		s.erase(order, "", "a1")
		order.Retired = []transport.Subscription{{Topic: "customers", Group: "old"}, {Topic: "customers", Group: "mail"}}
		if r := s.erase(order, "a1", ""); !r.Complete {
			t.Errorf("not complete: %q", r.Doubts)
		}
		s.wantNothingIn(s.shop, s.billing)
	})
}

func attemptOf(group, id string) middleware.Key {
	return middleware.Key{Group: group, Topic: "customers", Source: "shop", ID: id}
}

var failure = event.Failure{Attempt: 1, Reason: quote}

func TestAnEventFromBeforeAGroupsTimeIsKeptWhileTheGroupMayGetIt(t *testing.T) {
	t.Parallel()
	s := newScene(t, dialecttest.SQLite(t))
	s.start(s.box.Run)
	s.record("a1")
	s.awaitRows(s.shop, `SELECT event_id FROM seambus_outbox WHERE state = 3`, "a1")
	s.did(s.billing.Exec(`INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, began_at)
VALUES ('billing', 'customers', 0, 0, 0, 0, (unixepoch() + 3600) * 1000000)`))
	order := erase.Order{Keys: []string{"a"}, DryRun: true}
	s.erase(order, "", "a1")

	s.did(s.shop.Exec(`DELETE FROM seambus_log`))
	s.erase(order, "a1", "")
	unasked := []erase.Service{{Outboxes: []erase.Tables{{DB: s.shop}}, Inbox: s.billing}}
	if r, err := erase.Events(t.Context(), unasked, order); err != nil || with(r, erase.Kept) != "a1" {
		t.Errorf("without an answer of the broker: %+v, %v", r, err)
	}
}

func TestATopicIncludesItsDeadLettersInTheLog(t *testing.T) {
	t.Parallel()
	for _, topic := range []string{"customers_mail_dead", "letters"} {
		s := newScene(t, dialecttest.SQLite(t))
		b, err := bus.New(s.log, bus.WithLogger(s.logger))
		s.must(err)
		bus.Handle(b, customers, "mail", func(context.Context, moved) error { return errDead },
			bus.WithDeadLetters(middleware.PublishDeadLetters(s.log.Publisher(), topic)))
		s.start(b.Run)
		s.start(s.box.Run)
		s.record("a1")
		s.awaitRows(s.shop, `SELECT count(*) FROM seambus_log`, "2")
		s.awaitHandled("mail", "")

		shop := []erase.Tables{{DB: s.shop}}
		services := []erase.Service{{Outboxes: shop, Logs: shop, Subscriptions: []transport.Subscription{{Topic: "customers", Group: "mail"}}}}
		want := func(o erase.Order, erased, kept string) {
			t.Helper()
			o.Keys = []string{"a"}
			r, err := erase.Events(t.Context(), services, signed(o))
			if err != nil || with(r, erase.Erased) != erased || with(r, erase.Kept) != kept || r.Complete != (kept == "") {
				t.Fatalf("%s: want %q erased and %q kept: %+v, %v", topic, erased, kept, r, err)
			}
		}
		want(erase.Order{Topics: []string{"other"}, Unhandled: true}, "", "")
		want(erase.Order{Topics: []string{"customers"}}, "a1", "a1")
		for range 2 {
			want(erase.Order{Topics: []string{"customers"}, Unhandled: true}, "a1 a1", "")
		}
		s.wantNothingIn(s.shop)
	}
}
