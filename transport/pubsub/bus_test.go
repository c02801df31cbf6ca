package pubsub_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/ThreeDotsLabs/watermill/pubsub/gochannel"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/crash"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/ops/status"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/saga"
	"github.com/seambus/seambus/transport/internal/wmtest"
	"github.com/seambus/seambus/transport/pubsub"
)

type dish struct{ Table, N int }

func (dish) EventType() string      { return "dish.ordered" }
func (e dish) PartitionKey() string { return strconv.Itoa(e.Table) }
func (e dish) EventID() string      { return fmt.Sprint(e.Table, ".", e.N) }

var (
	dishes     = event.NewTopic("dishes", dish{})
	errPrinter = errors.New("the printer is offline")
)

// kitchen is a service on a queue. It has an inbox if db is set.
type kitchen struct {
	queue

	t           *testing.T
	db          *sql.DB
	subscribers int
	refuses     func() bool                             // a new subscriber; may be nil
	log         atomic.Pointer[watermill.LoggerAdapter] // of the latest subscriber
}

func inKitchens(t *testing.T, test func(t *testing.T, k *kitchen)) {
	t.Helper()
	for name, ordered := range map[string]bool{"ordered": true, "unordered": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := &kitchen{queue: queue{ordered: ordered}, t: t, db: dialecttest.SQLite(t).Migrated(t, dialect.SetInbox)}
				_, err := k.db.Exec(`CREATE TABLE effects (tab INTEGER, n INTEGER)`)
				wmtest.Must(t, err)
				test(t, k)
			})
		})
	}
}

func (k *kitchen) transport() *pubsub.Transport {
	return open(k.t, pubsub.Config{
		Publisher: k, Ordered: k.ordered, MaxSubscribers: k.subscribers,
		Subscriber: func(_ string, log watermill.LoggerAdapter) (message.Subscriber, error) {
			if k.refuses != nil && k.refuses() {
				return nil, errors.New("too many connections")
			}
			k.log.Store(&log)
			return &k.queue, nil
		},
	})
}

func (k *kitchen) newBus(opts ...bus.Option) *bus.Bus {
	if k.db != nil {
		in, err := inbox.New(k.db, inbox.WithMigrate())
		wmtest.Must(k.t, err)
		opts = append(opts, bus.WithInbox(in))
	}
	b, err := bus.New(k.transport(), append(opts, bus.WithAnyOrder())...)
	wmtest.Must(k.t, err)
	return b
}

// start runs a process until ctx ends.
func (k *kitchen) start(ctx context.Context, fail func(dish) error, opts ...bus.Option) *bus.Bus {
	b := k.newBus(append(opts, bus.WithLogger(slog.New(slog.DiscardHandler)))...)
	bus.Handle(b, dishes, "kitchen", func(ctx context.Context, e dish) error {
		if tx := inbox.Tx(ctx); tx != nil {
			if _, err := tx.ExecContext(ctx, `INSERT INTO effects VALUES (?, ?)`, e.Table, e.N); err != nil {
				return err
			}
		}
		return fail(e)
	})
	k.run(ctx, b)
	return b
}

func (k *kitchen) run(ctx context.Context, b *bus.Bus) {
	var running sync.WaitGroup
	running.Go(func() { _ = b.Run(await.RarePolls(ctx)) }) // a crash is an error
	k.t.Cleanup(running.Wait)
	synctest.Wait()
	if _, err := b.Ended(); ctx.Err() == nil {
		wmtest.Must(k.t, err)
	}
}

func (k *kitchen) want(n int, from string, args ...any) {
	k.t.Helper()
	var got int
	if err := k.db.QueryRow(`SELECT count(*) FROM `+from, args...).Scan(&got); err != nil || got != n {
		k.t.Errorf("%s %v: %d rows, want %d (%v)", from, args, got, n, err)
	}
}

func TestOtherKeysGoOnBehindFailingEvents(t *testing.T) {
	testlevel.Long(t)
	patient := bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 1000, MaxDelay: 5 * time.Minute})
	for name, c := range map[string]struct {
		keys   int
		err    error
		within time.Duration
	}{
		"one key":             {1, bus.Unavailable(errPrinter), 10 * time.Second},
		"an outage":           {24, bus.Unavailable(errPrinter), 5 * time.Minute},
		"counted errors":      {4, errPrinter, time.Minute},
		"an unnoticed outage": {5, errPrinter, 11 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			inKitchens(t, func(t *testing.T, k *kitchen) {
				b := k.start(t.Context(), func(e dish) error {
					if e.Table < c.keys {
						return c.err
					}
					return nil
				}, patient)
				for table := range c.keys + 1 {
					wmtest.Must(t, b.Publish(t.Context(), dishes, dish{Table: table}))
				}
				for left := c.within; left > 0 && k.length() > 0; left -= time.Second {
					await.Virtual(time.Second)
				}
				k.want(1, "effects")
				k.want(c.keys, "seambus_parked WHERE state = 'ready'")
			})
		})
	}
}

