package outbox_test

import (
	"errors"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/transport"
)

type measured struct{ Value float64 }

func (measured) EventType() string    { return "measured" }
func (measured) PartitionKey() string { return "" }

// A handler that returns such an error would otherwise be retried, and several would look like an outage.
func TestErrorsOfRecordArePermanentIfNoRetryCanFixThem(t *testing.T) {
	t.Parallel()
	ctx, db, f := t.Context(), openDB(t), newFake()
	f.limits = transport.Limits{MessageBytes: 1000}
	box, measurements := newBox(t, db, f), event.NewTopic("measurements", measured{})
	for name, err := range map[string]error{
		"too large":      box.Record(ctx, nowhere{}, notes, note{Pad: strings.Repeat("x", 2000)}),
		"invalid key":    box.Record(ctx, nowhere{}, notes, note{Key: "\x00"}),
		"invalid header": box.Record(event.WithHeader(ctx, "ce_id", "1"), nowhere{}, notes, note{}),
		"unlisted type":  box.Record(ctx, nowhere{}, notes, measured{}),
		"not JSON":       box.Record(ctx, nowhere{}, measurements, measured{math.NaN()}),
		"year 10000":     box.RecordAt(ctx, nowhere{}, notes, time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC), note{}),
		"no topic":       box.Record(ctx, nowhere{}, nil, note{}),
		"no transaction": box.Record(ctx, nil, notes, note{}),
	} {
		if !errors.Is(err, event.ErrPermanent) {
			t.Errorf("%s: got %v, want a permanent error", name, err)
		}
	}
	tx, err := db.BeginTx(ctx, nil)
	if err != nil || tx.Rollback() != nil {
		t.Fatal(err)
	}
	for name, err := range map[string]error{
		"no encryption keys": box.Record(ctx, nowhere{}, notes.WithRequiredEncryption(), note{}),
		"database error":     box.Record(ctx, tx, notes, note{}),
	} {
		if err == nil || errors.Is(err, event.ErrPermanent) {
			t.Errorf("%s: got %v, want an error that is not permanent", name, err)
		}
	}
}
