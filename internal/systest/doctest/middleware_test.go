package doctest_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	wmiddleware "github.com/ThreeDotsLabs/watermill/message/router/middleware"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/doctest"
)

type sessionEnded struct{ Session string }

func (sessionEnded) EventType() string      { return "session.ended" }
func (e sessionEnded) PartitionKey() string { return e.Session }

var errBusy = errors.New("the ledger is busy")

// failOnce gives one event to a handler that fails at its first call, and returns what has become of it.
func failOnce(t *testing.T, with func() bus.SubscribeOption) (result string) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		log, sessions := new(await.Buffer), event.NewTopic("sessions", sessionEnded{})
		k := bustest.New(t, bustest.WithBus(bus.WithLogger(slog.New(slog.NewTextHandler(log, nil)))))
		if _, err := k.DB().Exec(`CREATE TABLE charges (session TEXT)`); err != nil {
			t.Fatal(err)
		}
		calls, rows := 0, 0
		bus.Handle(k.Bus(), sessions, "ledger", func(ctx context.Context, e sessionEnded) error {
			await.Work(10 * time.Millisecond) // an acknowledgement would now have ended the delivery
			_, err := inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO charges VALUES ($1)`, e.Session)
			if calls++; calls == 1 {
				return errBusy
			}
			return err
		}, with())
		k.Start()
		k.Record(sessions, sessionEnded{"s1"})
		k.Settle()
		if err := k.DB().QueryRow(`SELECT count(*) FROM charges`).Scan(&rows); err != nil {
			t.Fatal(err)
		}
		result = fmt.Sprintf("%d calls, %d rows, warning %t", calls, rows, strings.Contains(log.String(), "outcome=skipped"))
		if strings.Contains(log.String(), "a middleware has skipped an event") {
			result += ", dead letter"
		}
	})
	return result
}

const (
	retried = "2 calls, 1 rows, warning false"
	dropped = "1 calls, 0 rows, warning true"
	givenUp = "1 calls, 0 rows, warning false, dead letter"
)

// seenKeys is a repository for Watermill's Deduplicator. The default one has a goroutine that never ends.
type seenKeys map[string]bool

func (s seenKeys) IsDuplicate(_ context.Context, key string) (bool, error) {
	defer func() { s[key] = true }()
	return s[key], nil
}

type nowhere struct{ message.Publisher }

func (nowhere) Publish(string, ...*message.Message) error { return nil }

func withDefaults[Settings, T any](create func(Settings) T) T { return create(*new(Settings)) }

func TestEachMiddlewareOfWatermillDoesWhatItsTableSays(t *testing.T) {
	t.Parallel()
	poison, err := wmiddleware.PoisonQueue(nowhere{}, "poison")
	if err != nil {
		t.Fatal(err)
	}
	page := doctest.Read(t, "../../../docs/reference/watermill.md")
	for name, m := range map[string]message.HandlerMiddleware{
		"CircuitBreaker": withDefaults(wmiddleware.NewCircuitBreaker).Middleware,
		"CorrelationID":  wmiddleware.CorrelationID,
		"Deduplicator":   (&wmiddleware.Deduplicator{Repository: seenKeys{}}).Middleware,
		"DelayOnError":   (&wmiddleware.DelayOnError{InitialInterval: time.Hour}).Middleware,
		"Duplicator":     wmiddleware.Duplicator,
		"IgnoreErrors":   wmiddleware.NewIgnoreErrors([]error{errBusy}).Middleware,
		"InstantAck":     wmiddleware.InstantAck,
		"PoisonQueue":    poison,
		"RandomFail":     wmiddleware.RandomFail(-1),
		"RandomPanic":    wmiddleware.RandomPanic(-1),
		"Recoverer":      wmiddleware.Recoverer,
		"Retry":          wmiddleware.Retry{MaxRetries: 3, InitialInterval: time.Second}.Middleware,
		"Throttle":       nil, // its ticker must begin in the bubble
		"Timeout":        wmiddleware.Timeout(time.Second),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			row := doctest.Lines(page, "^\\| [^|]*`"+name+"`")
			if row == "" {
				t.Fatal("the table has no row")
			}
			want := retried
			switch {
			case strings.Contains(row, "becomes a dead letter"):
				want = givenUp
			case strings.Contains(row, "drop"):
				want = dropped
			}
			got := failOnce(t, func() bus.SubscribeOption {
				if m == nil {
					return bus.WithMiddleware(wmiddleware.NewThrottle(10, time.Second).Middleware)
				}
				return bus.WithMiddleware(m)
			})
			if got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}
}

func TestOnlyTheResultOfAMiddlewareSettlesItsMessage(t *testing.T) {
	t.Parallel()
	nack := func(next message.HandlerFunc) message.HandlerFunc {
		return func(msg *message.Message) ([]*message.Message, error) {
			if _, err := next(msg); err != nil {
				msg.Nack()
			}
			return nil, nil
		}
	}
	for name, option := range map[string]bus.SubscribeOption{
		"inner Ack": bus.WithInnerMiddleware(wmiddleware.InstantAck), "Nack": bus.WithMiddleware(nack), "inner Nack": bus.WithInnerMiddleware(nack),
	} {
		if got := failOnce(t, func() bus.SubscribeOption { return option }); got != retried {
			t.Errorf("%s: got %s, want %s", name, got, retried)
		}
	}
}
