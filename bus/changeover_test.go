package bus_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
)

// changeover is a consumer of an encrypted topic. Each event has its own key.
type changeover struct {
	*flow
	*running

	t       *testing.T
	handler replica
}

func (c *changeover) deploy(keys event.Keys) {
	if c.running != nil {
		must(c.t, c.stop())
	}
	in, err := inbox.New(c.db, inbox.WithSweepInterval(100*time.Hour))
	must(c.t, err)
	b := newBus(c.t, c.tr, bus.WithInbox(in), bus.WithEncryption(c.topic.Name(), keys))
	bus.Subscribe(b, c.topic, "g", bus.Ignore[delivered](), bus.On(func(_ context.Context, e placed) error { c.handler.note(name(e)); return nil }))
	c.running = start(c.t, b)
	await.Virtual(time.Second)
}

func (c *changeover) produce(topic *event.Topic, key int64, recorded time.Time) {
	env, err := topic.Encode(c.t.Context(), placedEvent(key, 1))
	must(c.t, err)
	env.Source, env.Time = "shop", recorded
	must(c.t, c.tr.Publisher().Publish(topic.Name(), env.Message()))
	await.Virtual(time.Second)
}

// The times of the events stand for the passing of the day.
func TestPlainEventIsADeadLetterADayAfterTheFirstEncryptedOne(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &changeover{flow: newFlow(t), t: t}
		plain, encrypted := c.topic, c.topic.WithEncryption(oneKey{})
		c.deploy(oneKey{})
		c.produce(plain, 1, time.Now().Add(100*time.Hour)) // no producer encrypts yet
		end := time.Now().Add(24 * time.Hour)
		c.produce(encrypted, 2, time.Unix(1, 0)) // its clock is wrong
		c.produce(plain, 3, end.Add(-time.Minute))
		c.produce(plain, 4, end.Add(time.Minute))
		c.deploy(oneKey{})
		c.produce(plain, 5, end.Add(time.Minute))
		c.produce(plain, 6, end.Add(-1000*time.Hour)) // it has waited in an outbox
		c.handler.want(t, "1.1 2.1 3.1 6.1")
		dead, err := c.in.Parked(t.Context(), inbox.Filter{})
		if err != nil || len(dead) != 2 || !strings.Contains(dead[0].Reason, "accept_plain") {
			t.Errorf("dead letters %+v, %v; want two with the remedy", dead, err)
		}

		c.deploy(event.AcceptPlain(oneKey{}))
		c.produce(plain, 7, end.Add(time.Minute))
		must(t, c.stop())
		c.handler.want(t, "1.1 2.1 3.1 6.1 7.1")
	})
}

func TestWatcherIsToldOfALatePlainEvent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &changeover{flow: watchedFlow(t, openDB(t)), t: t}
		r := startReplica(t, c.flow, c.tr, nil, bus.WithEncryption(c.topic.Name(), oneKey{}))
		c.produce(c.topic.WithEncryption(oneKey{}), 1, time.Now())
		c.produce(c.topic, 2, time.Now().Add(23*time.Hour))
		c.produce(c.topic, 3, time.Now().Add(25*time.Hour))
		r.mustStop(t)
		r.want(t, "1.1 2.1 missed")
	})
}
