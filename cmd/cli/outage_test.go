package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

// noServer is a broker that is unavailable until back is set.
type noServer struct {
	*memory.Transport
	back  atomic.Bool
	asked atomic.Int64
}

func (a *noServer) Publisher() message.Publisher { return a }

func (a *noServer) Capabilities() transport.Capabilities {
	c := a.Transport.Capabilities()
	c.Durable = true
	return c
}

func (a *noServer) Publish(string, ...*message.Message) error {
	a.asked.Add(1)
	if !a.back.Load() {
		return fmt.Errorf("dial tcp: %w", transport.ErrUnavailable)
	}
	return nil
}

// An operator inspects an outbox while its broker is unavailable. go test -v shows the transcript.
func TestOutboxStatusDuringAnOutage(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		outage(t, &incident{t: t, flags: flagsOf(t, d), db: d.Migrated(t, dialect.SetOutbox), topic: event.NewTopic("orders", shipped{})})
	})
}

func outage(t *testing.T, i *incident) {
	t.Helper()
	broker := &noServer{Transport: memory.New()}
	box, err := outbox.New(i.db, broker, outbox.WithBackoff(10*time.Millisecond, time.Second))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- box.Run(ctx) }()
	defer func() {
		cancel()
		if err := errors.Join(<-done, broker.Close()); err != nil {
			t.Error(err)
		}
	}()
	status := func() (s standing) {
		t.Helper()
		var all []standing
		if err := json.Unmarshal([]byte(i.command(exitOK, "outbox", "status", "--json")), &all); err != nil || len(all) != 1 {
			t.Fatalf("%v in %+v", err, all)
		}
		return all[0]
	}
	for n := range uint64(50) {
		i.record(box, shipped{fmt.Sprint("order-", n%5), n/5 + 1})
	}
	await.That(t, "the relay pauses", func() bool { return box.Stats().Paused })
	first := status()
	asked := broker.asked.Load()
	await.That(t, "the relay has probed", func() bool { return broker.asked.Load() > asked+2 })
	second := status()
	for _, s := range []standing{first, second} {
		if s.Pending != 50 || s.Held+s.Failed != 0 {
			t.Errorf("%+v, want all 50 pending: an outage spends no attempts", s)
		}
	}
	if !(0 < first.OldestUnpublishedSeconds && first.OldestUnpublishedSeconds < second.OldestUnpublishedSeconds) {
		t.Errorf("the age went from %v to %v s, want it to grow", first.OldestUnpublishedSeconds, second.OldestUnpublishedSeconds)
	}
	broker.back.Store(true)
	i.await(50, "SELECT count(*) FROM seambus_outbox WHERE state = 3 AND attempts = 1")
	if s := status(); s.Pending+s.Held+s.Failed != 0 || s.OldestUnpublishedSeconds != 0 {
		t.Errorf("after recovery %+v, want nothing", s)
	}
}
