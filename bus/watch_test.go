package bus_test

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
)

// replica is a process with a watcher. It notes each event, and "missed" when it is told.
type replica struct {
	*running

	mu   sync.Mutex
	seen []string
}

func (r *replica) note(text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.seen = append(r.seen, text)
}

func (r *replica) notes() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.seen)
}

func (r *replica) want(t *testing.T, want string) {
	t.Helper()
	if got := strings.Join(r.notes(), " "); got != want {
		t.Errorf("the watcher got %q, want %q", got, want)
	}
}

func (r *replica) await(t *testing.T, note string) {
	t.Helper()
	await.That(t, "the watcher gets "+note, func() bool { return slices.Contains(r.notes(), note) })
}

// startReplica starts a process. then runs after each event is noted, and may be nil.
func startReplica(t *testing.T, f *flow, tr transport.Transport, then func(context.Context, placed), opts ...bus.Option) *replica {
	t.Helper()
	in, err := inbox.New(f.db)
	if err != nil {
		t.Fatal(err)
	}
	r, b := new(replica), newBus(t, tr, append([]bus.Option{bus.WithInbox(in), bus.WithSource("shop")}, opts...)...)
	bus.Watch(b, f.topic, func(ctx context.Context, e placed) {
		if r.note(name(e)); then != nil {
			then(ctx, e)
		}
	}, bus.OnMissed(func(context.Context) { r.note("missed") }))
	r.running = start(t, b)
	return r
}

func watchedFlow(t *testing.T, db *sql.DB) *flow {
	t.Helper()
	return &flow{db: db, tr: newMemory(t), topic: orders()}
}

func mustExec(t *testing.T, db *sql.DB, statements ...string) {
	t.Helper()
	for _, text := range statements {
		if _, err := db.Exec(text); err != nil {
			t.Fatal(err)
		}
	}
}

func TestEachProcessGetsEachEventInTheOrderOfItsKeyOnEachDatabase(t *testing.T) {
	t.Parallel()
	const keys, each = 30, 5
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		f := watchedFlow(t, d.Migrated(t, dialect.SetInbox, dialect.SetWatch))
		all := []*replica{startReplica(t, f, f.tr, nil), startReplica(t, f, f.tr, nil), startReplica(t, f, f.tr, nil, bus.WithSource("Another Service"))}
		for n := uint64(each); n > 0; n-- { // a handler would find all but the first one stale
			for order := range int64(keys) {
				all[0].send(t, f, placedEvent(order, n))
			}
		}
		for _, r := range all {
			await.That(t, "the watcher has all events", func() bool { return len(r.notes()) >= keys*each })
			for order := range keys {
				got := slices.DeleteFunc(r.notes(), func(s string) bool { return !strings.HasPrefix(s, fmt.Sprint(order, ".")) })
				if want := fmt.Sprintf("%[1]d.5 %[1]d.4 %[1]d.3 %[1]d.2 %[1]d.1", order); strings.Join(got, " ") != want {
					t.Errorf("got %q, want %q", got, want)
				}
			}
		}
		late := startReplica(t, f, f.tr, nil)
		late.send(t, f, placedEvent(99, 1))
		late.await(t, "99.1")
		late.want(t, "99.1")
		for _, r := range append(all, late) {
			r.mustStop(t)
		}
	})
}

func TestWatcherGetsOlderVersionsToo(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := watchedFlow(t, openDB(t))
		r := startReplica(t, f, f.tr, nil)
		r.send(t, f, placedEvent(1, 2), placedEvent(1, 1))
		await.Virtual(2 * time.Second)
		r.mustStop(t)
		r.want(t, "1.2 1.1")
	})
}

