package sqs_test

import (
	"errors"
	"testing"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqs"
)

// Lag needs one call if the transport has used the queue before, else two. It never creates a
// queue.
func TestLagCostsOneOrTwoCallsAndCreatesNothing(t *testing.T) {
	t.Parallel()
	b := fakeaws.New()
	here, elsewhere := open(t, b, sqs.WithPrefix("staging-")), open(t, b, sqs.WithPrefix("staging-"))
	if _, err := elsewhere.Lag(t.Context(), topic, group); !errors.Is(err, transport.ErrUnavailable) {
		t.Errorf("got %v for a queue that is not there", err)
	}
	if queues := b.Queues(); len(queues) != 0 {
		t.Errorf("%v were made", queues)
	}
	publish(t, here, keyed("a", "a1"), keyed("b", "b1"))
	for tr, calls := range map[*sqs.Transport]int{here: 1, elsewhere: 2} {
		before := total(b)
		if n, err := tr.Lag(t.Context(), topic, group); err != nil || n != 2 {
			t.Errorf("the lag is %d (%v), want 2", n, err)
		}
		if n := total(b) - before; n != calls {
			t.Errorf("%d calls, want %d", n, calls)
		}
	}
	if err := elsewhere.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := elsewhere.Lag(t.Context(), topic, group); !errors.Is(err, transport.ErrClosed) {
		t.Errorf("got %v, want ErrClosed", err)
	}
}

// A saga's deadline relies on this.
func TestLagHasEachMessageAfterItsDelay(t *testing.T) {
	onBadChoices(t, 30, func(t *testing.T, b *fakeaws.Broker) {
		tr := open(t, b)
		publish(t, tr, keyed("a", "a1"))
		await.Virtual(tr.Capabilities().LagDelay)
		if lag, err := tr.Lag(t.Context(), topic, group); err != nil || lag != 1 {
			t.Errorf("the lag is %d, %v, want 1", lag, err)
		}
	})
}
