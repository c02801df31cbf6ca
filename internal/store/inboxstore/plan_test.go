package inboxstore_test

import (
	"crypto/rand"
	"database/sql"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
	store "github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// The table of parked events is nearly empty until an incident or a repair fills it. A session of
// PostgreSQL keeps the plans that it has made before.
func TestParkingKeepsPlansThatSuitAGrowingTable(t *testing.T) {
	t.Parallel()
	const grow = `INSERT INTO seambus_parked (event_id, ` + copied + `)
SELECT gen_random_uuid(), ` + copied + ` FROM (SELECT * FROM seambus_parked LIMIT 1) one, generate_series(1, 8000)`
	for name, analyzed := range map[string]bool{"new": false, "analyzed": true} {
		t.Run(name, func(t *testing.T) {
			d := dialecttest.PostgresAlone(t, "plans")
			db := d.Migrated(t, dialect.SetInbox)
			db.SetMaxOpenConns(1)
			d.Exec(t, db, `ALTER TABLE seambus_parked SET (autovacuum_enabled = off)`)
			of, err := dialect.For(db)
			check(t, err)
			s, err := store.Open(t.Context(), db, of, sql.LevelDefault)
			check(t, err)
			park := func() { parkTwice(t, s, db) }
			for range 3 {
				park()
			}
			if analyzed {
				d.Analyze(t, db)
			}
			dialecttest.WantKeptPlans(t, db, park)
			small := d.Blocks(t, db, park)
			d.Exec(t, db, grow)
			// The indexes have become deeper, and one of the calls may split their pages.
			if large := min(d.Blocks(t, db, park), d.Blocks(t, db, park), d.Blocks(t, db, park)); large > 3*small {
				t.Errorf("%d blocks in the large table and %d in the small one, want at most three times as many", large, small)
			}
		})
	}
}

// parkTwice parks a new event and its copy, looks for it, and makes it a dead letter.
func parkTwice(t *testing.T, s *store.Store, db *sql.DB) {
	t.Helper()
	ctx := t.Context()
	p := &store.Parked{Lane: "k", State: "held"}
	p.DeadLetter = event.DeadLetter{Group: "search", Topic: "orders", ID: rand.Text(), Message: new(message.Message)}
	tx, err := db.BeginTx(ctx, nil)
	check(t, err)
	defer func() { check(t, tx.Commit()) }()
	check(t, s.Parked.Append(ctx, tx, p))
	check(t, s.Parked.Append(ctx, tx, p))
	_, err = s.Parked.Find(ctx, tx, p.Event())
	check(t, err)
	_, _, err = s.Parked.Died(ctx, tx, p.Event())
	check(t, err)
	p.State = "dead"
	check(t, s.Parked.Put(ctx, tx, p))
}

// A replay's sets of lanes have any size. If the size changed the text of a statement, each session would
// plan it many times. The keys contain the special characters of an array literal.
func TestSetsOfAllSizesShareTheirPlans(t *testing.T) {
	t.Parallel()
	d := dialecttest.PostgresAlone(t, "plans")
	ctx, db := t.Context(), d.Migrated(t, dialect.SetInbox)
	db.SetMaxOpenConns(1)
	of, err := dialect.For(db)
	check(t, err)
	s, err := store.Open(ctx, db, of, sql.LevelDefault)
	check(t, err)
	transact := func(do func(*sql.Tx)) {
		tx, err := db.BeginTx(ctx, nil)
		check(t, err)
		do(tx)
		check(t, tx.Commit())
	}
	keys := []string{"NULL", `a","b`, `\`, "{}", " ä "}
	for len(keys) < store.MaxSet {
		keys = append(keys, fmt.Sprint(len(keys)))
	}
	lanes := make([]store.Lane, len(keys))
	transact(func(tx *sql.Tx) {
		for i, key := range keys {
			lanes[i] = store.Lane{Group: "search", Topic: "orders", Key: key}
			p := &store.Parked{Lane: key, State: "ready"}
			p.DeadLetter = event.DeadLetter{Group: "search", Topic: "orders", ID: key, Message: new(message.Message)}
			check(t, s.Parked.Append(ctx, tx, p))
			check(t, s.Lanes.Replay(ctx, tx, lanes[i]))
		}
	})
	replay := func(size int) (statements int) {
		leases, err := s.Lanes.Lease(ctx, time.Hour, lanes[:size]...)
		check(t, err)
		if heads, err := s.Lanes.Heads(ctx, leases, true); err != nil || len(heads) != size {
			t.Fatalf("%d heads, want %d: %v", len(heads), size, err)
		}
		transact(func(tx *sql.Tx) { check(t, s.Lanes.EndReplay(ctx, tx, leases...)) })
		check(t, db.QueryRowContext(ctx, `SELECT count(*) FROM pg_prepared_statements`).Scan(&statements))
		return statements
	}
	if small, large := replay(2), replay(store.MaxSet); large != small {
		t.Errorf("%d prepared statements after a large set, want the %d of a small one", large, small)
	}
	dialecttest.WantKeptPlans(t, db, func() { replay(20) })
}

// A redrive is rare, so its sessions have no plans yet. A statement with parameters for each dead letter
// would be planned for each page. The values contain the special characters of an array literal.
func TestRedrivesOfAllSizesShareTheirStatements(t *testing.T) {
	t.Parallel()
	ctx, db := t.Context(), dialecttest.Postgres(t).Migrated(t, dialect.SetInbox)
	db.SetMaxOpenConns(1)
	of, err := dialect.For(db)
	check(t, err)
	s, err := store.Open(ctx, db, of, sql.LevelDefault)
	check(t, err)
	redrive := func(names ...string) (statements int) {
		var letters []*store.Parked
		for _, name := range names {
			p := &store.Parked{Lane: name, State: "dead", Holds: true}
			p.DeadLetter = event.DeadLetter{Group: "search", Topic: "orders", ID: name, Key: name, Message: new(message.Message)}
			check(t, s.Parked.Put(ctx, db, p))
			check(t, db.QueryRowContext(ctx, `SELECT max(seq) FROM seambus_parked`).Scan(&p.Sequence))
			letters = append(letters, p)
		}
		tx, err := db.BeginTx(ctx, nil)
		check(t, err)
		check(t, s.Parked.ChangeAll(ctx, tx, letters, store.Redrive, func() error {
			check(t, s.Parked.Decide(ctx, tx, store.Redrive, letters...))
			return s.Audit.NoteAll(ctx, tx, "ada", "why?", "redrive", letters, func(p *store.Parked) string { return p.ID })
		}))
		check(t, tx.Commit())
		check(t, db.QueryRowContext(ctx, `SELECT count(*) FROM pg_prepared_statements`).Scan(&statements))
		return statements
	}
	names := []string{"first", "second", "NULL", `a","b`, `\`, "{}", " ä "}
	if small, large := redrive(names[:2]...), redrive(names[2:]...); large != small {
		t.Errorf("%d prepared statements after a large set, want the %d of a small one", large, small)
	}
	audit, err := s.Audit.List(ctx, 0, 100)
	check(t, err)
	due, err := s.Lanes.Due(ctx, "search", "orders", 100)
	check(t, err)
	if len(audit) != len(names) || len(due) != len(names) {
		t.Fatalf("%d audit entries and %d due keys, want %d of each", len(audit), len(due), len(names))
	}
	for i, a := range audit {
		if name := names[i]; a.ID != name || a.Key != name || a.Detail != name || a.Source != "" || !slices.Contains(due, name) {
			t.Errorf("%q has the audit entry %+v, and the due keys are %q", name, a, due)
		}
	}
}