func TestWatcherIsToldOfLostCopiesOnEachDatabase(t *testing.T) {
	t.Parallel()
	for what, statements := range map[string][]string{
		"the next copy is deleted":  {`DELETE FROM seambus_watch WHERE position = 2`},
		"the last copy is deleted":  {`DELETE FROM seambus_watch WHERE position = 3`},
		"the tables are restored":   {`DELETE FROM seambus_watch`, `UPDATE seambus_watch_ends SET position = 0`},
		"a position is given again": {`DELETE FROM seambus_watch WHERE position = 1`, `UPDATE seambus_watch SET position = 1 WHERE position = 3`, `UPDATE seambus_watch_ends SET position = 2`},
	} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
				f, thaw := watchedFlow(t, d.Migrated(t, dialect.SetInbox, dialect.SetWatch)), make(chan struct{})
				r := startReplica(t, f, f.tr, func(context.Context, placed) { <-thaw })
				r.send(t, f, placedEvent(1, 1))
				r.await(t, "1.1")
				r.send(t, f, placedEvent(1, 2), placedEvent(1, 3))
				settled(t, f)
				mustExec(t, f.db, statements...)
				close(thaw)
				r.await(t, "missed")
				r.send(t, f, placedEvent(1, 4))
				r.await(t, "1.4")
				r.mustStop(t)
			})
		})
	}
}

func TestWatcherIsToldOfAnotherServerAndCatchesUp(t *testing.T) {
	t.Parallel()
	d, failOver := dialecttest.Replaceable(t, dialecttest.Postgres(t))
	f := watchedFlow(t, d.Migrated(t, dialect.SetInbox, dialect.SetWatch))
	r := startReplica(t, f, f.tr, nil)
	if err := failOver(); err != nil {
		t.Fatal(err)
	}
	r.send(t, f, placedEvent(1, 1))
	r.await(t, "1.1")
	r.mustStop(t)
	r.want(t, "missed 1.1")
}

func TestFrozenWatcherHoldsUpNoOtherProcessAndIsTold(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, thaw := watchedFlow(t, openDB(t)), make(chan struct{})
		frozen, other := startReplica(t, f, f.tr, func(context.Context, placed) { <-thaw }), startReplica(t, f, f.tr, nil)
		for n := range uint64(3) {
			other.send(t, f, placedEvent(1, n+1))
			await.Virtual(2 * time.Second)
		}
		other.want(t, "1.1 1.2 1.3")
		await.Virtual(12 * time.Minute)
		if n := countRows(t, f, "seambus_watch"); n != 0 {
			t.Errorf("%d copies are older than their retention", n)
		}
		other.send(t, f, placedEvent(1, 4))
		await.Virtual(2 * time.Second) // so that the gap is before a copy, and not at the end
		close(thaw)
		await.Virtual(2 * time.Second)
		frozen.want(t, "1.1 missed 1.4")
		other.want(t, "1.1 1.2 1.3 1.4")
		frozen.mustStop(t)
		other.mustStop(t)
	})
}

// A sweep runs once a minute.
func TestCopiesForWatchersStayTenMinutes(t *testing.T) {
	t.Parallel()
	for frozen, want := range map[time.Duration]string{10 * time.Minute: "1.1 1.2", 11 * time.Minute: "1.1 missed"} {
		synctest.Test(t, func(t *testing.T) {
			f, thaw := watchedFlow(t, openDB(t)), make(chan struct{})
			r := startReplica(t, f, f.tr, func(context.Context, placed) { <-thaw })
			r.send(t, f, placedEvent(1, 1))
			await.Virtual(2 * time.Second)
			r.send(t, f, placedEvent(1, 2))
			await.Virtual(frozen)
			close(thaw)
			await.Virtual(2 * time.Second)
			r.mustStop(t)
			r.want(t, want)
		})
	}
}

func TestWatcherContinuesAfterAPanicAndIsToldOfWhatItCannotRead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := watchedFlow(t, openDB(t))
		dropAll := bus.WithMiddleware(func(message.HandlerFunc) message.HandlerFunc {
			return func(*message.Message) ([]*message.Message, error) { return nil, nil }
		})
		r := startReplica(t, f, f.tr, func(_ context.Context, e placed) {
			if e.N == 1 {
				panic("broken")
			} else if e.N == 3 {
				runtime.Goexit()
			}
		}, dropAll)
		env, err := f.topic.Encode(t.Context(), placedEvent(2, 1))
		if err != nil {
			t.Fatal(err)
		}
		env.Source, env.Data = "shop", []byte("not JSON")
		for i, msg := range []*message.Message{env.Message(), message.NewMessage("no envelope", nil)} {
			r.send(t, f, placedEvent(1, uint64(i+1)))
			await.Virtual(time.Minute)
			if err := f.tr.Publisher().Publish("orders", msg); err != nil {
				t.Fatal(err)
			}
			await.Virtual(time.Minute)
		}
		if err := r.Publish(t.Context(), f.topic, delivered{1}, placedEvent(1, 3)); err != nil {
			t.Fatal(err)
		}
		await.Virtual(time.Minute)
		r.send(t, f, placedEvent(1, 4))
		await.Virtual(time.Minute)
		r.mustStop(t)
		r.want(t, "1.1 missed missed 1.2 missed 1.3 missed 1.4")

		clone := start(t, r.Clone())
		await.Virtual(time.Second)
		clone.mustStop(t)
		r.want(t, "1.1 missed missed 1.2 missed 1.3 missed 1.4 missed")
	})
}

