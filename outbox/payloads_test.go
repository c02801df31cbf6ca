package outbox_test

import (
	"context"
	"database/sql"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/claimcheck"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/payload"
)

// downBucket rejects uploads while down is true.
type downBucket struct {
	claimcheck.Memory
	down atomic.Bool
}

func (b *downBucket) Put(ctx context.Context, name string, data []byte) error {
	if b.down.Load() {
		return errors.New("503")
	}
	return b.Memory.Put(ctx, name, data)
}

func largeNote(key string) note { return note{Key: key, ID: key, Pad: strings.Repeat("x", 2000)} }

// duringStoreOutage starts a relay for broker, with a large event whose uploads fail.
func duringStoreOutage(t *testing.T, broker *fake) (box *outbox.Outbox, bucket *downBucket, rows func(where string) int) {
	t.Helper()
	db, bucket := openDB(t), new(downBucket)
	bucket.down.Store(true)
	broker.limits.MessageBytes = 2000
	box = newBox(t, db, broker, outbox.WithPayloadStore(payload.Store{Bucket: bucket}), outbox.WithLeaseTTL(longLease))
	record(t, box, largeNote("a"))
	start(t, t.Context(), box)
	return box, bucket, func(where string) int { return count(t, db, where) }
}

func TestRowIsPublishedWithinTenSecondsAfterALongStoreOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		broker := newFake()
		_, bucket, rows := duringStoreOutage(t, broker)
		await.Virtual(15 * time.Minute)
		if rows("state = 1 AND attempts > 80") != 1 {
			t.Error("the row is not retried every ten seconds")
		}
		bucket.down.Store(false)
		await.Virtual(10 * time.Second)
		if n := len(broker.all()); n != 1 {
			t.Errorf("the broker has %d events, want 1", n)
		}
	})
}

func TestFailedUploadDoesNotEndTheOutageOfTheBroker(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var down atomic.Bool
		down.Store(true)
		broker := timingOut(&down, 0)
		box, _, rows := duringStoreOutage(t, broker)
		await.Virtual(time.Second)
		check(t, box.InTx(t.Context(), func(tx *sql.Tx) error { return box.Record(t.Context(), tx, urgent, keyed("b", 1)...) }))
		await.Virtual(5 * time.Second)
		record(t, box, largeNote("c")) // it becomes a probe, because its topic has not failed yet
		for range 60 {
			if await.Virtual(time.Second); !box.Stats().Paused || rows("event_id = 'b-1' AND attempts = 0") != 1 {
				t.Fatalf("stats %+v, want a pause that counts no attempts for the small event", box.Stats())
			}
		}
		down.Store(false)
		await.Virtual(10 * time.Second)
		if n := len(broker.all()); n != 1 {
			t.Errorf("the broker has %d events, want the small one", n)
		}
	})
}
