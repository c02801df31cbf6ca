package saga_test

import (
	"context"
	"database/sql"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/saga"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

// neverEmpty is a broker that only counts, and always has an event.
type neverEmpty struct{ transport.Transport }

func (neverEmpty) Lag(context.Context, string, string) (int64, error) { return 1, nil }

type chatter struct{}

func (chatter) EventType() string    { return "chatter" }
func (chatter) PartitionKey() string { return "n" }

func TestDeadlineRunsOnATopicThatIsBusyWithIgnoredEvents(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		broker, topic := memory.New(), event.NewTopic("starts", command{}, chatter{})
		t.Cleanup(func() { must(t, broker.Close()) })
		b, box, start := newService(t, neverEmpty{broker})
		ran := make(chan struct{}, 1)
		must(t, saga.Saga[state]{Name: "test", Steps: []saga.Step[state]{
			saga.Start(topic, command.PartitionKey, obey),
			saga.Ignore[state, chatter](topic),
			saga.OnDeadline("x", func(context.Context, *instance) error { ran <- struct{}{}; return nil }),
		}}.Register(b, box))
		start()
		record := func(e event.Event) {
			must(t, box.InTx(t.Context(), func(tx *sql.Tx) error { return box.Record(t.Context(), tx, topic, e) }))
		}
		record(do("after x 1s"))
		for range 50 {
			await.Virtual(3 * time.Second)
			if len(ran) > 0 {
				return
			}
			if wait := waitOf(t, b); wait != "" {
				t.Fatalf("the saga is only busy, but health says %s", wait)
			}
			record(chatter{})
		}
		t.Error("the deadline waits for an empty backlog")
	})
}
