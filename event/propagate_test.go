package event_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/header"
)

type invoiced struct{ Number string }

func (invoiced) EventType() string      { return "invoiced" }
func (e invoiced) PartitionKey() string { return e.Number }

func BenchmarkEncodeWithPropagatedHeaders(b *testing.B) {
	topic := event.NewTopic("invoices", invoiced{})
	for _, size := range []struct{ headers, bytes int }{{0, 0}, {1, 8}, {header.MaxOwn, 240}} {
		b.Run(fmt.Sprintf("%d headers of %d bytes", size.headers, size.bytes), func(b *testing.B) {
			cause := &event.Envelope{ID: "1", Metadata: map[string]string{}}
			var names []string
			for i := range size.headers {
				names = append(names, fmt.Sprint("h", i))
				cause.Metadata[names[i]] = strings.Repeat("x", size.bytes)
			}
			msg := cause.Message()
			msg.SetContext(header.WithPropagated(context.Background(), names))
			event.Attach(msg, nil)
			b.ReportAllocs()
			for b.Loop() {
				if env, err := topic.Encode(msg.Context(), invoiced{"7"}); err != nil || len(env.Metadata) != size.headers {
					b.Fatal(env, err)
				}
			}
		})
	}
}