func TestOutageLeavesMostEventsOnThePubSub(t *testing.T) {
	inKitchens(t, func(t *testing.T, k *kitchen) {
		b := k.start(t.Context(), func(dish) error { return bus.Unavailable(errPrinter) })
		for table := range 200 {
			wmtest.Must(t, b.Publish(t.Context(), dishes, dish{Table: table}))
		}
		await.Virtual(time.Minute)
		if health := fmt.Sprint(b.Health(t.Context())); k.length() < 140 || !strings.Contains(health, "outage since") {
			t.Errorf("the Pub/Sub has %d events; health: %s", k.length(), health)
		}
	})
}

// Without the circuit breaker, attempts count.
func TestUnnoticedOutageMakesFewDeadLetters(t *testing.T) {
	inKitchens(t, func(t *testing.T, k *kitchen) {
		b := k.start(t.Context(), func(dish) error { return errPrinter }, everyTenSeconds(3), bus.WithOutageWait(0))
		for table := range 40 {
			wmtest.Must(t, b.Publish(t.Context(), dishes, dish{Table: table}))
		}
		await.Virtual(25 * time.Second)
		k.want(5, "seambus_parked WHERE state = 'dead'")
	})
}

func everyTenSeconds(attempts int) bus.Option {
	const delay = 10 * time.Second
	return bus.WithRetry(middleware.RetryPolicy{MaxAttempts: attempts, InitialDelay: delay, MaxDelay: delay, Jitter: func() float64 { return 1 }})
}

// status returns the text of what `seambus status` finds without the broker.
func (k *kitchen) status() string {
	service := fleet.Service{Name: "kitchen", Inbox: &fleet.Inbox{Open: func(context.Context) (*inbox.Inbox, error) { return inbox.New(k.db) }}}
	return fmt.Sprint(status.NewWatcher([]fleet.Service{service}).Look(k.t.Context()).Groups[0].Problems)
}

func TestStatusAndHealthShowASubscriptionThatOnlyFails(t *testing.T) {
	for cause, want := range map[error]string{errPrinter: "other keys may wait", bus.Unavailable(errPrinter): "outage since"} {
		t.Run(want, func(t *testing.T) {
			inKitchens(t, func(t *testing.T, k *kitchen) {
				b := k.start(t.Context(), func(dish) error { return cause }, everyTenSeconds(1000), bus.WithOutageWait(0))
				for table := range 10 {
					wmtest.Must(t, b.Publish(t.Context(), dishes, dish{Table: table}))
				}
				await.Virtual(45 * time.Second)
				if found, health := k.status(), fmt.Sprint(b.Health(t.Context())); !strings.Contains(found, "handles no events") || !strings.Contains(health, want) {
					t.Errorf("status: %s\nhealth: %s", found, health)
				}
			})
		})
	}
}

func TestStatusShowsASubscriberThatCannotReceive(t *testing.T) {
	inKitchens(t, func(t *testing.T, k *kitchen) {
		b := k.start(t.Context(), func(dish) error { return nil })
		for range 80 {
			(*k.log.Load()).Error("read failed", errors.New("access denied"), nil)
			await.Virtual(time.Second)
		}
		if found := k.status(); !strings.Contains(found, "access denied") {
			t.Errorf("status: %s", found)
		}
		wmtest.Must(t, b.Publish(t.Context(), dishes, dish{}))
		await.Virtual(25 * time.Second)
		if found := k.status(); strings.Contains(found, "access denied") {
			t.Errorf("status after a message: %s", found)
		}
	})
}

func TestRefusedFurtherSubscribersAreNotAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var connected atomic.Bool
		k := &kitchen{t: t, subscribers: 2, refuses: func() bool { return connected.Swap(true) }}
		b := k.start(t.Context(), func(dish) error { return nil })
		await.Virtual(time.Minute)
		if found := b.Health(t.Context()); len(found) > 0 {
			t.Errorf("health: %v", found)
		}
	})
}

func TestHealthShowsAnEventThatBlocksThePubSub(t *testing.T) {
	for _, cause := range []error{bus.Unavailable(errPrinter), bus.RetryAfter(errPrinter, 4*time.Minute)} {
		synctest.Test(t, func(t *testing.T) {
			var works atomic.Bool
			b := (&kitchen{t: t}).start(t.Context(), func(dish) error {
				if works.Load() {
					return nil
				}
				return cause
			})
			after := func(d time.Duration, problems int) {
				t.Helper()
				await.Virtual(d)
				if found := b.Health(t.Context()); len(found) != problems || problems > 0 && found[0].Blocks {
					t.Fatalf("%v: health is %v, want %d problems that do not block", cause, found, problems)
				}
			}
			wmtest.Must(t, b.Publish(t.Context(), dishes, dish{}))
			after(29*time.Second, 0)
			after(2*time.Second, 1)
			after(3*time.Minute, 1)
			wmtest.Says(t, b.Health(t.Context())[0].Err, "other keys may wait", "printer")
			works.Store(true)
			after(31*time.Second, 0)
		})
	}
}

