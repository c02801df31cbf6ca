package inbox_test

import (
	"bytes"
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// hookedSQLite returns an inbox that calls before for each statement that contains part.
func hookedSQLite(t *testing.T, part string, before func() error) *bundle {
	t.Helper()
	d := dialecttest.SQLite(t)
	d.Migrated(t, dialect.SetInbox)
	db := d.Hooked(t, dialecttest.Hooks{Before: func(_ context.Context, text string, _ []driver.NamedValue) error {
		if strings.Contains(text, part) {
			return before()
		}
		return nil
	}})
	db.SetMaxOpenConns(1)
	in, err := inbox.New(db)
	must(t, err)
	return &bundle{db: db, in: in}
}

// advancesBackfill is the first statement of each batch.
const advancesBackfill = "SET next_seq"

// numbered returns events whose IDs count from 0.
func numbered(events, keys int) (all []event.Envelope) {
	for n := range events {
		all = append(all, keyed(fmt.Sprint(n), fmt.Sprint(n%keys)))
	}
	return all
}

func TestBackfillReadsWhileItStores(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var read, readAhead atomic.Int64
		b := hookedSQLite(t, advancesBackfill, func() error {
			await.Work(time.Millisecond)
			readAhead.CompareAndSwap(0, read.Load())
			return nil
		})
		s, err := b.in.Backfill(t.Context(), inbox.Backfill{
			Group: group, Topic: "orders", Progress: b.subscribe(t),
			History: func(ctx context.Context, after string, add func(*message.Message, string) error) error {
				return past(numbered(210, 3)...)(ctx, after, func(msg *message.Message, position string) error {
					read.Add(1)
					return add(msg, position)
				})
			},
		})
		if err != nil || s.Events != 210 || readAhead.Load() != 200 {
			t.Errorf("%+v, %v; %d events were read during the first batch, want two batches", s, err, readAhead.Load())
		}
	})
}

// This history ignores the errors of add. The position must still not pass the batch that has failed.
func TestBackfillStoresNothingAfterAFailedBatch(t *testing.T) {
	t.Parallel()
	for _, failing := range []int64{1, 3} {
		var batches atomic.Int64
		broken := errors.New("broken")
		b := hookedSQLite(t, advancesBackfill, func() error {
			if batches.Add(1) == failing {
				return broken
			}
			return nil
		})
		fill := inbox.Backfill{
			Group: group, Topic: "orders", Progress: b.subscribe(t),
			History: func(ctx context.Context, after string, add func(*message.Message, string) error) error {
				return past(numbered(210, 3)...)(ctx, after, func(msg *message.Message, position string) error {
					_ = add(msg, position)
					return nil
				})
			},
		}
		if _, err := b.in.Backfill(t.Context(), fill); !errors.Is(err, broken) {
			t.Fatalf("batch %d has failed, but the error is %v", failing, err)
		}
		_, err := b.in.Backfill(t.Context(), fill)
		if n := one[int](t, b.db, `SELECT count(*) FROM seambus_parked`); err != nil || n != 210 {
			t.Errorf("batch %d has failed, and then %d of 210 events are stored: %v", failing, n, err)
		}
	}
}

func TestHandlersStartWhileTheHistoryIsRead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBundle(t, 1)
		var calls atomic.Int64
		release, stop := make(chan struct{}), errors.New("stop")
		replayOf(t, b, 1, func(*message.Message) { calls.Add(1); <-release })
		defer close(release)
		_, err := b.in.Backfill(t.Context(), inbox.Backfill{
			Group: group, Topic: "orders",
			History: func(ctx context.Context, after string, add func(*message.Message, string) error) error {
				must(t, past(numbered(1000, 1)...)(ctx, after, add))
				synctest.Wait() // no time passes, so the replay does not poll
				return stop
			},
		})
		if !errors.Is(err, stop) || calls.Load() == 0 {
			t.Errorf("%d handler calls, and the error is %v", calls.Load(), err)
		}
	})
}

// No handler runs, so the backfill waits for room until it is canceled.
func TestWaitingBackfillSpendsLittleTimeCounting(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var counts, reports atomic.Int64
		b := hookedSQLite(t, "SELECT (SELECT count(*)", func() error {
			counts.Add(1)
			await.Work(100 * time.Millisecond)
			return nil
		})
		b.in.ReadAhead(100)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		_, err := b.in.Backfill(ctx, inbox.Backfill{
			Group: group, Topic: "orders", History: past(numbered(200, 3)...),
			Progress: func(s inbox.BackfillStatus) { reports.Add(1); b.subscribe(t)(s) },
		})
		if n := counts.Load(); !errors.Is(err, context.DeadlineExceeded) || n < 8 || n > 12 || reports.Load() < 50 {
			t.Errorf("%d counts and %d reports in ten seconds, want about 10 and 90; the error is %v", n, reports.Load(), err)
		}
	})
}

// PostgreSQL receives the payloads of a batch as one value, and the other columns as arrays.
func TestPastEventsKeepTheirBytes(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		texts := []string{"", "NULL", `a","b`, `\`, "{ä}", "\x00\xff", ""}
		var all []event.Envelope
		for _, batch := range [][]string{texts, {"", ""}} {
			first := len(all)
			for _, text := range batch {
				env := keyed(fmt.Sprint(len(all)), "k")
				env.Metadata = map[string]string{"note": "a" + text}
				if text != "" {
					env.Data = []byte(text)
				}
				all = append(all, env)
			}
			must(t, b.in.Repair(t.Context(), group, "orders", past(all[first:]...), "ada", "missed"))
		}
		got := make(chan *message.Message, len(all))
		replayOf(t, b, 1, func(msg *message.Message) { got <- msg })
		for _, env := range all {
			msg := await.Receive(t, "event "+env.ID, got)
			if msg.UUID != env.ID || !bytes.Equal(msg.Payload, env.Data) || msg.Metadata["note"] != env.Metadata["note"] {
				t.Errorf("got %s with %q and %q, want %s with %q and %q", msg.UUID, msg.Payload, msg.Metadata["note"], env.ID, env.Data, env.Metadata["note"])
			}
		}
	})
}
