//go:build unix

package nats

import (
	"slices"
	"testing"

	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/testkit/await"
)

func TestFollowShowsNewMessagesReportsALossAndDeletesItsConsumer(t *testing.T) {
	t.Parallel()
	tr := open(t, newServer(t, "").settings())
	publish(t, tr, "a0", "b0")
	read, stop, err := broker.Of(tr).Follow(t.Context(), "orders")
	must(t, err)
	shows := func(wantMissed bool, want ...string) {
		t.Helper()
		var got []string
		gotMissed := false
		await.That(t, "new messages", func() bool {
			messages, missed, err := read(t.Context())
			must(t, err)
			for _, msg := range messages {
				got = append(got, msg.UUID)
			}
			gotMissed = gotMissed || missed
			return len(got) >= len(want)
		})
		if !slices.Equal(got, want) || gotMissed != wantMissed {
			t.Fatalf("got %v and missed %t, want %v and %t", got, gotMissed, want, wantMissed)
		}
	}
	s := ordersStream(t, tr)
	publish(t, tr, "a1", "b1", "a2")
	must(t, s.api.Purge(t.Context(), jetstream.WithPurgeSequence(4)))
	shows(true, "b1", "a2")
	for name := range s.api.ConsumerNames(t.Context()).Name() { // as the server does while the output is blocked
		must(t, s.api.DeleteConsumer(t.Context(), name))
	}
	publish(t, tr, "b2")
	shows(false, "b2")

	// The server would delete the consumer after a minute anyway, so the test looks for the request.
	requests := make(chan *natsgo.Msg, 1)
	_, err = tr.conn.ChanSubscribe("$JS.API.CONSUMER.DELETE.>", requests)
	must(t, err)
	stop()
	must(t, tr.conn.Flush())
	if len(requests) == 0 {
		t.Error("stop has not deleted the consumer")
	}
	_, _, err = tr.Follow(t.Context(), "other")
	says(t, err, "is missing")
}
