package recipes_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/saga"
)

// Shipping calls other systems.
type Shipping struct {
	Fetch func(ctx context.Context, address string) ([]byte, error)
	Print func(ctx context.Context, document []byte) error
}

type QuoteWanted struct{ OrderID string }

func (QuoteWanted) EventType() string      { return "quote.wanted" }
func (e QuoteWanted) PartitionKey() string { return e.OrderID }

type Quoted struct {
	OrderID string
	Cents   int64
}

func (Quoted) EventType() string      { return "quoted" }
func (e Quoted) PartitionKey() string { return e.OrderID }

var (
	Questions = event.NewTopic("questions", QuoteWanted{})
	Answers   = event.NewTopic("answers", Quoted{})
)

// Quote is the price of shipping. It stays zero if no answer comes in time.
type Quote struct{ Cents int64 }

var quote = saga.Saga[Quote]{Name: "quote", Steps: []saga.Step[Quote]{
	saga.Start(Orders, OrderPlaced.PartitionKey, func(ctx context.Context, q *saga.Instance[Quote], e OrderPlaced) error {
		q.SetDeadline("answer", q.Time().Add(time.Minute))
		return q.Record(ctx, Questions, QuoteWanted{e.OrderID})
	}),
	saga.On(Answers, Quoted.PartitionKey, func(_ context.Context, q *saga.Instance[Quote], e Quoted) error {
		q.State.Cents = e.Cents
		q.Finish()
		return nil
	}),
	saga.OnDeadline("answer", func(_ context.Context, q *saga.Instance[Quote]) error {
		q.Finish()
		return nil
	}),
}}

func TestQuestionEndsWithItsAnswerOrItsDeadline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := bustest.New(t)
		must(t, quote.Register(k.Bus(), k.Outbox()))
		bus.Handle(k.Bus(), Questions, "carrier", func(ctx context.Context, e QuoteWanted) error {
			if e.OrderID == "unanswered" {
				return nil
			}
			return k.Outbox().Record(ctx, inbox.Tx(ctx), Answers, Quoted{e.OrderID, 490})
		})
		k.Start()
		k.Record(Orders, OrderPlaced{OrderID: "answered"}, OrderPlaced{OrderID: "unanswered"})
		await.Virtual(2 * time.Minute)
		k.Settle()
		for id, want := range map[string]int64{"answered": 490, "unanswered": 0} {
			if got, finished, err := quote.Read(t.Context(), k.DB(), id); err != nil || !finished || got.Cents != want {
				t.Errorf("%s: %d cents, finished %t, %v; want %d and finished", id, got.Cents, finished, err, want)
			}
		}
	})
}

// ManualWritten names a document that was stored before the event was recorded.
type ManualWritten struct{ Product, Address, SHA256 string }

func (s Shipping) PrintManual(ctx context.Context, e ManualWritten) error {
	document, err := s.Fetch(ctx, e.Address)
	if err != nil {
		return bus.Unavailable(err)
	}
	if fmt.Sprintf("%x", sha256.Sum256(document)) != e.SHA256 {
		return bus.Permanent(errors.New("the document has changed"))
	}
	return s.Print(ctx, document)
}

func (ManualWritten) EventType() string      { return "manual.written" }
func (e ManualWritten) PartitionKey() string { return e.Product }

func TestDocumentOutlastsAnOutageOfItsStoreAndAChangedOneIsRefused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		manuals, back := event.NewTopic("manuals", ManualWritten{}), time.Now().Add(10*time.Minute)
		k := bustest.New(t)
		bus.Handle(k.Bus(), manuals, "printer", Shipping{
			Fetch: func(_ context.Context, address string) ([]byte, error) {
				if time.Now().Before(back) {
					return nil, errors.New("connection refused")
				}
				return []byte(address), nil
			},
			Print: func(context.Context, []byte) error { return nil },
		}.PrintManual)
		k.Start()
		sum := fmt.Sprintf("%x", sha256.Sum256([]byte("a")))
		k.Record(manuals, ManualWritten{"same", "a", sum}, ManualWritten{"changed", "b", sum})
		await.Virtual(11 * time.Minute)
		k.Settle()
		k.Handled().Key("same").Want(1)
		k.DeadLettered().Key("changed").Want(1)
	})
}
