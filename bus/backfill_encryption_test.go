package bus_test

import (
	"context"
	"iter"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
)

type customerRow struct{ ID string }

func (customerRow) EventType() string      { return "customer.saved" }
func (e customerRow) PartitionKey() string { return e.ID }
func (e customerRow) EventID() string      { return e.ID }

func TestBackfillOfATopicThatRequiresEncryptionUsesTheKeysOfTheInbox(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var handler replica
		topic := event.NewTopic("customers", customerRow{}).WithRequiredEncryption()
		in, err := inbox.New(openDB(t), inbox.WithEncryption(topic.Name(), oneKey{}))
		must(t, err)
		b := newBus(t, newMemory(t), bus.WithInbox(in), bus.WithEncryption(topic.Name(), oneKey{}))
		bus.Handle(b, topic, "g", func(_ context.Context, e customerRow) error { handler.note(e.ID); return nil })
		r := start(t, b)
		rows := func(context.Context, string) iter.Seq2[event.Event, error] {
			return func(yield func(event.Event, error) bool) { yield(customerRow{"ada"}, nil) }
		}
		_, err = in.Backfill(t.Context(), inbox.Backfill{Group: "g", Topic: topic.Name(), History: inbox.HistoryOf(topic, "", rows)})
		must(t, err)
		await.Virtual(5 * time.Second)
		must(t, r.stop())
		handler.want(t, "ada")
	})
}
