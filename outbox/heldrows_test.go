package outbox_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// keyless returns n events without a key. Their ids are a name and a number.
func keyless(name string, n int) []event.Event {
	events := make([]event.Event, n)
	for i := range events {
		events[i] = note{ID: fmt.Sprint(name, i)}
	}
	return events
}

// recordHeld records events, and holds them as a relay would that has then stopped.
func recordHeld(t *testing.T, d dialecttest.Database, db *sql.DB, box *outbox.Outbox, events []event.Event) {
	t.Helper()
	for some := range slices.Chunk(events, 1000) {
		record(t, box, some...)
	}
	d.Exec(t, db, `UPDATE seambus_outbox SET state = 1{mysql , blocked_key = CONCAT(topic, 0x00, partition_key)} WHERE state = 0`)
	d.Analyze(t, db)
}

// insertHeld adds held rows that were never pending, so that a count includes no dead index entries.
func insertHeld(t *testing.T, d dialecttest.Database, db *sql.DB, key string, n int) {
	t.Helper()
	d.Exec(t, db, `INSERT INTO seambus_outbox (event_id, source, topic, type, partition_key, payload, shard, state, created_at{mysql , blocked_key})
SELECT concat('`+fmt.Sprint(n)+`.', n), 's', 'notes', 'x', $1, '', 1, 1, {now}{mysql , CONCAT('notes', 0x00, $1)} FROM `+dialecttest.Numbers(n), key)
	d.Analyze(t, db)
}

// eachDatabaseInBubble is eachDialectInBubble for tests that count or intercept statements.
func eachDatabaseInBubble(t *testing.T, fn func(t *testing.T, d dialecttest.Database, db *sql.DB)) {
	t.Helper()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		inBubble(t, d, func(t *testing.T, db *sql.DB) { fn(t, d, db) })
	})
}

func TestAStartAndARetryReadNoMoreOfALargerBacklog(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	eachDatabaseInBubble(t, func(t *testing.T, d dialecttest.Database, db *sql.DB) {
		db.SetMaxOpenConns(1)
		f := newFake()
		var refusing atomic.Bool
		f.onOne = func(msg *message.Message) error {
			if transport.Key(msg) == "busy" || refusing.Load() {
				return transport.ErrRefused
			}
			return nil
		}
		box := newBox(t, db, f, outbox.WithLeaseTTL(longLease))
		op, err := box.Operator()
		check(t, err)
		var reads []int64
		for round, rows := range []int{500, 10_000} {
			insertHeld(t, d, db, "busy", rows)
			id := fmt.Sprint("other", round)
			record(t, box, note{Key: id, ID: id})
			refusing.Store(true)
			reads = append(reads, d.Reads(t, db, func() {
				stop := start(t, t.Context(), box)
				await.Virtual(time.Second)
				refusing.Store(false)
				if n, err := op.Retry(t.Context(), outbox.Order{Filter: outbox.Filter{ID: id}, By: "test", Why: "test"}); n != 1 || err != nil {
					t.Fatalf("retried %d rows, %v", n, err)
				}
				f.awaitVirtual(t, round+1)
				check(t, stop())
			}))
		}
		if reads[1] > reads[0]*3/2 {
			t.Errorf("%d reads behind 500 rows, and %d behind 10,500", reads[0], reads[1])
		}
	})
}

func TestARowWithoutAKeyCostsNoMoreInALargerBacklog(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.Long(t)
	t.Parallel()
	eachDatabaseInBubble(t, func(t *testing.T, d dialecttest.Database, db *sql.DB) {
		db.SetMaxOpenConns(1)
		var perRow []float64
		for _, rows := range []int{1000, 10_000} {
			f := newFake()
			box := newBox(t, db, f, outbox.WithInFlight(100), outbox.WithLeaseTTL(longLease))
			insertHeld(t, d, db, "", rows)
			reads := d.Reads(t, db, func() {
				stop := start(t, t.Context(), box)
				f.awaitVirtual(t, rows)
				check(t, stop())
			})
			perRow = append(perRow, float64(reads)/float64(rows))
		}
		if perRow[1] > 1.5*perRow[0] {
			t.Errorf("%.1f reads for each of 1,000 rows, and %.1f for each of 10,000", perRow[0], perRow[1])
		}
	})
}

