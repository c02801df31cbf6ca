package outbox_test

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"go.opentelemetry.io/otel/trace"

	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// unpublished creates rows in each state that a sweep must keep, with newer published rows after
// them. All rows except "never" were published once and then replayed, so only their state shows
// that they must be kept. It returns their ids in order.
func unpublished(t *testing.T, db *sql.DB) (ids []string) {
	t.Helper()
	f := newFake()
	box := newBox(t, db, f, outbox.WithPoll(50*time.Millisecond))
	stop := start(t, t.Context(), box)
	record(t, box, slices.Concat(keyed("failed", 2), keyed("later", 1), keyed("pending", 1), keyed("done", 5))...)
	await.That(t, "all is published", func() bool { return len(states(t, db)[outbox.StatePublished]) == 9 })
	check(t, stop())

	op := newOperator(t, db)
	for _, key := range []string{"failed", "later"} {
		_, err := op.Replay(t.Context(), order(outbox.Filter{Key: key}))
		check(t, err)
	}
	broken := newFake()
	broken.onOne = func(msg *message.Message) error {
		if transport.Key(msg) == "later" {
			return errors.New("not now")
		}
		return transport.ErrRefused
	}
	stop = start(t, t.Context(), newBox(t, db, broken, outbox.WithBackoff(time.Hour, time.Hour)))
	await.That(t, "one row is failed, two are held", func() bool {
		s := states(t, db)
		return len(s[outbox.StateFailed]) == 1 && len(s[outbox.StateHeld]) == 2
	})
	check(t, stop())
	_, err := op.Replay(t.Context(), order(outbox.Filter{Key: "pending"}))
	check(t, err)
	record(t, box, note{Key: "never", ID: "never", N: 1})
	return []string{"failed-1", "failed-2", "later-1", "pending-1", "never"}
}

// states returns the ids of all rows, in order, grouped by state.
func states(t *testing.T, db *sql.DB) map[string][]string {
	t.Helper()
	rows, err := newOperator(t, db).Rows(t.Context(), outbox.Filter{})
	check(t, err)
	ids := make(map[string][]string)
	for i := range rows {
		ids[rows[i].State] = append(ids[rows[i].State], rows[i].ID)
	}
	return ids
}

func wantKept(t *testing.T, db *sql.DB, want []string) {
	t.Helper()
	rows, err := newOperator(t, db).Rows(t.Context(), outbox.Filter{})
	check(t, err)
	var got []string
	for i := range rows {
		if rows[i].State != outbox.StatePublished { // SQLite keeps the newest row of the table
			got = append(got, rows[i].ID)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("the sweep left %v, want %v: these are not published", got, want)
	}
}

func TestOperatorsSweepKeepsWhatIsNotPublished(t *testing.T) {
	t.Parallel()
	eachDialect(t, func(t *testing.T, db *sql.DB) {
		want := unpublished(t, db)
		n, err := newOperator(t, db, outbox.WithRetention(time.Nanosecond)).Sweep(t.Context(), order(outbox.Filter{}))
		if err != nil || n != 5 {
			t.Errorf("swept %d rows, %v, want the 5 published ones", n, err)
		}
		wantKept(t, db, want)
	})
}

func TestRelaysSweepKeepsWhatIsNotPublished(t *testing.T) {
	t.Parallel()
	eachDialect(t, func(t *testing.T, db *sql.DB) {
		want := unpublished(t, db)
		away := newFake()
		away.onCall = func(context.Context, string, []*message.Message) error { return errors.New("connection refused") }
		start(t, t.Context(), newBox(t, db, away, outbox.WithRetention(time.Nanosecond)))
		await.That(t, "published rows are deleted", func() bool { return len(states(t, db)[outbox.StatePublished]) == 0 })
		wantKept(t, db, want)
	})
}

// The log has the id of a refused event, but not its payload, which may be personal data.
func TestNoPayloadInTheLogOfTheRelay(t *testing.T) {
	t.Parallel()
	db := openDB(t)
	f := newFake()
	f.onOne = func(msg *message.Message) error {
		if strings.HasPrefix(msg.UUID, "later") {
			return errors.New("not now")
		}
		return fmt.Errorf("%w: no such topic", transport.ErrRefused)
	}
	var log bytes.Buffer
	box := newBox(t, db, f, outbox.WithBackoff(time.Hour, time.Hour),
		outbox.WithLogger(slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))))
	stop := start(t, t.Context(), box)
	record(t, box, note{Key: "a", ID: "refused", Pad: "s3cret"}, note{Key: "b", ID: "later", Pad: "s3cret"})
	await.That(t, "both are refused", func() bool {
		s := states(t, db)
		return len(s[outbox.StateFailed]) == 1 && len(s[outbox.StateHeld]) == 1
	})
	check(t, stop()) // the relay no longer writes to log
	for _, id := range []string{"event_id=refused", "event_id=later"} {
		if !strings.Contains(log.String(), id) {
			t.Errorf("%s is not in the log:\n%s", id, log.String())
		}
	}
	if strings.Contains(log.String(), "s3cret") {
		t.Errorf("the payload is in the log:\n%s", log.String())
	}
}

// The trace context travels as headers, and the broker counts them.
func TestLimitsCountTheTraceHeaders(t *testing.T) {
	t.Parallel()
	traced := trace.ContextWithSpanContext(t.Context(), trace.NewSpanContext(trace.SpanContextConfig{
		TraceID: trace.TraceID{1}, SpanID: trace.SpanID{2}, TraceFlags: trace.FlagsSampled,
	}))
	e := note{Key: "a", ID: "x", N: 1}
	var plain *message.Message // the message without a trace context
	{
		db, f := openDB(t), newFake()
		box := newBox(t, db, f)
		record(t, box, e)
		stop := start(t, t.Context(), box)
		f.await(t, 1)
		check(t, stop())
		plain = message.NewMessage("x", []byte(f.all()[0].payload))
		plain.Metadata = f.all()[0].md
	}
	bytes := len(plain.Payload)
	for name, value := range plain.Metadata {
		bytes += len(name) + len(value)
	}
	if plain.Metadata[header.TraceParent] != "" {
		t.Fatal("an event without a trace has a trace header")
	}
	for name, limits := range map[string]transport.Limits{
		"bytes":   {MessageBytes: bytes + 10}, // less than a traceparent has
		"headers": {Headers: len(plain.Metadata)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db, f := openDB(t), newFake()
			f.limits = limits
			box := newBox(t, db, f)
			record := func(ctx context.Context) error {
				return box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, notes, e) })
			}
			if err := record(traced); !errors.Is(err, transport.ErrTooLarge) {
				t.Errorf("with a trace: %v, want ErrTooLarge", err)
			}
			if err := record(t.Context()); err != nil {
				t.Errorf("without a trace it fits: %v", err)
			}
		})
	}
}
