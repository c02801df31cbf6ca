package released_test

import (
	"database/sql"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/private"
	"github.com/seambus/seambus/internal/systest/released/write/notes"
	"github.com/seambus/seambus/verify"
)

// The databases are those of write/again.go.

func TestReleasedOrdersToHandleEventsAgainFinish(t *testing.T) {
	t.Parallel()
	eachDatabase(t, "again", func(t *testing.T, db *sql.DB) {
		s := newScene(t, db)
		unfinished, err := s.in.UnfinishedBackfills(t.Context())
		if err != nil || len(unfinished) != 1 || unfinished[0].Group != "search" {
			t.Fatalf("unfinished: %+v, %v, want the order for group search", unfinished, err)
		}
		if _, remedy := private.Of((*inbox.Inbox)(nil)).Explain(unfinished[0]); !strings.Contains(remedy, "--again") {
			t.Errorf("the remedy %q is that for another kind of backfill", remedy)
		}
		n, err := s.in.HandleAgain(t.Context(), "search", "plain", s.op.History("plain", time.Time{}), "dan", "the first try was interrupted")
		if err != nil || n != 2 {
			t.Errorf("the repeated order: %d events, %v, want 2", n, err)
		}
		readBilling(t, db)
		_, err = s.in.TryNow(t.Context(), inbox.Order{Filter: inbox.Filter{Group: "billing", ID: "a-1"}, By: "dan", Why: "the account exists"})
		check(t, err)

		want := make(arrived)
		for _, group := range []string{"crm", "search", "billing"} {
			s.consume(t, s.log, notes.Plain, group, bus.WithInbox(s.in))
			want[group] = map[string][]int{"a": {1, 2, 3}}
		}
		s.await(t, want)
		s.awaitParked(t, map[string]string{})
	})
}

// readBilling reads what only changes the judgement of status and verify.
func readBilling(t *testing.T, db *sql.DB) {
	t.Helper()
	read := func(into any, query string) {
		var text []byte
		check(t, db.QueryRowContext(t.Context(), query).Scan(&text))
		check(t, json.Unmarshal(text, into))
	}
	var waiting consume.Waiting
	read(&waiting, `SELECT waiting FROM seambus_parked WHERE grp = 'billing' AND event_id = 'a-1'`)
	if !waiting.BySchedule {
		t.Errorf("%+v does not say that the retry policy chose the delay", waiting)
	}
	var types consume.Types
	read(&types, `SELECT types FROM seambus_retentions WHERE grp = 'billing' AND topic = 'plain'`)
	if types.Service != "/accounts" || types.Sure["revision"] == 0 {
		t.Errorf("%+v lacks the service, or until when the group has ignored revisions", types)
	}
}

func TestReleasedChecksumsTellAReusedIDFromACopy(t *testing.T) {
	t.Parallel()
	eachDatabase(t, "reused", func(t *testing.T, db *sql.DB) {
		s := newScene(t, db)
		s.awaitParked(t, map[string]string{"repaired-1": inbox.StateStale})
		shop := verify.Service{Name: "shop", Outboxes: []verify.Outbox{{DB: db}}, Inbox: db, Transport: s.log}
		report, err := verify.Repair(t.Context(), []verify.Service{shop}, verify.Options{Until: notes.Future},
			verify.Order{By: "dan", Why: "the database was restored"})
		check(t, err)
		if g := report.Groups; len(g) != 1 || g[0].Reused != 1 || g[0].Applied != 1 {
			t.Errorf("verify: %+v, want a reused id and an applied event", report)
		}
		s.awaitParked(t, map[string]string{"repaired-1": inbox.StateStale, "dropped-1": inbox.StateStale})

		_, err = s.in.Redrive(t.Context(), inbox.Order{Stale: true, By: "dan", Why: "these are other events"})
		check(t, err)
		s.consume(t, s.log, notes.Plain, "crm", bus.WithInbox(s.in))
		s.await(t, arrived{"crm": {"repaired": {1}, "dropped": {1}}})
		s.awaitParked(t, map[string]string{})
	})
}
