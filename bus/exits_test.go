package bus_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"go.opentelemetry.io/otel/attribute"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/metricstest"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport/memory"
)

var generate = flag.Bool("generate", false, "rewrite the files in testdata/exits")

// exit is one way in which a delivery can end. The zero value handles one event successfully.
type exit struct {
	inbox   bool
	mode    memory.Mode
	batch   bool
	options []bus.Option
	before  func(*testing.T, *flow)
	events  []event.Event                              // published a millisecond apart
	first   func(context.Context, *flow, placed) error // the first calls of the handler; later ones succeed
	calls   int32                                      // how many calls go to first; the default is 1
	runFor  time.Duration                              // the default is a minute
}

func failWith(err error) func(context.Context, *flow, placed) error {
	return func(context.Context, *flow, placed) error { return err }
}

func blockUntilCanceled(ctx context.Context, _ *flow, _ placed) error {
	<-ctx.Done()
	return ctx.Err()
}

func withMiddlewareFunc(fn func(*message.Message, message.HandlerFunc) error) bus.Option {
	return bus.WithMiddleware(func(next message.HandlerFunc) message.HandlerFunc {
		return func(msg *message.Message) ([]*message.Message, error) { return nil, fn(msg, next) }
	})
}

// failsOnce is a dead-letter store whose first write fails.
type failsOnce struct{ failed atomic.Bool }

func (s *failsOnce) Put(context.Context, *event.DeadLetter) error {
	if !s.failed.Swap(true) {
		return errors.New("store is down")
	}
	return nil
}

func exits() map[string]exit {
	one, two, other := placedEvent(1, 1), placedEvent(1, 2), placedEvent(2, 1)
	with := func(o ...bus.Option) []bus.Option { return o }
	manyKeys := []event.Event{one, other, placedEvent(3, 1), placedEvent(4, 1), placedEvent(5, 1), placedEvent(6, 1), placedEvent(7, 1)}
	durable := with(bus.WithDurableAttempts())
	crashes := func(n int) func(*testing.T, *flow) {
		return func(t *testing.T, f *flow) { leaveAttempts(t, f, one, n, 0) }
	}
	return map[string]exit{
		"handled":             {},
		"handled_in_inbox":    {inbox: true},
		"handled_in_batch":    {inbox: true, batch: true, events: []event.Event{one, other}},
		"duplicate":           {events: []event.Event{one, one}},
		"duplicate_in_inbox":  {inbox: true, events: []event.Event{one, one}},
		"stale":               {inbox: true, events: []event.Event{two, one}},
		"ignored":             {events: []event.Event{delivered{OrderID: 1}}},
		"held":                {inbox: true, events: []event.Event{one, two}, first: failWith(bus.Permanent(errNoStock))},
		"retried":             {first: failWith(errNoStock)},
		"retried_in_batch":    {inbox: true, batch: true, first: failWith(errNoStock)},
		"parked":              {inbox: true, first: failWith(bus.RetryAfter(errNoStock, 10*time.Second)), calls: 2},
		"delay_above_maximum": {mode: memory.Kafka, first: failWith(bus.RetryAfter(errNoStock, 12*time.Minute)), runFor: time.Hour},
		"unavailable":         {first: failWith(bus.Unavailable(errNoStock))},
		"breaker_open":        {events: manyKeys, first: failWith(bus.Unavailable(errNoStock)), calls: 100, runFor: 600 * time.Millisecond},
		"permanent":           {first: failWith(bus.Permanent(errNoStock))},
		"exhausted":           {inbox: true, first: failWith(errNoStock), calls: 3},
		"dead_letter_failed":  {first: failWith(bus.Permanent(errNoStock)), calls: 2, options: with(bus.WithDeadLetters(new(failsOnce)))},
		"panic":               {first: func(context.Context, *flow, placed) error { panic("bug") }},
		"goexit":              {first: func(context.Context, *flow, placed) error { runtime.Goexit(); return nil }},
		"timeout":             {first: blockUntilCanceled},
		"shutdown":            {first: blockUntilCanceled, runFor: time.Second, options: with(bus.WithDrainTimeout(time.Second))},
		"shutdown_in_batch":   {inbox: true, batch: true, runFor: time.Nanosecond},
		"rate_limit":          {events: []event.Event{one, other}, options: with(bus.WithRateLimit(0.1))},
		"rate_limit_shutdown": {events: []event.Event{one, other}, options: with(bus.WithRateLimit(0.1)), runFor: time.Second},
		"crashed_twice":       {inbox: true, options: durable, before: crashes(2)},
		"crashed_every_time":  {inbox: true, options: durable, before: crashes(3)},
		"database_read_only": {inbox: true, runFor: 600 * time.Millisecond, first: func(ctx context.Context, _ *flow, e placed) error {
			_, err := inbox.Tx(ctx).ExecContext(ctx, `PRAGMA query_only = 1`)
			return errors.Join(err, insertEffect(ctx, e))
		}},
		"middleware_skips": {options: with(withMiddlewareFunc(func(*message.Message, message.HandlerFunc) error { return nil }))},
		"middleware_nacks": {runFor: time.Second, options: with(withMiddlewareFunc(func(msg *message.Message, _ message.HandlerFunc) error {
			msg.Nack()
			return nil
		}))},
		"middleware_drops_error": {first: failWith(errNoStock), options: with(withMiddlewareFunc(func(msg *message.Message, next message.HandlerFunc) error {
			_, _ = next(msg)
			return nil
		}))},
		"middleware_sees_timeout": {first: blockUntilCanceled, options: with(withMiddlewareFunc(func(msg *message.Message, next message.HandlerFunc) error {
			_, err := next(msg)
			return fmt.Errorf("wrapped: %w", err)
		})), runFor: 30100 * time.Millisecond},
	}
}