func TestConcurrencyUsesSeveralSubscribers(t *testing.T) {
	for subscribers, want := range map[int]int64{0: 1, 3: 3, 100: 5} {
		synctest.Test(t, func(t *testing.T) {
			k, finish := &kitchen{t: t, subscribers: subscribers}, make(chan struct{})
			var calls atomic.Int64
			b := k.start(t.Context(), func(dish) error { calls.Add(1); <-finish; return nil }, bus.WithConcurrency(5))
			for table := range 10 {
				wmtest.Must(t, b.Publish(t.Context(), dishes, dish{Table: table}))
			}
			if synctest.Wait(); calls.Load() != want || k.length() != 10 {
				t.Errorf("%d calls run, want %d; %d events are not acknowledged, want all", calls.Load(), want, k.length())
			}
			close(finish)
			if synctest.Wait(); calls.Load() != 10 || k.length() != 0 {
				t.Errorf("%d calls, and %d events are left", calls.Load(), k.length())
			}
		})
	}
}

func TestWrongMaxSubscribersIsRefused(t *testing.T) {
	for _, n := range []int{-1, 2} {
		_, err := pubsub.New(pubsub.Config{Publisher: gochannel.NewGoChannel(gochannel.Config{}, nil), MaxSubscribers: n})
		wmtest.Says(t, err, "MaxSubscribers")
	}
}

func TestStartNamesWhatLacksAPromise(t *testing.T) {
	inKitchens(t, func(t *testing.T, k *kitchen) {
		var log await.Buffer
		box, err := outbox.New(k.db, k.transport(), outbox.WithMigrate())
		wmtest.Must(t, err)
		b := k.newBus(bus.WithSource("kitchen"), bus.WithOneMachine(), bus.WithOutbox(box), bus.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
		bus.Watch(b, dishes, func(context.Context, dish) {})
		wmtest.Must(t, saga.Saga[dish]{Name: "dinner", Steps: []saga.Step[dish]{
			saga.Start(dishes, dish.PartitionKey, func(context.Context, *saga.Instance[dish], dish) error { return nil }),
			saga.OnDeadline("cold", func(context.Context, *saga.Instance[dish]) error { return nil }),
		}}.Register(b, box))
		k.run(t.Context(), b)
		await.Virtual(time.Second)
		for text, want := range map[string]bool{
			"losses are unknown": true, `dinner\"" problem="a deadline`: true, `dishes\"" problem="bus.OnMissed`: true, "add an inbox": false,
			"may be handled out of order": !k.ordered, `dinner\"" problem="its steps`: !k.ordered, "an older event": !k.ordered,
		} {
			if n := strings.Count(log.String(), text); n > 1 || (n == 1) != want {
				t.Errorf("the log has %q %d times:\n%s", text, n, &log)
			}
		}
	})
}

// One table fails for the first minutes. Other calls fail, acks are lost, and processes crash by chance.
func TestEachEventTakesEffectOnceThroughFailuresAndCrashes(t *testing.T) {
	testlevel.Long(t)
	for seed := range uint64(2) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			inKitchens(t, func(t *testing.T, k *kitchen) { runHistory(t, k, seed) })
		})
	}
}

func runHistory(t *testing.T, k *kitchen, seed uint64) {
	const tables, each = 4, 8
	var mu sync.Mutex
	random := rand.New(rand.NewPCG(seed, 0))
	oneIn := func(n int) bool {
		mu.Lock()
		defer mu.Unlock()
		return random.IntN(n) == 0
	}
	k.subscribers = 1 + 3*int(seed%2)
	k.onAck = func(id string) bool {
		k.want(1, `(SELECT event_id FROM seambus_inbox UNION SELECT event_id FROM seambus_parked) WHERE event_id = ?`, id)
		return !oneIn(5)
	}
	var repaired atomic.Bool
	fail := func(e dish) error {
		if e.Table == 0 && !repaired.Load() || oneIn(3) {
			return bus.Unavailable(errPrinter)
		}
		return nil
	}
	producer := k.newBus()
	for n := range each {
		ctx, kill := context.WithCancel(t.Context())
		k.start(crash.With(ctx, func(context.Context, crash.Point) error {
			if oneIn(15) {
				kill()
			}
			return ctx.Err()
		}), fail)
		for table := range tables {
			wmtest.Must(t, producer.Publish(t.Context(), dishes, dish{table, n}))
		}
		time.AfterFunc(10*time.Second, kill) // so two processes may run at the same time
		await.Virtual(6 * time.Second)
	}
	k.start(t.Context(), fail)
	await.Virtual(3 * time.Minute)
	k.want((tables-1)*each, "effects")
	repaired.Store(true)
	await.Virtual(10 * time.Minute)
	k.want(tables*each, "effects")
	k.want(tables*each, "(SELECT DISTINCT tab, n FROM effects)")
	k.want(0, "seambus_parked")
	if k.ordered {
		k.want(0, "effects a JOIN effects b ON a.tab = b.tab AND a.rowid < b.rowid AND a.n > b.n")
	}
	if k.length() > 0 {
		t.Errorf("%d events are not acknowledged", k.length())
	}
}
