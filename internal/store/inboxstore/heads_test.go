package inboxstore_test

import (
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
	store "github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func openAlone(t *testing.T, d dialecttest.Database) (*sql.DB, *store.Store) {
	t.Helper()
	db := d.Migrated(t, dialect.SetInbox)
	db.SetMaxOpenConns(1)
	of, err := dialect.For(db)
	check(t, err)
	s, err := store.Open(t.Context(), db, of, sql.LevelDefault)
	check(t, err)
	return db, s
}

// Each key spells its events: ready, held, large, waiting, dead and blocking, or stale. The result lists the
// linked events, and ends with a period if the lane is known to end there.
func TestHeadsLinkOnlyEventsThatWaitForTheirTurn(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	db, s := openAlone(t, dialecttest.Postgres(t))
	want := map[string]string{
		"r": "0.", "rhr": "012.", "rsr": "02.", "rrrrrrrr": "01234567", "rrrrrrrrr": "01234567",
		"rdr": "0", "rlr": "0", "rwr": "0", "dr": "0", "lr": "0", "wr": "0",
	}
	states := map[rune]string{'r': "ready", 'h': "held", 'l': "ready", 'w': "ready", 'd': "dead", 's': "stale"}
	var lanes []store.Lane
	tx, err := db.BeginTx(ctx, nil)
	check(t, err)
	for key := range want {
		lanes = append(lanes, store.Lane{Group: "search", Topic: "orders", Key: key})
		check(t, s.Lanes.Replay(ctx, tx, lanes[len(lanes)-1]))
		for n, kind := range key {
			p := &store.Parked{Lane: key, State: states[kind], Holds: kind == 'd'}
			p.DeadLetter = event.DeadLetter{Group: "search", Topic: "orders", ID: fmt.Sprint(key, n), Handler: string(kind), Message: new(message.Message)}
			if kind == 'l' {
				p.Message.Payload = make([]byte, 5000)
			}
			check(t, s.Parked.Append(ctx, tx, p))
		}
	}
	_, err = tx.ExecContext(ctx, `UPDATE seambus_parked SET waiting = '{}' WHERE handler = 'w'`)
	check(t, errors.Join(err, tx.Commit()))
	leases, err := s.Lanes.Lease(ctx, time.Hour, lanes...)
	check(t, err)
	heads, err := s.Lanes.Heads(ctx, leases, true)
	check(t, err)
	got := make(map[string]string)
	for key, h := range heads {
		for ; h != nil; h = h.Next {
			if got[key] += strings.TrimPrefix(h.ID, key); h.Last {
				got[key] += "."
			}
		}
	}
	if !maps.Equal(got, want) || heads["lr"].Partial {
		t.Errorf("got %v, want %v and the whole large first event", got, want)
	}
}

// A session keeps the plan that it has made while the table was nearly empty.
func TestHeadsReadFewEventsOfALaneThatHasGrown(t *testing.T) {
	t.Parallel()
	for name, analyzed := range map[string]bool{"new": false, "analyzed": true} {
		t.Run(name, func(t *testing.T) {
			ctx, d := t.Context(), dialecttest.PostgresAlone(t, "plans")
			db, s := openAlone(t, d)
			d.Exec(t, db, `ALTER TABLE seambus_parked SET (autovacuum_enabled = off)`)
			d.Exec(t, db, `INSERT INTO seambus_held (grp, topic, partition_key, state, since)
SELECT 'search', 'orders', concat('k', n % 2), 'replay', {now} FROM `+dialecttest.Numbers(2))
			park := func(n int) {
				d.Exec(t, db, `INSERT INTO seambus_parked (event_id, `+copied+`)
SELECT gen_random_uuid(), 'search', 'orders', concat('k', n % 2), '', '', '', '', '{}', '', 'ready', 0, '', '', '[]', 0 FROM `+dialecttest.Numbers(n))
			}
			if park(2); analyzed {
				d.Analyze(t, db)
			}
			leases, err := s.Lanes.Lease(ctx, time.Hour, store.Lane{Group: "search", Topic: "orders", Key: "k0"}, store.Lane{Group: "search", Topic: "orders", Key: "k1"})
			check(t, err)
			read := func() error {
				_, err := s.Lanes.Heads(ctx, leases, true)
				return err
			}
			dialecttest.WantKeptPlans(t, db, func() { check(t, read()) })
			park(3000)
			d.WantFewReads(t, db, "heads", 200, read)
		})
	}
}
