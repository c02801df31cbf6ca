package outbox_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// A failover loses a row while the relay sends it to a broker, and a new row gets its number. The
// broker's answer says nothing about the new row.
func TestRowWithTheNumberOfALostRowIsSent(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		d, failOver := dialecttest.Replaceable(t, d)
		db := d.Migrated(t, dialect.SetOutbox)
		for id, answer := range map[string]error{"accepted": nil, "refused": transport.ErrRefused} {
			f := newFake()
			f.onCall = func(_ context.Context, _ string, msgs []*message.Message) error {
				if msgs[0].UUID == id {
					return nil
				}
				if err := failOver(`UPDATE seambus_outbox SET event_id = '` + id + `' WHERE state = 0`); err != nil {
					t.Error(err)
				}
				return answer
			}
			box := newBox(t, db, f, outbox.WithLeaseTTL(3*time.Second))
			record(t, box, keyed("a", 1)...)
			stop := start(t, t.Context(), box)
			await.That(t, "no row is pending", func() bool { return count(t, db, "state = 0") == 0 })
			check(t, stop())
			if got := f.ids(); !slices.Contains(got, id) {
				t.Errorf("sent %q, want %s too", got, id)
			}
		}
	})
}
