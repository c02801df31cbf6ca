package released_test

import (
	"context"
	"database/sql"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/ops/status"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/watchstore"
	"github.com/seambus/seambus/internal/systest/released/write/notes"
	"github.com/seambus/seambus/internal/testkit/await"
)

// The databases are those of write/watched.go.

func TestReleasedCopiesForWatchersAreReadAndContinued(t *testing.T) {
	t.Parallel()
	eachDatabase(t, "watched", func(t *testing.T, db *sql.DB) {
		s := newScene(t, db)
		s.deliverAgain(t)
		b, err := bus.New(s.log, bus.WithInbox(s.in), bus.WithOutbox(s.box), bus.WithSource("shop"))
		check(t, err)
		bus.Watch(b, notes.Plain, func(_ context.Context, n notes.Note) { s.note("watcher", n.Key, n.N) },
			bus.OnMissed(func(context.Context) { t.Error("the watcher was told of missed events") }))

		copies, err := watchstore.Find(t.Context(), db)
		check(t, err)
		page, err := copies.Read(t.Context(), watchstore.Topic{Group: "shop-watch", Name: notes.Plain.Name()}, watchstore.Position{})
		check(t, err)
		var got []string
		for _, c := range page.Copies {
			got = append(got, c.UUID+" "+c.Key+" "+string(c.Payload))
		}
		if diff := cmp.Diff([]string{`a-1 a {"key":"a","n":1}`, `a-2 a {"key":"a","n":2}`}, got); diff != "" {
			t.Errorf("the copies, -want +got:\n%s", diff)
		}

		start(t, b)
		s.record(t, notes.Plain, notes.Note{Key: "a", N: 3})
		s.await(t, arrived{"watcher": {"a": {3}}})
	})
}

func TestReleasedSummariesOfFailingEventsAreRead(t *testing.T) {
	t.Parallel()
	eachDatabase(t, "failing", func(t *testing.T, db *sql.DB) {
		s := newScene(t, db)
		service := fleet.Service{Name: "shop", Inbox: fleet.InboxOf(s.in)}
		s.consume(t, s.log, notes.Plain, "billing", bus.WithInbox(s.in))
		var groups []*status.Group
		await.That(t, "a process of this version reports beside that of the release", func() bool {
			groups = status.NewWatcher([]fleet.Service{service}).Look(t.Context()).Groups
			return len(groups) == 1 && len(groups[0].Processes) > 0
		})
		if f := groups[0].Failing; f.Events != 2 || len(f.Causes) != 1 || f.Causes[0].Title != "the bank is closed" {
			t.Errorf("the failing events are %+v, want two with the release's cause", f)
		}
	})
}

func TestReleasedSummariesNameASilentProcess(t *testing.T) {
	t.Parallel()
	eachDatabase(t, "failing", func(t *testing.T, db *sql.DB) {
		var want []string
		if has(t, db, `seambus_rates WHERE shares LIKE '%"renewal"%'`) { // since v0.9.0
			want = []string{"host/1 is silent"}
		}
		d, err := dialect.For(db)
		check(t, err)
		billing := inboxstore.Subscription{Group: "billing", Topic: notes.Plain.Name()}
		reported, err := inboxstore.NewSummaries(db, d).Reported(t.Context(), []inboxstore.Subscription{billing})
		check(t, err)
		var got []string
		for _, process := range reported[billing].Silent {
			got = append(got, process.Host+" is silent")
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("the warnings, -want +got:\n%s", diff)
		}
	})
}

func has(t *testing.T, db *sql.DB, rows string) bool {
	t.Helper()
	var n int
	check(t, db.QueryRowContext(t.Context(), `SELECT count(*) FROM `+rows).Scan(&n))
	return n > 0
}
