package outboxstore_test

import (
	"database/sql"
	"database/sql/driver"
	"fmt"
	"maps"
	"sync/atomic"
	"testing"
	"time"

	store "github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// addRows adds n held or failed rows of a key, which were recorded some time ago.
func addRows(t *testing.T, d dialecttest.Database, db *sql.DB, k store.Key, shard, n int, state store.State, ago time.Duration) {
	t.Helper()
	d.Exec(t, db, fmt.Sprintf(`INSERT INTO seambus_outbox (event_id, topic, type, partition_key, payload, shard, state, created_at{mysql , blocked_key})
SELECT concat('%d-', n), $1, 'x', $2, '', %d, %d, {ago $3}{mysql , CONCAT($1, 0x00, $2)} FROM `, time.Now().UnixNano(), shard, state)+dialecttest.Numbers(n),
		k.Topic, k.Key, ago.Microseconds())
}

func TestQuestionsAboutHeldRowsReadNoMoreOfALargerBacklog(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.Long(t)
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		ctx := t.Context()
		db, o := newOutbox(t, d)
		db.SetMaxOpenConns(1)
		tasks := map[string]func() error{
			"the blocked keys":      func() error { _, err := o.Unpublished.Blocked(ctx, -1, true); return err },
			"the age":               func() error { _, err := o.Unpublished.Oldest(ctx); return err },
			"the age of the topic":  func() error { _, err := o.Unpublished.OldestOf(ctx, "t"); return err },
			"the age of another":    func() error { _, err := o.Unpublished.OldestOf(ctx, "s"); return err },
			"the bounded count":     func() error { _, err := o.Unpublished.Depth(ctx, 100); return err },
			"the cause of the wait": func() error { _, err := o.Unpublished.OnlyBacklogs(ctx, time.Minute); return err },
		}
		grow := func(rows int) {
			for _, key := range []string{"", "a", "b"} {
				addRows(t, d, db, store.Key{Topic: "t", Key: key}, 1, rows, store.Held, 0)
			}
			d.Analyze(t, db)
		}
		grow(1000)
		small := make(map[string]int64)
		for name, task := range tasks {
			small[name] = d.Reads(t, db, func() { check(t, task()) })
		}
		grow(9000)
		for name, task := range tasks {
			d.WantFewReads(t, db, name, 2*small[name]+50, task)
		}
	})
}

// Each probe of the health asks for the age, and a topic's outage leaves a held key for each order.
func TestTheAgeFetchesNoRowForEachOfManyHeldKeys(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		const keys = 5000
		db, _ := newOutbox(t, d)
		d.Exec(t, db, `INSERT INTO seambus_outbox (event_id, topic, type, partition_key, payload, shard, state, created_at{mysql , blocked_key})
SELECT concat('e', n), 't', 'x', concat('k', n), '', 1, 1, {ago $1}{mysql , CONCAT('t', 0x00, 'k', n)} FROM `+dialecttest.Numbers(keys), 0)
		addRows(t, d, db, store.Key{Topic: "t", Key: "last"}, 1, 1, store.Held, time.Hour)
		addRows(t, d, db, store.Key{Topic: "u", Key: "last"}, 1, 1, store.Held, 3*time.Hour)
		var fetched atomic.Int64
		o := open(t, d.Hooked(t, dialecttest.Hooks{Row: func([]driver.Value) { fetched.Add(1) }}))
		ofAll, err := o.Unpublished.Oldest(t.Context())
		check(t, err)
		ofTopic, err := o.Unpublished.OldestOf(t.Context(), "t")
		check(t, err)
		if ofTopic.Before(ofAll.Add(90*time.Minute)) || ofTopic.After(ofAll.Add(150*time.Minute)) {
			t.Errorf("the oldest row is from %v, and that of the topic from %v, want two hours between them", ofAll, ofTopic)
		}
		if fetched.Load() >= keys {
			t.Errorf("two questions have fetched %d rows, want fewer than the %d keys", fetched.Load(), keys)
		}
	})
}

func TestAReadOfHeldRowsDoesNotPassThoseOfAnotherKey(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		const rows = 5000
		ctx := t.Context()
		db, o := newOutbox(t, d)
		db.SetMaxOpenConns(1)
		for _, key := range []string{"b", "", "a"} {
			addRows(t, d, db, store.Key{Topic: "t", Key: key}, 1, rows, store.Held, 0)
		}
		d.Analyze(t, db)
		first := func(*store.Row) bool { return false }
		d.WantFewReads(t, db, "a key", rows/2, func() error { return o.Unpublished.Waiting(ctx, "t", "a", 0, true, first) })
		d.WantFewReads(t, db, "no key", rows/2, func() error { return o.Unpublished.Keyless(ctx, "t", 0, 1<<40, time.Now(), -1, first) })
		d.WantFewReads(t, db, "a span", rows/2, func() error { _, err := o.Unpublished.KeylessSpan(ctx, "t", 0, 200, time.Now(), -1); return err })
	})
}

