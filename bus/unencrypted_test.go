package bus_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
)

func produceAs(t *testing.T, f *flow, source string, topic *event.Topic, e event.Event) {
	t.Helper()
	env, err := topic.Encode(t.Context(), e)
	must(t, err)
	env.Source, env.Time = source, time.Now().Add(72*time.Hour) // as if days had passed
	must(t, f.tr.Publisher().Publish(topic.Name(), env.Message()))
	await.Virtual(time.Second)
}

func TestUnencryptedEventsAreHandledAndTheirProducerIsReported(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		keys     event.Keys
		reported bool
	}{"keys": {oneKey{}, true}, "accept_plain": {event.AcceptPlain(oneKey{}), false}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var handler replica
				f := newFlow(t)
				b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithEncryption(f.topic.Name(), c.keys))
				bus.Subscribe(b, f.topic, "g", bus.Ignore[delivered](), bus.On(func(_ context.Context, e placed) error {
					handler.note(e.PartitionKey())
					return nil
				}))
				r := start(t, b)
				produceAs(t, f, "shop", f.topic.WithEncryption(oneKey{}), placedEvent(1, 1))
				if problems := b.Health(t.Context()); len(problems) > 0 {
					t.Errorf("after an encrypted event: %v", problems)
				}
				produceAs(t, f, "legacy", f.topic, placedEvent(2, 1))
				produceAs(t, f, "courier", f.topic, delivered{}) // an ignored type leaks too
				produceAs(t, f, "legacy", f.topic.WithEncryption(oneKey{}), placedEvent(3, 1))
				problems := b.Health(t.Context())
				if got := len(problems) > 0; got != c.reported || got && (problems[0].Blocks || !strings.Contains(problems[0].Err.Error(), "from courier, legacy. ")) {
					t.Errorf("the problems are %v", problems)
				}
				must(t, r.stop())
				handler.want(t, "1 2 3")
			})
		})
	}
}

func TestWatcherReceivesUnencryptedEventsAndTheirProducerIsReported(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := watchedFlow(t, openDB(t))
		r := startReplica(t, f, f.tr, nil, bus.WithEncryption(f.topic.Name(), oneKey{}))
		produceAs(t, f, "shop", f.topic.WithEncryption(oneKey{}), placedEvent(1, 1))
		produceAs(t, f, "legacy", f.topic, placedEvent(2, 1))
		if problems := fmt.Sprint(r.Health(t.Context())); !strings.Contains(problems, "from legacy. ") {
			t.Errorf("the problems are %s", problems)
		}
		r.mustStop(t)
		r.want(t, "1.1 2.1")
	})
}
