package bus_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
)

// The process starts at position 1, whose copy has expired. After the restore another event has that position.
func TestWatcherIsToldOfARestoreThatFillsItsPositionAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := watchedFlow(t, openDB(t))
		earlier := startReplica(t, f, f.tr, nil)
		earlier.send(t, f, placedEvent(1, 1))
		await.Virtual(5 * time.Second)
		earlier.mustStop(t)
		mustExec(t, f.db, `DELETE FROM seambus_watch`)
		r := startReplica(t, f, f.tr, nil)
		await.Virtual(5 * time.Second)
		mustExec(t, f.db, `INSERT INTO seambus_watch (grp, topic, position, header, payload, copied_at) VALUES ('shop-watch', 'orders', 1, x'7b7d', x'', 1)`)
		await.Virtual(5 * time.Second)
		r.mustStop(t)
		r.want(t, "missed")
	})
}

// remoteBroker stands for a broker that other machines reach too.
type remoteBroker struct{ transport.Transport }

func (r remoteBroker) Capabilities() transport.Capabilities {
	caps := r.Transport.Capabilities()
	caps.Durable = true
	return caps
}

func TestWatchersOnSQLiteNeedOneMachineIfTheBrokerIsShared(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFlow(t)
		b := newBus(t, remoteBroker{f.tr}, bus.WithInbox(f.in), bus.WithSource("shop"))
		bus.Watch(b, f.topic, func(context.Context, placed) {})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := b.Run(ctx); !errors.Is(err, bus.ErrConfig) || !strings.Contains(err.Error(), "bus.WithOneMachine") {
			t.Errorf("Run returned %v", err)
		}
		startReplica(t, f, remoteBroker{f.tr}, nil, bus.WithOneMachine()).mustStop(t)
		startReplica(t, f, f.tr, nil).mustStop(t)
	})
}

func TestGapOfAWatcherIsInHealthUnlessOnMissedHandlesIt(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		option bus.SubscribeOption
		want   string
	}{
		"without OnMissed": {nil, "an event could not be decoded"},
		"with OnMissed":    {bus.OnMissed(func(context.Context) {}), ""},
		"OnMissed panics":  {bus.OnMissed(func(context.Context) { panic("broken") }), "OnMissed function panicked"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFlow(t)
				b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithSource("shop"))
				bus.Watch(b, f.topic, func(context.Context, placed) {}, c.option)
				r := start(t, b)
				env, err := f.topic.Encode(t.Context(), placedEvent(1, 1))
				if err != nil {
					t.Fatal(err)
				}
				env.Source, env.Data = "shop", []byte("not JSON")
				if err := f.tr.Publisher().Publish("orders", env.Message()); err != nil {
					t.Fatal(err)
				}
				r.send(t, f, placedEvent(1, 2)) // a later event does not repair the gap
				await.Virtual(5 * time.Second)
				problems := b.Health(t.Context())
				if len(problems) != min(len(c.want), 1) || c.want != "" && (problems[0].Blocks || !strings.Contains(problems[0].Err.Error(), c.want)) {
					t.Errorf("Health returned %v, want %q without blocking", problems, c.want)
				}
				r.mustStop(t)
			})
		})
	}
}

// A process that starts after downtime has no state that the skipped events could have outdated.
func TestBacklogFromBeforeTheStartIsNoGapInHealth(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFlow(t)
		watching := func() *bus.Bus {
			b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithSource("shop"))
			bus.Watch(b, f.topic, func(context.Context, placed) {})
			return b
		}
		start(t, watching()).mustStop(t)
		if err := newBus(t, f.tr, bus.WithSource("shop")).Publish(t.Context(), f.topic, placedEvent(1, 1)); err != nil {
			t.Fatal(err)
		}
		await.Virtual(15 * time.Minute)
		b := watching()
		r := start(t, b)
		await.Virtual(5 * time.Second)
		if problems := b.Health(t.Context()); len(problems) > 0 {
			t.Errorf("Health returned %v, want no problem", problems)
		}
		r.mustStop(t)
	})
}

func TestWatcherThatKeepsPanickingCausesOneReloadPerMinute(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFlow(t)
		b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithSource("shop"))
		var reloads atomic.Int64
		bus.Watch(b, f.topic, func(context.Context, placed) { panic("broken") }, bus.OnMissed(func(context.Context) { reloads.Add(1) }))
		r := start(t, b)
		wantAfter := func(wait time.Duration, want int64) {
			t.Helper()
			if await.Virtual(wait); reloads.Load() != want {
				t.Errorf("OnMissed was called %d times, want %d", reloads.Load(), want)
			}
		}
		for round := range int64(2) {
			for n := range uint64(11) {
				r.send(t, f, placedEvent(1, 11*uint64(round)+n+1))
				wantAfter(5*time.Second, 2*round+1)
			}
			wantAfter(4*time.Second, 2*round+1)
			wantAfter(3*time.Second, 2*round+2) // for the later panics, although no further event arrives
			wantAfter(3*time.Minute, 2*round+2)
		}
		r.mustStop(t)
	})
}

func TestPanicOfAWatcherStaysInHealthWithoutOnMissed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFlow(t)
		b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithSource("shop"))
		bus.Watch(b, f.topic, func(_ context.Context, e placed) {
			if e.N == 1 {
				panic("broken")
			}
		})
		r := start(t, b)
		r.send(t, f, placedEvent(1, 1), placedEvent(1, 2))
		await.Virtual(9 * time.Minute)
		if problems := b.Health(t.Context()); len(problems) != 1 || problems[0].Blocks || !strings.Contains(problems[0].Err.Error(), "a watcher panicked") {
			t.Errorf("Health returned %v, want the panic without blocking", problems)
		}
		await.Virtual(2 * time.Minute)
		if problems := b.Health(t.Context()); len(problems) > 0 {
			t.Errorf("Health returned %v after eleven minutes", problems)
		}
		r.mustStop(t)
	})
}
