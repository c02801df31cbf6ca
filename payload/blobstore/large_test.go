package blobstore_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/claimcheck"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/doctest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/payload"
	"github.com/seambus/seambus/payload/blobstore"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

func TestPageShowsTestedCode(t *testing.T) {
	t.Parallel()
	doctest.Same(t, 2, "../../docs/guide/large-payloads.md", "example_config_test.go", "testdata/seambus.yaml")
}

// raw is its own payload, so that tests control the size and spend no time on JSON.
type raw struct{ data []byte }

func (raw) EventType() string    { return "raw" }
func (raw) PartitionKey() string { return "key" }

type rawCodec struct{}

func (rawCodec) ContentType() string           { return "application/octet-stream" }
func (rawCodec) Marshal(v any) ([]byte, error) { return v.(raw).data, nil }
func (rawCodec) Unmarshal(data []byte, v any) error {
	v.(*raw).data = data
	return nil
}

var files = event.NewTopic("files", raw{}).WithCodec(rawCodec{})

func filled(size int, text string) raw { return raw{[]byte(strings.Repeat(text, size))} }

func must(tb testing.TB, err error) {
	if tb.Helper(); err != nil {
		tb.Fatal(err)
	}
}

// start runs a bus on a broker with a limit of 1 MiB. bucket and db may be nil.
func start(tb testing.TB, bucket payload.Bucket, db *sql.DB, handle func(context.Context, raw) error) (*bus.Bus, *outbox.Outbox, *inbox.Inbox) {
	broker := memory.New(memory.WithLimits(transport.Limits{MessageBytes: 1 << 20}))
	var opts []bus.Option
	var box *outbox.Outbox
	var in *inbox.Inbox
	var err error
	if bucket != nil {
		opts = append(opts, bus.WithPayloadStore(payload.Store{Bucket: bucket}))
	}
	if db != nil {
		box, err = outbox.New(db, broker, outbox.WithPayloadStore(payload.Store{Bucket: bucket}), outbox.WithLeaseTTL(time.Minute))
		must(tb, err)
		in, err = inbox.New(db)
		must(tb, err)
		opts = append(opts, bus.WithOutbox(box), bus.WithInbox(in))
	}
	b, err := bus.New(broker, opts...)
	must(tb, err)
	bus.Handle(b, files, "archive", handle)
	go b.Run(tb.Context())
	tb.Cleanup(func() { b.Shutdown(context.Background()); broker.Close() })
	<-b.Ready()
	return b, box, in
}

func record(ctx context.Context, box *outbox.Outbox, e raw) error {
	return box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, files, e) })
}

func TestLargestEventIsPublishedDeadLetteredAndRedriven(t *testing.T) {
	testlevel.All(t)
	testlevel.Nightly(t)
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db, size, handled := d.Migrated(t, dialect.SetOutbox, dialect.SetInbox), payload.MaxBytes, make(chan struct{})
		want := "the limit is 67108864"
		if d.Name == dialect.MySQL {
			must(t, db.QueryRow(`SELECT @@max_allowed_packet`).Scan(&size))
			size, want = min(size, payload.MaxBytes)-128<<10, "max_allowed_packet"
		}
		// On a busy machine a write can time out, and the event is then redelivered.
		var fixed atomic.Bool
		finish := sync.OnceFunc(func() { close(handled) })
		_, box, in := start(t, new(claimcheck.Memory), db, func(_ context.Context, e raw) error {
			if len(e.data) != size {
				t.Errorf("the handler got %d bytes, want %d", len(e.data), size)
			}
			if !fixed.Load() {
				return bus.Permanent(errors.New("bug"))
			}
			finish()
			return nil
		})
		tooLarge := []raw{filled(size+1, "x")}
		if d.Name == dialect.MySQL {
			tooLarge = append(tooLarge, filled(size/2+1, `"`)) // the driver escapes each quote
		}
		for _, e := range tooLarge {
			if err := record(t.Context(), box, e); !errors.Is(err, transport.ErrTooLarge) || !strings.Contains(err.Error(), want) {
				t.Fatalf("Record of %d bytes returned %v, want %q", len(e.data), err, want)
			}
		}
		must(t, record(t.Context(), box, filled(size, "x")))
		var dead []inbox.Parked
		await.That(t, "the event is a dead letter", func() bool {
			dead, _ = in.Parked(t.Context(), inbox.Filter{State: inbox.StateDead, NoPayload: true})
			return len(dead) == 1
		})
		fixed.Store(true)
		_, err := in.Redrive(t.Context(), inbox.Order{Filter: inbox.Filter{ID: dead[0].ID}, By: "ann", Why: "fixed"})
		must(t, err)
		await.Receive(t, "the redrive", handled)
	})
}

// BenchmarkPublishAndHandle measures the latency of one event at a time, with a directory as the store.
// The first two cases show what a store costs small events.
func BenchmarkPublishAndHandle(b *testing.B) {
	for _, c := range []struct {
		store bool
		size  int
	}{{false, 500}, {true, 500}, {true, 2 << 20}, {true, 32 << 20}} {
		b.Run(fmt.Sprintf("store=%t/bytes=%d", c.store, c.size), func(b *testing.B) {
			var bucket payload.Bucket
			if c.store {
				var err error
				bucket, err = blobstore.Open(b.Context(), "file://"+b.TempDir())
				must(b, err)
				b.Cleanup(func() { bucket.Close() })
			}
			handled, e := make(chan struct{}, 1), filled(c.size, "x")
			running, _, _ := start(b, bucket, nil, func(context.Context, raw) error { handled <- struct{}{}; return nil })
			b.SetBytes(int64(c.size))
			b.ReportAllocs()
			for b.Loop() {
				must(b, running.Publish(b.Context(), files, e))
				<-handled
			}
		})
	}
}
