package outbox_test

import (
	"context"
	"database/sql"
	"math"
	"testing"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/header"
)

type ordered struct {
	Coupon string `json:"größe,omitempty"`
}

func (ordered) EventType() string    { return "ordered" }
func (ordered) PartitionKey() string { return "k" }

var orderedTopic = event.NewTopic("ordered", ordered{})

func TestRelayPublishesTheListOfOptionalFields(t *testing.T) {
	t.Parallel()
	f := newFake()
	box := newBox(t, openDB(t), f)
	for _, ctx := range []context.Context{t.Context(), event.WithHeader(t.Context(), "tenant", "acme")} {
		if err := box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, orderedTopic, ordered{}) }); err != nil {
			t.Fatal(err)
		}
	}
	stop := start(t, t.Context(), box)
	f.await(t, 2)
	for _, m := range f.all() {
		if got := m.md[header.Optional]; got != "größe" {
			t.Errorf("the header is %q, want größe", got)
		}
	}
	if err := stop(); err != nil {
		t.Error(err)
	}
}

// withoutHeader encodes as event.JSON does, but does not embed it.
type withoutHeader struct{ event.Codec }

func TestRecordDoesNotEncodeTheListOfOptionalFieldsForEachEvent(t *testing.T) {
	box := newBox(t, openDB(t), newFake())
	allocations := func(ctx context.Context, topic *event.Topic) float64 {
		least := math.Inf(1) // other goroutines may allocate too, and with the race detector a sync.Pool drops items at random
		for range 200 {
			least = min(least, testing.AllocsPerRun(1, func() {
				if err := box.Record(ctx, nowhere{}, topic, note{Key: "k", ID: "1"}); err != nil {
					t.Fatal(err)
				}
			}))
		}
		return least
	}
	// In a row without other headers, the column would otherwise be empty, so one more SQL argument is boxed.
	for ctx, boxed := range map[context.Context]float64{t.Context(): 1, event.WithHeader(t.Context(), "tenant", "acme"): 0} {
		if with, without := allocations(ctx, notes), allocations(ctx, notes.WithCodec(withoutHeader{event.JSON{}})); with > without+boxed {
			t.Errorf("%v allocations with the header, %v without", with, without)
		}
	}
}