// Most rows wait for their retry. The due ones are between them and at the end.
func TestAStartFetchesNoWaitingRowWithoutAKey(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	eachDatabaseInBubble(t, func(t *testing.T, d dialecttest.Database, db *sql.DB) {
		const rows, due = 10_000, 20
		var fetched, statements atomic.Int64
		hooked := d.Hooked(t, dialecttest.Hooks{
			Before: func(_ context.Context, text string, _ []driver.NamedValue) error {
				if strings.Contains(text, "seambus_outbox_blocked") || strings.Contains(text, "state IN (1, 2)") {
					statements.Add(1)
				}
				return nil
			},
			Row: func(values []driver.Value) {
				if slices.ContainsFunc(values, func(v driver.Value) bool { return fmt.Sprintf("%s", v) == "notes" }) {
					fetched.Add(1)
				}
			},
		})
		f := newFake()
		box := newBox(t, hooked, f, outbox.WithLeaseTTL(longLease))
		insertHeld(t, d, db, "", rows)
		d.Exec(t, db, `UPDATE seambus_outbox SET available_at = {later $1}`, (24 * time.Hour).Microseconds())
		for round := range 2 {
			d.Exec(t, db, `UPDATE seambus_outbox SET available_at = {ago $1} WHERE seq % $2 = $3`, time.Hour.Microseconds(), rows/due, round)
			fetched.Store(0)
			statements.Store(0)
			stop := start(t, t.Context(), box)
			f.awaitVirtual(t, (round+1)*due)
			await.Virtual(time.Second)
			check(t, stop())
			if sent := len(f.ids()); sent != (round+1)*due {
				t.Errorf("%d rows were sent, want %d", sent, (round+1)*due)
			}
			if fetched.Load() > 2*due || statements.Load() > 50 {
				t.Errorf("%d rows were fetched by %d statements, want about the %d due ones by at most 50", fetched.Load(), statements.Load(), due)
			}
		}
	})
}

// After an outage each key of a topic has held rows, and new rows of a busy key arrive.
func TestNoStatementNamesThousandsOfKeys(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.Long(t)
	t.Parallel()
	eachDatabaseInBubble(t, func(t *testing.T, d dialecttest.Database, db *sql.DB) {
		const keys = 1200
		var most atomic.Int64
		hooked := d.Hooked(t, dialecttest.Hooks{Before: func(_ context.Context, text string, _ []driver.NamedValue) error {
			if named := int64(strings.Count(text, "NOT (partition_key")); named > most.Load() {
				most.Store(named)
			}
			return nil
		}})
		f, many, busy := newFake(), inTurns(keys, 2), keyed("busy", 1600)
		f.onCall = func(context.Context, string, []*message.Message) error {
			await.Work(time.Second)
			return nil
		}
		box := newBox(t, hooked, f, outbox.WithBatch(100), outbox.WithInFlight(4*keys), outbox.WithLeaseTTL(longLease))
		for round := range 2 {
			many, busy := many[round*keys:][:keys], busy[round*800:][:800]
			recordHeld(t, d, db, box, slices.Concat(many, busy[:500]))
			stop := start(t, t.Context(), box)
			await.Virtual(100 * time.Millisecond)
			record(t, box, busy[500:]...)
			wantEachOnceInOrder(t, f, slices.Concat(many, busy), round*(keys+800))
			check(t, stop())
		}
		if n := most.Load(); n == 0 || n > 200 {
			t.Errorf("the longest statement names %d keys, want some and at most 200", n)
		}
	})
}

// keylessBacklog is a relay behind held rows without a key. Its broker needs three seconds for them.
type keylessBacklog struct {
	*testing.T

	db     *sql.DB
	broker *fake
	box    *outbox.Outbox
	stop   func() error
	name   string // begins the ids of this round

	refusal   atomic.Pointer[error] // of the row with the number 5
	hasRead   atomic.Bool           // held rows
	failsNext atomic.Bool           // the statement after the next read of held rows
}

func (b *keylessBacklog) relay(db *sql.DB) *outbox.Outbox {
	return newBox(b, db, b.broker, outbox.WithInFlight(40), outbox.WithWorkers(1), outbox.WithBackoff(time.Second, time.Second), outbox.WithLeaseTTL(longLease))
}

func (b *keylessBacklog) start() {
	b.hasRead.Store(false)
	b.stop = start(b, b.Context(), b.box)
}

func (b *keylessBacklog) sent(n int) bool {
	return slices.Contains(b.broker.ids(), fmt.Sprint(b.name, n))
}

// refuseOnce starts the relay, and returns when the broker has refused the row with the number 5.
func (b *keylessBacklog) refuseOnce(err error) {
	b.refusal.Store(&err)
	b.start()
	await.Virtual(450 * time.Millisecond) // the first call has ended
	if count(b, b.db, "state IN (1, 2) AND attempts = 1") != 1 {
		b.Fatal("the row was not refused")
	}
}

