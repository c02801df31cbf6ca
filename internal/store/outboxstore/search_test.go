package outboxstore_test

import (
	"crypto/rand"
	"slices"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	store "github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestListsFindTheSameRowsAsAScan(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db, o := newOutbox(t, d)
		// Each 97th row is rare, and has any state. The last 30 rows and each 388th one are young.
		const old = `{ago CASE WHEN n % 388 = 0 OR n >= 2470 THEN 0 ELSE 7200000000 END}`
		d.Exec(t, db, `INSERT INTO seambus_outbox (event_id, topic, type, partition_key, payload, state, created_at, published_at)
SELECT concat('e', n), CASE n % 97 WHEN 0 THEN concat('rare', n % 2) ELSE 'busy' END, 'x', CASE n % 97 WHEN 0 THEN concat('k', n % 3) ELSE '' END,
  {sqlite x}'', CASE n % 97 WHEN 0 THEN n % 5 ELSE 3 END, `+old+`, `+old+` FROM `+dialecttest.Numbers(2500))
		d.Exec(t, db, `UPDATE seambus_outbox SET published_at = NULL{mysql , blocked_key = CASE WHEN state > 0 THEN concat(topic, 0x00, partition_key) END}
WHERE state < 3`)
		all, err := o.Operations.List(t.Context(), store.Filter{Limit: 2500})
		check(t, err)
		hourAgo := time.Now().Add(-time.Hour)
		for _, f := range []store.Filter{
			{}, {Key: "k1"}, {Key: "k1", Topic: "rare0"}, {Topic: "rare1"}, {Topic: "busy"}, {Since: hourAgo}, {Since: hourAgo, Topic: "rare0"},
			{Topic: "rare0", After: 300, UpTo: 2200}, {Key: "k0", Until: hourAgo}, {Topic: "unknown"},
		} {
			for _, f.State = range []string{"", "pending", "held", "failed", "published", "discarded"} {
				for _, f.Newest = range []bool{false, true} {
					f.Limit = 9
					got, err := o.Operations.List(t.Context(), f)
					check(t, err)
					if want := selected(all, f); !slices.Equal(selected(got, store.Filter{Limit: len(got)}), want) {
						t.Errorf("%+v: got %v, want the rows %v", f, got, want)
					}
				}
			}
		}
	})
}

// selected returns the numbers of the rows that f selects.
func selected(rows []store.Detail, f store.Filter) (seqs []int64) {
	is := func(want, got string) bool { return want == "" || want == got }
	for i := range rows {
		r := &rows[i]
		inTime := !r.Recorded.Before(f.Since) && (f.Until.IsZero() || r.Recorded.Before(f.Until))
		if is(f.State, r.State) && is(f.Topic, r.Topic) && is(f.Key, r.Key) && inTime && r.Sequence > f.After && (f.UpTo == 0 || r.Sequence <= f.UpTo) {
			seqs = append(seqs, r.Sequence)
		}
	}
	if f.Newest {
		slices.Reverse(seqs)
	}
	return seqs[:min(len(seqs), f.Limit)]
}

// Another program may insert such a key. If its row could not be marked, a relay would publish it forever.
func TestRowWithAKeyThatIsTooLongForAnIndexIsMarkedAndFound(t *testing.T) {
	t.Parallel()
	db, o := newOutbox(t, dialecttest.Postgres(t))
	var key string
	for len(key) < 6000 {
		key += rand.Text()
	}
	_, err := o.Writer.Insert(t.Context(), db, []store.Row{{ID: "a", Topic: "t", Type: "x", Key: key}, {ID: "b", Topic: "t", Type: "x", Key: key + "b"}})
	check(t, err)
	_, err = db.ExecContext(t.Context(), `UPDATE seambus_outbox_leases SET owner = 'relay', token = 1`)
	check(t, err)
	_, err = o.Marks.Mark(t.Context(), 1, 0, dialect.List{1, 2}, false)
	check(t, err)
	if found, err := o.Operations.List(t.Context(), store.Filter{State: "published", Key: key, Limit: 9}); err != nil || len(found) != 1 {
		t.Errorf("%d rows, %v, want 1", len(found), err)
	}
}
