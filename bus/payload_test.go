package bus_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/testkit/await"
)

// booked has fields whose decoders quote the value in their errors.
type booked struct {
	Seat int64     `json:"seat"`
	At   time.Time `json:"at"`
	Pair [2]uint8  `json:"pair"`
}

func (booked) EventType() string    { return "seat.booked" }
func (booked) PartitionKey() string { return "k" }

// A message that cannot be decoded becomes a dead letter. The log contains the reason, but no value
// from the payload.
func TestLogOfAnUndecodableEventHasNoPayload(t *testing.T) {
	t.Parallel()
	for name, payload := range map[string]string{
		"a fraction for an integer":  `{"seat": 4711.5}`,
		"an integer that is too big": `{"pair": [1, 4711]}`,
		"text for an integer":        `{"seat": "4711"}`,
		"text for a time":            `{"at": "4711"}`,
		"a broken object":            `{"seat": 4711`,
		"no JSON":                    `number 4711`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var log await.Buffer
				tr := newMemory(t)
				b := newBus(t, tr, bus.WithDeadLetters(new(letters)),
					bus.WithLogger(slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))))
				bus.Handle(b, event.NewTopic("seats", booked{}), "fulfillment", func(context.Context, booked) error { return nil })
				r := start(t, b)
				msg := message.NewMessage("e1", []byte(payload))
				msg.Metadata = message.Metadata{event.MetaID: "e1", header.Type: "seat.booked"}
				if err := tr.Publisher().Publish("seats", msg); err != nil {
					t.Fatal(err)
				}
				synctest.Wait()
				if err := r.stop(); err != nil {
					t.Fatal(err)
				}
				if !strings.Contains(log.String(), "event dead-lettered") || !strings.Contains(log.String(), "event_id=e1") {
					t.Errorf("the log does not say that the event was given up:\n%s", log.String())
				}
				if strings.Contains(log.String(), "4711") {
					t.Errorf("the log has a value from the payload:\n%s", log.String())
				}
			})
		})
	}
}
