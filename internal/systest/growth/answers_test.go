package growth_test

import (
	"database/sql"
	"slices"
	"testing"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/growthtest"
	"github.com/seambus/seambus/verify"
)

func filled(t *testing.T, d dialecttest.Database, events int) *sql.DB {
	t.Helper()
	db := d.Open(t)
	if err := growthtest.Fill(t.Context(), db, events); err != nil {
		t.Fatal(err)
	}
	return db
}

func TestComparisonOfAShortTimeFindsAStoppedRouterAndAnOrphan(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := filled(t, d, 1000)
		// A plain router does not store its topics. Its only id is old, and the first of its table.
		d.Exec(t, db, `UPDATE seambus_inbox SET grp = 'router' WHERE event_id = 'e2'`)
		d.Exec(t, db, `INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions) VALUES ('router', '', 0, 0, 0, 0)`)
		// The clock has gone back after the orphan was handled.
		d.Exec(t, db, `DELETE FROM seambus_outbox WHERE event_id = 'e960'`)
		d.Exec(t, db, `UPDATE seambus_inbox SET handled_at = {ago 7200000000} WHERE event_id = 'e970'`)
		r, err := verify.Compare(t.Context(), []verify.Service{{Name: "shop", Inbox: db, Outboxes: []verify.Outbox{{DB: db}}}},
			verify.Options{Since: time.Now().Add(-time.Hour), Topics: []string{"orders"}})
		if err != nil || len(r.Groups) != 2 {
			t.Fatalf("%+v, %v, want two groups", r, err)
		}
		if router, shipping := r.Groups[0], r.Groups[1]; router.Applied != 1 || router.Unknown != 48 || shipping.Orphans != 1 {
			t.Errorf("%+v, want the replayed event and 48 unknown ones for the router, and an orphan of shipping", r.Groups)
		}
	})
}

func TestLettersOfSeveralSubscriptionsAreListedInTheirOrder(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := filled(t, d, 300)
		d.Exec(t, db, `UPDATE seambus_parked SET grp = concat('g', seq % 2), topic = concat('t', seq % 3)`)
		in, err := inbox.New(db)
		if err != nil {
			t.Fatal(err)
		}
		list := func(f inbox.Filter, keep func(*inbox.Parked) bool) (seqs []int64) {
			for f.State, f.Limit = inbox.StateDead, 7; ; {
				page, err := in.Parked(t.Context(), f)
				if err != nil || len(page) > f.Limit {
					t.Fatalf("%d letters, %v", len(page), err)
				}
				for i := range page {
					if f.After = page[i].Sequence; keep(&page[i]) {
						seqs = append(seqs, f.After)
					}
				}
				if len(page) < f.Limit {
					return seqs
				}
			}
		}
		for _, f := range []inbox.Filter{{Group: "g1"}, {Topic: "t2"}, {Group: "g0", Topic: "t1"}} {
			want := list(inbox.Filter{}, func(p *inbox.Parked) bool {
				return (f.Group == "" || f.Group == p.Group) && (f.Topic == "" || f.Topic == p.Topic)
			})
			if got := list(f, func(*inbox.Parked) bool { return true }); len(want) < 8 || !slices.Equal(got, want) {
				t.Errorf("%+v: got %v, want %v", f, got, want)
			}
		}
	})
}
