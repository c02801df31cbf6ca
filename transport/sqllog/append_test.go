package sqllog_test

import (
	"bytes"
	"fmt"
	"runtime"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
)

// pgx copies a payload twice, and a new buffer is a third copy. The test is not parallel, because it counts
// the bytes of the whole process. With the race detector a buffer allocates twice, so that run checks only the payloads.
func TestPublishCopiesEachPayloadAtMostThreeTimes(t *testing.T) {
	const size = 200_000
	tr := openQuiet(t, dialecttest.Postgres(t).Migrated(t, dialect.SetLog))
	check(t, tr.Publisher().Publish("orders", newMessage("a", "empty")))
	msgs := make([]*message.Message, 20)
	for i := range msgs {
		msgs[i] = newMessage("a", fmt.Sprint(i))
		msgs[i].Payload = bytes.Repeat([]byte{byte(i)}, size*(i%2)) // each second one is empty
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	check(t, tr.Publisher().Publish("orders", msgs...))
	runtime.ReadMemStats(&after)
	if copies := float64(after.TotalAlloc-before.TotalAlloc) / float64(size*len(msgs)/2); copies > 3.9 && !raceDetector {
		t.Errorf("Publish has allocated %.1f times the size of the payloads", copies)
	}
	sub, err := tr.Subscriber(transport.SubscriberConfig{Group: "billing"})
	check(t, err)
	out, err := sub.Subscribe(t.Context(), "orders")
	check(t, err)
	receive(t, out, "empty")
	for _, want := range msgs {
		got := await.Receive(t, "a message", out)
		if !bytes.Equal(got.Payload, want.Payload) {
			t.Errorf("message %s has %d bytes, want the %d of message %s", got.UUID, len(got.Payload), len(want.Payload), want.UUID)
		}
		got.Ack()
	}
}