func TestFailingCopyNeverBecomesADeadLetter(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := watchedFlow(t, openDB(t))
		r := startReplica(t, f, f.tr, nil)
		mustExec(t, f.db, `CREATE TRIGGER refuse BEFORE INSERT ON seambus_watch BEGIN SELECT RAISE(ABORT, 'refused'); END`)
		r.send(t, f, placedEvent(1, 1), placedEvent(1, 2))
		await.Virtual(time.Hour)
		if got := fmt.Sprint(r.Health(t.Context())); !strings.Contains(got, "refused") {
			t.Errorf("health is %s, want the error", got)
		}
		mustExec(t, f.db, `DROP TRIGGER refuse`)
		await.Virtual(2 * time.Minute)
		r.mustStop(t)
		r.want(t, "1.1 1.2")
	})
}

type priceV1 struct{ Euros int }

func (priceV1) EventType() string    { return "price.changed" }
func (priceV1) PartitionKey() string { return "tea" }

type priceV2 struct{ Cents int }

func (priceV2) EventType() string     { return "price.changed" }
func (priceV2) PartitionKey() string  { return "tea" }
func (priceV2) SchemaVersion() string { return "2" }

func TestWatchersGetEncryptedAndOldEventsWithTheirTrace(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, r, keyless, log := newFlow(t), new(replica), new(replica), new(await.Buffer)
		old := event.NewTopic("prices", priceV1{}).WithEncryption(oneKey{})
		prices := event.NewTopic("prices", priceV2{}).WithUpgrades(event.Upgrade(func(e priceV1) priceV2 { return priceV2{e.Euros * 100} }))
		tracers := sdktrace.NewTracerProvider()
		ctx, span := tracers.Tracer("test").Start(t.Context(), "request")
		defer span.End()
		b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithTracerProvider(tracers), bus.WithLogger(slog.New(slog.NewTextHandler(log, nil))))
		bus.Watch(b, prices.WithEncryption(oneKey{}), func(ctx context.Context, e priceV2) {
			r.note(fmt.Sprint(e.Cents, " ", trace.SpanContextFromContext(ctx).TraceID()))
			panic(fmt.Sprint("price ", e.Cents))
		})
		other := newBus(t, f.tr, bus.WithInbox(f.in))
		bus.Watch(other, prices, func(context.Context, priceV2) { keyless.note("called") }, bus.OnMissed(func(context.Context) { keyless.note("missed") }))
		r.running, keyless.running = start(t, b), start(t, other)
		if err := newBus(t, f.tr, bus.WithTracerProvider(tracers)).Publish(ctx, old, priceV1{4711}); err != nil {
			t.Fatal(err)
		}
		await.Virtual(2 * time.Second)
		r.mustStop(t)
		keyless.mustStop(t)
		r.want(t, fmt.Sprint("471100 ", span.SpanContext().TraceID()))
		keyless.want(t, "missed")
		var payload string
		if err := f.db.QueryRow(`SELECT payload FROM seambus_watch`).Scan(&payload); err != nil || strings.Contains(payload, "Euros") {
			t.Errorf("the copy is %q, %v", payload, err)
		}
		if text := log.String(); !strings.Contains(text, "watcher panicked") || strings.Contains(text, "price 4711") {
			t.Errorf("the log must have the panic without its text:\n%s", text)
		}
	})
}

// lossy is a transport that has lost messages.
type lossy struct{ transport.Transport }

func (lossy) Incidents() []transport.Incident {
	return []transport.Incident{{Kind: transport.Loss, Topic: "orders", Group: "shop-watch", Err: errNoStock}}
}

