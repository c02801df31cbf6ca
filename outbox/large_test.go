package outbox_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

const largePayload = 50_000

// countLargePayloads returns a migrated database, and the number of large payloads that it has sent.
func countLargePayloads(t *testing.T, d dialecttest.Database) (*sql.DB, *atomic.Int64) {
	t.Helper()
	d.Migrated(t, dialect.SetOutbox)
	var read atomic.Int64
	return d.Hooked(t, dialecttest.Hooks{Row: func(row []driver.Value) {
		if slices.ContainsFunc(row, func(v driver.Value) bool { b, _ := v.([]byte); return len(b) > largePayload }) {
			read.Add(1)
		}
	}}), &read
}

func TestRelayReadsTheLargePayloadOfALateCommitOnce(t *testing.T) {
	t.Parallel()
	db, read := countLargePayloads(t, dialecttest.Postgres(t))
	var stuck atomic.Bool
	f, release := newFake(), make(chan struct{})
	f.onCall = func(_ context.Context, _ string, msgs []*message.Message) error {
		if transport.Key(msgs[0]) == "stuck" {
			stuck.Store(true)
			<-release
		}
		return nil
	}
	box := newBox(t, db, f, outbox.WithLeaseTTL(longLease))
	start(t, t.Context(), box)
	defer close(release)
	record(t, box, keyed("stuck", 200)...) // with so many rows in flight, the relay reads from its cursor
	await.That(t, "the first call has begun", stuck.Load)
	late := begin(t, db)
	check(t, box.Record(t.Context(), late, notes, note{Key: "late", Pad: strings.Repeat("x", largePayload)}))
	record(t, box, note{Key: "other"})
	f.await(t, 1)
	check(t, late.Commit())
	f.await(t, 2)
	if n := read.Load(); n != 1 {
		t.Errorf("the database has sent the payload %d times", n)
	}
}

func TestRelayDoesNotReadTheLargePayloadsInFlightAgain(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		const events = 3
		db, read := countLargePayloads(t, d)
		var sending atomic.Int64
		f, release := newFake(), make(chan struct{})
		f.onCall = func(_ context.Context, _ string, msgs []*message.Message) error {
			sending.Add(int64(len(msgs)))
			<-release
			return nil
		}
		box := newBox(t, db, f, outbox.WithLeaseTTL(longLease))
		stop := start(t, t.Context(), box)
		for n := range int64(events) {
			record(t, box, note{Key: fmt.Sprint(n), Pad: strings.Repeat("x", largePayload)})
			await.That(t, "the event is in flight", func() bool { return sending.Load() > n })
		}
		close(release)
		check(t, stop())
		if n := read.Load(); n != events {
			t.Errorf("the database has sent %d payloads for %d events", n, events)
		}
	})
}