// For each way in which a delivery can end, a file in testdata/exits contains the spans, the log and
// the outcome metrics. Review the differences after you rewrite the files with -generate.
func TestEveryExitOfADelivery(t *testing.T) {
	t.Parallel()
	for name, e := range exits() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var got string
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				got = e.run(t, &timeline{elapsed: func() time.Duration { return time.Since(began) }})
			})
			file := filepath.Join("testdata", "exits", name+".txt")
			if *generate {
				must(t, os.WriteFile(file, []byte(got), 0o600))
			}
			want, err := os.ReadFile(file)
			must(t, err)
			if got != string(want) {
				t.Errorf("got:\n%s\nwant, as in %s:\n%s", got, file, want)
			}
		})
	}
}

func (e exit) run(t *testing.T, rec *timeline) string {
	f, metrics := &flow{topic: orders()}, metricstest.New(t)
	options := []bus.Option{
		bus.WithSource("/shop"), bus.WithLogger(slog.New(rec)), bus.WithMeterProvider(metrics),
		bus.WithTracerProvider(sdktrace.NewTracerProvider(sdktrace.WithSyncer(rec))),
		bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 3, Jitter: func() float64 { return 1 }}),
	}
	if e.inbox {
		f = newFlow(t)
		options = append(options, bus.WithInbox(f.in))
	}
	if e.before != nil {
		e.before(t, f)
	}
	b := newBus(t, newMemory(t, memory.WithStrict(e.mode)), append(options, e.options...)...)
	var calls atomic.Int32
	handle := func(ctx context.Context, p placed) error {
		rec.addLinef(placedEvent(p.OrderID, p.N).ID, "call attempt=%d", middleware.Attempt(ctx))
		if e.first != nil && calls.Add(1) <= max(e.calls, 1) {
			return e.first(ctx, f, p)
		}
		return nil
	}
	if e.batch {
		subscribers["batch"](b, f.topic, handle)
	} else {
		subscribers["single"](b, f.topic, handle)
	}
	r := start(t, b)
	if e.events == nil {
		e.events = []event.Event{placedEvent(1, 1)}
	}
	for _, ev := range e.events {
		must(t, b.Publish(t.Context(), f.topic, ev))
		await.Virtual(time.Millisecond)
	}
	if e.runFor == 0 {
		e.runFor = time.Minute
	}
	await.Virtual(e.runFor)
	_ = r.stop() // it fails if the drain times out
	return rec.String() + outcomeCounts(metrics.Text(t))
}

var outcomeCount = regexp.MustCompile(`seambus_bus_events_total\{.*outcome="(\w+)".*\} ([1-9]\d*)`)

func outcomeCounts(metrics string) (text string) {
	for _, m := range outcomeCount.FindAllStringSubmatch(metrics, -1) {
		text += fmt.Sprintf("metric %s=%s\n", m[1], m[2])
	}
	return text
}

// timeline records handler calls, the spans of deliveries and the log lines about events. It is a
// slog.Handler and a span exporter.
type timeline struct {
	elapsed func() time.Duration // in virtual time
	lines   await.Buffer
}

var sourcePosition = regexp.MustCompile(`\S+\.go:\d+`)

func (l *timeline) addLinef(id, format string, args ...any) {
	text := sourcePosition.ReplaceAllString(fmt.Sprintf(format, args...), "FILE")
	fmt.Fprintf(&l.lines, "%s %7.3fs %s\n", id, l.elapsed().Seconds(), text)
}

// String groups the lines by event, because different events are handled concurrently.
func (l *timeline) String() string {
	lines := slices.Collect(strings.Lines(l.lines.String()))
	slices.SortStableFunc(lines, func(a, b string) int { return strings.Compare(strings.Fields(a)[0], strings.Fields(b)[0]) })
	return strings.Join(lines, "")
}

func (*timeline) Enabled(context.Context, slog.Level) bool { return true }
func (l *timeline) WithAttrs([]slog.Attr) slog.Handler     { return l }
func (l *timeline) WithGroup(string) slog.Handler          { return l }
func (*timeline) Shutdown(context.Context) error           { return nil }

func (l *timeline) Handle(_ context.Context, r slog.Record) error {
	var id, attrs string
	for a := range r.Attrs {
		switch a.Key {
		case "event_id":
			id = a.Value.String()
		case "attempt", "next_in", "class", "outcome", "waiting", "error":
			attrs += fmt.Sprintf(" %s=%q", a.Key, a.Value)
		}
	}
	if id != "" {
		l.addLinef(id, "log %s %q%s", r.Level, r.Message, attrs)
	}
	return nil
}

func (l *timeline) ExportSpans(_ context.Context, spans []sdktrace.ReadOnlySpan) error {
	for _, s := range spans {
		attrs := attribute.NewSet(s.Attributes()...)
		id, ofOneEvent := attrs.Value("messaging.message.id")
		if !ofOneEvent || !strings.HasPrefix(s.Name(), "process") {
			continue
		}
		text := "span " + s.Status().Code.String() + ownAttributes(s.Attributes())
		for _, e := range s.Events() {
			text += " [" + e.Name + ownAttributes(e.Attributes) + "]"
		}
		l.addLinef(id.AsString(), "%s", text)
	}
	return nil
}

var describesResult = regexp.MustCompile(`attempt|outcome|delay|error\.type`)

func ownAttributes(all []attribute.KeyValue) (text string) {
	for _, a := range all {
		if describesResult.MatchString(string(a.Key)) {
			text += fmt.Sprintf(" %s=%v", a.Key, a.Value.AsInterface())
		}
	}
	return text
}
