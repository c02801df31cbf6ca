package outbox_test

import (
	"context"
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
)

func TestRelayDoesNotReadTheLargePayloadsInFlightAgain(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		const events, size = 3, 50_000
		d.Migrated(t, dialect.SetOutbox)
		var read, sending atomic.Int64
		db := d.Hooked(t, dialecttest.Hooks{Row: func(row []driver.Value) {
			if slices.ContainsFunc(row, func(v driver.Value) bool { b, _ := v.([]byte); return len(b) > size }) {
				read.Add(1)
			}
		}})
		f, release := newFake(), make(chan struct{})
		f.onCall = func(_ context.Context, _ string, msgs []*message.Message) error {
			sending.Add(int64(len(msgs)))
			<-release
			return nil
		}
		box := newBox(t, db, f, outbox.WithLeaseTTL(longLease))
		stop := start(t, t.Context(), box)
		for n := range int64(events) {
			record(t, box, note{Key: fmt.Sprint(n), Pad: strings.Repeat("x", size)})
			await.That(t, "the event is in flight", func() bool { return sending.Load() > n })
		}
		close(release)
		check(t, stop())
		if n := read.Load(); n != events {
			t.Errorf("the database has sent %d payloads for %d events", n, events)
		}
	})
}