func TestEachProcessIsToldOnceOfALossOnTheBroker(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := watchedFlow(t, openDB(t))
		all := []*replica{startReplica(t, f, f.tr, nil), startReplica(t, f, lossy{f.tr}, nil)}
		await.Virtual(5 * time.Minute)
		for _, r := range all {
			r.mustStop(t)
			r.want(t, "missed")
		}
	})
}

func TestLossIsToldBeforeTheNextEventAndBeforeAStop(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := watchedFlow(t, openDB(t))
		copier := startReplica(t, f, lossy{f.tr}, nil)
		copier.send(t, f, placedEvent(1, 1))
		await.Virtual(2 * time.Second)
		copier.mustStop(t)
		copier.want(t, "missed 1.1")

		survivor := startReplica(t, f, f.tr, nil)
		startReplica(t, f, lossy{f.tr}, nil).mustStop(t)
		await.Virtual(2 * time.Second)
		survivor.mustStop(t)
		survivor.want(t, "missed")
	})
}

func TestWatcherOfAnInterfaceGetsAllItsTypes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, r := newFlow(t), new(replica)
		b := newBus(t, f.tr, bus.WithInbox(f.in))
		bus.Watch(b, f.topic, func(ctx context.Context, e event.Event) {
			env, _ := event.FromContext(ctx)
			r.note(e.EventType() + ":" + env.PartitionKey)
		})
		bus.Watch(b, f.topic, func(context.Context, delivered) { r.note("again") })
		r.running = start(t, b)
		if err := b.Publish(t.Context(), f.topic, placedEvent(1, 1), delivered{1}); err != nil {
			t.Fatal(err)
		}
		await.Virtual(time.Second)
		r.mustStop(t)
		r.want(t, "order.placed:1 order.delivered:1 again")
	})
}

func TestMistakesWithWatchAreReportedTogether(t *testing.T) {
	t.Parallel()
	fromFile := bus.WithSubscription("orders", "service-watch", bus.WithDurableAttempts())
	b, topic := newBus(t, lossy{newMemory(t)}, fromFile), event.NewTopic("orders", placed{})
	bus.Watch[placed](b, topic, nil, bus.WithRateLimit(1))
	bus.Watch(b, topic, func(context.Context, delivered) {})
	bus.Handle(b, topic, "billing", func(context.Context, placed) error { return nil }, bus.OnMissed(func(context.Context) {}))
	got := fmt.Sprint(b.Run(t.Context()))
	for _, want := range []string{"needs a database", "needs the name of the service", "is nil", "bus_test.delivered", "only an option of bus.Watch",
		"remove bus.WithRateLimit", "remove bus.WithDurableAttempts"} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in %s", want, got)
		}
	}
}

func TestMissingTablesOfWatchersNameTheRemedy(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		in, err := inbox.New(d.Migrated(t, dialect.SetInbox))
		if err != nil {
			t.Fatal(err)
		}
		b := newBus(t, newMemory(t), bus.WithInbox(in))
		bus.Watch(b, orders(), func(context.Context, placed) {})
		if err := b.Run(t.Context()); !strings.Contains(fmt.Sprint(err), "--set watch") {
			t.Errorf("got %v", err)
		}
	})
}

func TestWatcherGetsEventsWhileTheHandlersDrain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, r := newFlow(t), new(replica)
		b := newBus(t, f.tr, bus.WithInbox(f.in))
		bus.Watch(b, f.topic, func(_ context.Context, e placed) { r.note(name(e)) })
		bus.Subscribe(b, f.topic, "billing", bus.On(func(context.Context, delivered) error { return nil }),
			bus.Call(func(ctx context.Context, _ placed) (int, error) {
				await.Work(10 * time.Second)
				defer await.Work(10 * time.Second)
				return 0, b.Publish(ctx, f.topic, placedEvent(1, 2))
			}, func(context.Context, placed, int) error { return nil }))
		r.running = start(t, b)
		r.send(t, f, placedEvent(1, 1))
		await.Virtual(2 * time.Second)
		r.mustStop(t)
		r.want(t, "1.1 1.2")
	})
}

