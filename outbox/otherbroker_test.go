package outbox_test

import (
	"database/sql"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// elsewhere is a fake of another broker.
type elsewhere struct{ *fake }

func (elsewhere) Capabilities() transport.Capabilities {
	return transport.Capabilities{Name: "elsewhere", Durable: true}
}

// Each relay publishes rows of all services. If two relays used different brokers, groups on either
// broker would miss events.
func TestRelayWaitsWhileAnotherOnePublishesElsewhere(t *testing.T) {
	t.Parallel()
	eachDialectInBubble(t, func(t *testing.T, db *sql.DB) {
		first, second := newFake(), newFake()
		log := new(journal)
		box := newBox(t, db, first, outbox.WithLeaseTTL(longLease))
		stop := start(t, t.Context(), box)
		record(t, box, note{Key: "a", N: 1})
		first.awaitVirtual(t, 1)

		start(t, t.Context(), newBox(t, db, elsewhere{second}, logged(log)))
		await.That(t, "the second relay is refused", func() bool {
			return log.has(`publishes to \"fake\", and this one would publish to \"elsewhere\"`)
		})
		for n := range 50 {
			record(t, box, note{Key: string(rune('a' + n%20)), N: n})
		}
		first.awaitVirtual(t, 51)
		if err := stop(); err != nil {
			t.Fatal(err)
		}
		record(t, box, note{Key: "a", N: 99})
		await.Virtual(time.Minute)
		if !log.has("the outbox has published notes to fake") || len(second.all()) > 0 {
			t.Errorf("the second relay has published %d events, want it to wait for a change of broker", len(second.all()))
		}
		if n := len(first.all()); n != 51 {
			t.Errorf("the first broker has %d events, want 51", n)
		}
	})
}