// A busy key's first rows are pending, and so are the newest rows of other keys.
func TestAReadOfPendingRowsDoesNotPassTheHeldOnesBetween(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		const first, held = 3000, 10_000
		ctx := t.Context()
		db, o := newOutbox(t, d)
		db.SetMaxOpenConns(1)
		pending := func(key string, n int) {
			d.Exec(t, db, `INSERT INTO seambus_outbox (event_id, topic, type, partition_key, payload, shard)
SELECT concat('`+key+`', n), '`+key+`', 'x', '`+key+`', '', 1 FROM `+dialecttest.Numbers(n))
		}
		pending("a", first)
		addRows(t, d, db, store.Key{Topic: "a", Key: "a"}, 1, held, store.Held, 0)
		pending("b", 1)
		d.Analyze(t, db)
		all := func(*store.Row) bool { return true }
		for name, task := range map[string]func() error{
			"the rows": func() error { return o.Unpublished.Pending(ctx, store.Floor{}, first-10, -1, 100, all) },
			"the numbers": func() error {
				_, err := o.Unpublished.PendingNumbers(ctx, store.Floor{}, first-10, 1<<40, -1, 100)
				return err
			},
			"a read ahead":       func() error { return o.Unpublished.PendingExcept(ctx, -1, store.Except{Topic: "a"}, 100, all) },
			"the age of a topic": func() error { _, err := o.Unpublished.OldestOf(ctx, "b"); return err },
		} {
			d.WantFewReads(t, db, name, held-1, task)
		}
	})
}

// The sizes let keys end before, at and after the end of a page. The names are neighbours in each collation.
func TestBlockedFindsTheFirstRowOfEachKey(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		const otherRange = 64 // a shard
		ctx := t.Context()
		db, o := newOutbox(t, d)
		all, held, ofRange := map[store.Key]store.BlockedKey{}, map[store.Key]store.BlockedKey{}, map[store.Key]store.BlockedKey{}
		sizes := []int{200, 1, 199, 150, 99, 300, 2}
		oldest := map[string]store.Key{}
		for _, topic := range []string{"t", "t.a", "T"} {
			for _, key := range []string{"", "a", "a ", "A", "a\x01", "aa", "ä", "😀"} {
				k, i := store.Key{Topic: topic, Key: key}, len(all)
				add := func(n int, state store.State, ago time.Duration) store.BlockedKey {
					addRows(t, d, db, k, i%2*otherRange, n, state, ago)
					var first int64
					check(t, db.QueryRowContext(ctx, fmt.Sprintf(`SELECT min(seq) FROM (SELECT seq FROM seambus_outbox ORDER BY seq DESC LIMIT %d) added`, n)).Scan(&first))
					return store.BlockedKey{Topic: topic, Key: key, Seq: first, State: state}
				}
				if i%3 == 0 && key != "" {
					all[k] = add(1, store.Failed, 1000*time.Hour)
				}
				oldest[topic] = k
				held[k] = add(sizes[i%len(sizes)], store.Held, time.Duration(i)*time.Hour)
				if _, failed := all[k]; !failed {
					all[k] = held[k]
				}
				if i%2 == 0 || key == "" {
					ofRange[k] = all[k]
				}
			}
		}
		want := func(ranges store.Mask, failed bool, want map[store.Key]store.BlockedKey) {
			t.Helper()
			found, err := o.Unpublished.Blocked(ctx, ranges, failed)
			check(t, err)
			got := map[store.Key]store.BlockedKey{}
			for _, b := range found {
				got[store.Key{Topic: b.Topic, Key: b.Key}] = b
			}
			if len(found) != len(want) || !maps.Equal(got, want) {
				t.Errorf("ranges %b, failed %t: got %v, want %v", ranges, failed, found, want)
			}
		}
		want(-1, true, all)
		want(-1, false, held)
		want(1, true, ofRange)
		want(0, true, nil)
		for topic, k := range oldest {
			var created int64
			check(t, o.Row(ctx, db, `SELECT {micros created_at} FROM seambus_outbox WHERE seq = $1`, held[k].Seq).Scan(&created))
			if since, err := o.Unpublished.OldestOf(ctx, topic); err != nil || since.UnixMicro() != created {
				t.Errorf("the oldest row of %s is from %v, %v; want %v", topic, since, err, time.UnixMicro(created))
			}
		}
		if since, err := o.Unpublished.OldestOf(ctx, "t."); err != nil || !since.IsZero() {
			t.Errorf("the oldest row of an empty topic is from %v, %v", since, err)
		}
	})
}