// While the group is paused, one process runs and another one starts. The events were recorded a day before
// they were published, as after an outage of the broker or with a schedule.
func TestProcessSkipsOnlyWhatWasPublishedTenMinutesBeforeItsStart(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := watchedFlow(t, openDB(t))
		running := startReplica(t, f, f.tr, nil)
		if err := running.Pause(f.topic, "shop-watch"); err != nil {
			t.Fatal(err)
		}
		publish := func(n uint64, thenWait time.Duration) {
			env, err := f.topic.Encode(t.Context(), placedEvent(1, n))
			if err != nil {
				t.Fatal(err)
			}
			env.Source, env.Time = "shop", time.Now().Add(-24*time.Hour)
			if err := f.tr.Publisher().Publish("orders", env.Message()); err != nil {
				t.Fatal(err)
			}
			await.Virtual(thenWait)
		}
		publish(1, 2*time.Second)
		publish(2, 10*time.Minute-time.Second)
		started := startReplica(t, f, f.tr, nil)
		if err := running.Resume(f.topic, "shop-watch"); err != nil {
			t.Fatal(err)
		}
		publish(3, time.Minute)
		running.mustStop(t)
		started.mustStop(t)
		running.want(t, "1.1 1.2 1.3")
		if got := strings.Join(started.notes(), " "); strings.Count(got, "missed") != 1 || strings.Join(strings.Fields(strings.Replace(got, "missed", "", 1)), " ") != "1.2 1.3" {
			t.Errorf("the new process got %q, want 1.2 and 1.3, and one call for the skipped event", got)
		}
	})
}

// dump is all that a decoder can see of a message.
type dump struct{ Text string }

func (dump) EventType() string    { return "dump" }
func (dump) PartitionKey() string { return "all" }

func decodeAsDump(msg *message.Message) (*event.Envelope, error) {
	d, _ := transport.FromContext(msg.Context())
	data, err := json.Marshal(dump{fmt.Sprintf("%q %q %q %#v", msg.UUID, d.Key, msg.Metadata, msg.Payload)})
	return &event.Envelope{ID: fmt.Sprintf("%x", msg.UUID), Source: "erp", Type: "dump", PartitionKey: "all", ContentType: "application/json", Data: data}, err
}

func randomMessage(random *rand.Rand, n int) *message.Message {
	parts := []string{"a", "é", `"`, `\`, `\ufffd`, "\ufffd", "\u2028", "<", "\x00", "\n", "\xc8", "\xff", "\xed\xa0\x80"}
	parts = parts[:1+random.IntN(len(parts))] // many messages are all UTF-8
	text := func() (s string) {
		for range random.IntN(4) {
			s += parts[random.IntN(len(parts))]
		}
		return s
	}
	msg := message.NewMessage(fmt.Sprint(n, "-", text()), [][]byte{nil, {}, []byte(text())}[random.IntN(3)])
	for range random.IntN(3) {
		msg.Metadata[text()] = text()
	}
	msg.Metadata[event.MetaPartitionKey] = text()
	return msg
}

func TestWatcherAndHandlerGetTheSameMessagesOnEachDatabase(t *testing.T) {
	t.Parallel()
	const messages = 200
	seed := rand.Uint64()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		t.Log("seed", seed)
		in, err := inbox.New(d.Migrated(t, dialect.SetInbox, dialect.SetWatch))
		if err != nil {
			t.Fatal(err)
		}
		tr, topic, handler, watcher := newMemory(t), event.NewTopic("dumps", dump{}), new(replica), new(replica)
		handling, watching := newBus(t, tr), newBus(t, tr, bus.WithInbox(in))
		bus.Handle(handling, topic, "search", func(_ context.Context, e dump) error { handler.note(e.Text); return nil }, bus.WithDecoder(decodeAsDump))
		bus.Watch(watching, topic, func(_ context.Context, e dump) { watcher.note(e.Text) },
			bus.WithDecoder(decodeAsDump), bus.OnMissed(func(context.Context) { watcher.note("missed") }))
		handler.running, watcher.running = start(t, handling), start(t, watching)
		random := rand.New(rand.NewPCG(seed, 0))
		for n := range messages {
			if err := tr.Publisher().Publish("dumps", randomMessage(random, n)); err != nil {
				t.Fatal(err)
			}
		}
		await.That(t, "both have all messages", func() bool {
			return len(handler.notes()) >= messages && (len(watcher.notes()) >= messages || slices.Contains(watcher.notes(), "missed"))
		})
		handler.mustStop(t)
		watcher.mustStop(t)
		for _, got := range watcher.notes() {
			if !slices.Contains(handler.notes(), got) {
				t.Fatalf("only the watcher got %s", got)
			}
		}
	})
}
