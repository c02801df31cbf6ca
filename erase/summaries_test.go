package erase_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/erase"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
)

func TestAProcessDoesNotReportTheErrorOfAnErasedEventAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t, dialecttest.SQLite(t))
		fail(&s.onHandle, bus.Unavailable(errors.New(quote)), "a1")
		fail(&s.onHandle, bus.Unavailable(errors.New("down")), "b8", "c8", "d8", "e8") // an outage, so a1 stays on the broker
		s.consume("billing")
		stopRelay := s.start(s.box.Run)
		s.record("a1 b8 c8 d8 e8")
		await.Virtual(3 * time.Second)
		stopRelay()
		if found := s.search(s.billing); !strings.Contains(found, "rates.shares") {
			t.Fatalf("before the erasure the error is only in %q", found)
		}
		s.erase(erase.Order{Keys: []string{"a"}}, "", "a1")
		s.erase(erase.Order{Keys: []string{"a"}, Unhandled: true}, "a1", "")
		for range 5 {
			s.wantNothingIn(s.billing)
			await.Virtual(time.Second)
		}
		if found := dialecttest.Search(t, s.billing, `"title":"down"`); found == nil {
			t.Error("the errors of the other events are gone too")
		}
	})
}

func TestTheErrorThatACrashedProcessHasReportedIsErased(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := newScene(t, d)
		stop, stopRelay := s.consume("billing"), s.start(s.box.Run)
		s.record("a1")
		s.awaitHandled("billing", "a1")
		stop()
		stopRelay()
		kind, err := dialect.For(s.billing)
		s.must(err)
		failed := consume.Example{Source: "shop", ID: "a1", Key: "a", Error: quote}
		report := func() {
			state := consume.Snapshot{Failing: []consume.Failing{{Example: failed}}, Member: consume.Member{Outage: &consume.Trouble{Example: failed}}}
			s.did(inboxstore.NewSummaries(s.billing, kind).Report(t.Context(), inboxstore.Subscription{Group: "billing", Topic: "customers"}, "crashed", &state, false))
		}
		report()
		if found := s.search(s.billing); found != "rates.shares" {
			t.Fatalf("before the erasure the error is in %q", found)
		}
		s.erase(erase.Order{Keys: []string{"a"}}, "a1", "")
		s.wantNothingIn(s.shop, s.billing)
		report()
		s.wantNothingIn(s.billing)
	})
}

func TestAnErasureIsNotCompleteWithoutTheRightToReadTheReports(t *testing.T) {
	t.Parallel()
	d := dialecttest.Postgres(t)
	d.NeedSuperuser(t)
	admin, role := d.Migrated(t, dialect.SetInbox), d.Schema()
	exec := func(statements string) {
		if _, err := admin.ExecContext(context.WithoutCancel(t.Context()), strings.ReplaceAll(statements, "$role", role)); err != nil {
			t.Fatal(err)
		}
	}
	exec(`CREATE ROLE $role; GRANT USAGE ON SCHEMA $role TO $role; GRANT ALL ON ALL TABLES IN SCHEMA $role TO $role; REVOKE ALL ON seambus_rates FROM $role`)
	t.Cleanup(func() { exec(`DROP OWNED BY $role; DROP ROLE $role`) })
	d.DSN += "&role=" + role
	billing := erase.Service{Name: "billing", Inbox: d.Open(t), Subscriptions: []transport.Subscription{{Topic: "customers", Group: "billing"}}}
	r, err := erase.Events(t.Context(), []erase.Service{billing}, signed(erase.Order{Keys: []string{"a"}}))
	if err != nil || r.Complete || !strings.Contains(fmt.Sprint(r), "grant SELECT and UPDATE on seambus_rates") {
		t.Errorf("got %+v, %v", r, err)
	}
}