// The relay goes on where its last read has stopped. No row before that place may be left behind.
func TestEachRowWithoutAKeyLeavesItsBacklog(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	const rows = 300
	for name, disturb := range map[string]func(b *keylessBacklog) (more int){
		"a retry does not wait for the backlog": func(b *keylessBacklog) int {
			b.refuseOnce(errors.New("not now"))
			if await.Virtual(1500 * time.Millisecond); !b.sent(5) || b.sent(rows-1) {
				b.Errorf("the retry was sent: %t; the last row: %t", b.sent(5), b.sent(rows-1))
			}
			return 0
		},
		"a restart during a backoff": func(b *keylessBacklog) int {
			b.refuseOnce(errors.New("not now"))
			check(b.T, b.stop())
			b.start()
			if await.Virtual(1500 * time.Millisecond); !b.sent(5) || b.sent(rows-1) {
				b.Errorf("the retry was sent: %t; the last row: %t", b.sent(5), b.sent(rows-1))
			}
			return 0
		},
		"an operator retries a failed row": func(b *keylessBacklog) int {
			b.refuseOnce(transport.ErrRefused)
			op, err := b.box.Operator()
			check(b.T, err)
			_, err = op.Retry(b.Context(), outbox.Order{Filter: outbox.Filter{ID: b.name + "5"}, By: "test", Why: "test"})
			check(b.T, err)
			return 0
		},
		"another relay takes over": func(b *keylessBacklog) int {
			b.refuseOnce(errors.New("not now"))
			stopFirst := b.stop
			b.stop = start(b, b.Context(), b.relay(b.db))
			await.Virtual(500 * time.Millisecond)
			check(b.T, stopFirst())
			return 0
		},
		"new rows arrive": func(b *keylessBacklog) int {
			b.start()
			await.Virtual(time.Second)
			record(b, b.box, keyless(b.name+"new", 100)...)
			return 100
		},
		"a statement fails after the last read": func(b *keylessBacklog) int {
			b.start()
			await.Virtual(5 * time.Second)
			check(b.T, b.stop())
			record(b, b.box, keyless(b.name+"last", 3)...)
			execute(b.T, b.db, `UPDATE seambus_outbox SET state = 1 WHERE state = 0`)
			b.failsNext.Store(true)
			b.start()
			return 3
		},
		"a statement fails after each read": func(b *keylessBacklog) int {
			b.start()
			for range 100 {
				b.failsNext.Store(true)
				await.Virtual(100 * time.Millisecond)
			}
			b.failsNext.Store(false)
			return 0
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := dialecttest.SQLite(t)
			d.Migrated(t, dialect.SetOutbox)
			synctest.Test(t, func(t *testing.T) {
				b, want := newKeylessBacklog(t, d), 0
				for round := range 2 {
					b.name = fmt.Sprint("round", round, ".")
					recordHeld(t, d, b.db, b.box, keyless(b.name, rows))
					want += rows + disturb(b)
					b.wantEachOnce(want)
				}
			})
		})
	}
}

// Its number is below those of the held rows that the relay has already read.
func TestALateCommitWithoutAKeyLeavesItsBacklog(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		inBubble(t, d, func(t *testing.T, _ *sql.DB) {
			const rows = 300
			b := newKeylessBacklog(t, d)
			for round := range 2 {
				late, err := b.db.BeginTx(t.Context(), nil)
				check(t, err)
				check(t, b.box.Record(t.Context(), late, notes, note{ID: fmt.Sprint("late", round)}))
				record(t, b.box, keyless(fmt.Sprint("round", round, "."), rows)...)
				record(t, b.box, note{Key: "other", ID: fmt.Sprint("other", round)})
				b.start()
				if await.Virtual(time.Second); count(t, b.db, "state = 1") == 0 {
					t.Error("no row is held")
				}
				check(t, late.Commit())
				b.wantEachOnce((round + 1) * (rows + 2))
			}
		})
	})
}

func newKeylessBacklog(t *testing.T, d dialecttest.Database) *keylessBacklog {
	t.Helper()
	b := &keylessBacklog{T: t, db: d.Open(t), broker: newFake()}
	b.broker.onOne = func(msg *message.Message) error {
		await.Work(10 * time.Millisecond)
		if strings.HasSuffix(msg.UUID, ".5") {
			if err := b.refusal.Swap(nil); err != nil {
				return *err
			}
		}
		return nil
	}
	b.box = b.relay(d.Hooked(t, dialecttest.Hooks{Before: func(_ context.Context, text string, _ []driver.NamedValue) error {
		switch {
		case strings.Contains(text, "payload") && strings.Contains(text, "seambus_outbox_blocked"):
			b.hasRead.Store(true)
		case strings.HasPrefix(text, "SELECT changes") && b.hasRead.Swap(false) && b.failsNext.Swap(false):
			return errors.New("no answer")
		}
		return nil
	}}))
	return b
}

// wantEachOnce waits until no row is left, and stops the relay.
func (b *keylessBacklog) wantEachOnce(want int) {
	b.Helper()
	b.broker.awaitVirtual(b, want)
	await.Virtual(2 * time.Second)
	check(b.T, b.stop())
	ids := b.broker.ids()
	if different := len(slices.Compact(slices.Sorted(slices.Values(ids)))); len(ids) != want || different != want {
		b.Errorf("%d messages for %d events, want %d", len(ids), different, want)
	}
	if left := count(b, b.db, "state <> 3"); left > 0 {
		b.Errorf("%d rows are not published", left)
	}
}
