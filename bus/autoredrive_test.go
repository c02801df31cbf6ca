package bus_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/saga"
	"github.com/seambus/seambus/transport"
)

// The old release knows only the type note. The new one adds versionedNote, whose names end with a digit.
var oldNotes = event.NewTopic("notes", note{})

// rollout is the group "reader", whose processes run different releases on one database.
type rollout struct {
	t  *testing.T
	db *sql.DB
	tr transport.Transport
	in *inbox.Inbox // of the operator

	mu      sync.Mutex
	handled []string
}

func newRollout(t *testing.T, d dialecttest.Database) *rollout {
	t.Helper()
	r := &rollout{t: t, db: d.Migrated(t, dialect.SetInbox), tr: newMemory(t)}
	if d.Name == dialect.SQLite {
		r.db.SetMaxOpenConns(1)
	}
	r.in = r.inbox()
	return r
}

func inRollout(t *testing.T, test func(r *rollout)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(newRollout(t, dialecttest.SQLite(t))) })
}

func (r *rollout) must(err error) {
	if r.t.Helper(); err != nil {
		r.t.Fatal(err)
	}
}

func (r *rollout) inbox() *inbox.Inbox {
	in, err := inbox.New(r.db)
	r.must(err)
	return in
}

func (r *rollout) handle(name string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.handled = append(r.handled, name)
	return nil
}

// run starts a process that polls as often as in production.
func (r *rollout) run(topic *event.Topic, opts ...bus.SubscribeOption) (b *bus.Bus, stop func()) {
	b = newBus(r.t, r.tr, bus.WithInbox(r.inbox()))
	bus.Subscribe(b, topic, "reader", append(opts, bus.On(func(_ context.Context, e note) error { return r.handle(e.Name) }))...)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- b.Run(ctx) }()
	stop = sync.OnceFunc(func() { cancel(); r.must(<-done) })
	r.t.Cleanup(stop)
	await.Receive(r.t, "the bus is ready", b.Ready())
	return b, stop
}

func (r *rollout) newHandler() bus.SubscribeOption {
	return bus.On(func(_ context.Context, e versionedNote) error { return r.handle(e.Name) })
}

func (r *rollout) publish(names string) {
	r.must(newBus(r.t, r.tr).Publish(r.t.Context(), notes, notesOf(names)...))
}

// leaveBehind lets the old release read the events, and stops it when the inbox keeps these notes.
func (r *rollout) leaveBehind(names, kept string, opts ...bus.SubscribeOption) {
	r.t.Helper()
	_, stop := r.run(oldNotes, opts...)
	r.publish(names)
	r.awaitKept(kept)
	stop()
}

func (r *rollout) awaitKept(kept string) {
	r.t.Helper()
	await.Success(r.t, kept, func() error { return keptNotes(r.t.Context(), r.in, kept) })
}

func (r *rollout) redrives() (n int) {
	r.must(r.db.QueryRow(`SELECT count(*) FROM seambus_audit WHERE who = 'seambus' AND action = 'redrive'`).Scan(&n))
	return n
}

func (r *rollout) want(handled, kept string, redrives int) {
	r.t.Helper()
	r.must(keptNotes(r.t.Context(), r.in, kept))
	n := r.redrives()
	r.mu.Lock()
	defer r.mu.Unlock()
	if got := strings.Join(r.handled, " "); got != handled || n != redrives {
		r.t.Fatalf("handled %q after %d automatic redrives, want %q after %d", got, n, handled, redrives)
	}
}

func TestNewReleaseRedrivesAnUnknownTypeAtStartup(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		r := newRollout(t, d)
		r.leaveBehind("a new1 b new2", "new1:holds b:held new2:held")
		r.run(notes, r.newHandler())
		r.awaitKept("")
		r.want("a new1 b new2", "", 1)
	})
}

func TestRunningProcessRedrivesWithinSeconds(t *testing.T) {
	inRollout(t, func(r *rollout) {
		r.run(oldNotes)
		r.publish("a") // the old process keeps this key's partition
		newer := &rollout{t: r.t, db: r.db, tr: newMemory(r.t), in: r.in}
		newer.run(notes, newer.newHandler())
		await.Virtual(3 * time.Minute)
		r.publish("new1")
		await.Virtual(20 * time.Second) // the old process may take the first redrive
		newer.want("new1", "", max(newer.redrives(), 1))
	})
}

func TestWhichDeadLettersAreRedrivenAutomatically(t *testing.T) {
	t.Parallel()
	refuses := bus.WithDecoder(func(msg *message.Message) (*event.Envelope, error) {
		if msg.UUID == "a" {
			return nil, errNoStock
		}
		return event.FromMessage(msg)
	})
	for name, test := range map[string]func(r *rollout){
		"decoder": func(r *rollout) {
			r.leaveBehind("a b", "a:holds b:held", refuses)
			r.run(oldNotes)
			await.Virtual(time.Second)
			r.want("a b", "", 1)
		},
		"ignored by name": func(r *rollout) {
			r.leaveBehind("new1 a", "new1:holds a:held")
			r.run(notes, bus.Ignore[versionedNote]())
			await.Virtual(time.Second)
			r.want("a", "", 1)
		},
		"handler for any type": func(r *rollout) {
			r.leaveBehind("new1 a", "new1:holds a:held")
			r.run(oldNotes, bus.OnAny(func(_ context.Context, env *event.Envelope) error { return r.handle(env.ID) }))
			await.Virtual(time.Second)
			r.want("new1 a", "", 1)
		},
		"after a later event, with any_order": func(r *rollout) {
			r.leaveBehind("new1 a", "new1:dead", bus.WithAnyOrder())
			r.run(notes, r.newHandler(), bus.WithAnyOrder())
			await.Virtual(time.Second)
			r.want("a new1", "", 1)
		},
		"not with ignore_unknown": func(r *rollout) {
			r.leaveBehind("new1 a", "new1:holds a:held")
			r.run(oldNotes, bus.WithIgnoreUnknown())
			await.Virtual(time.Minute)
			r.want("", "new1:holds a:held", 0)
		},
		"not after a contract error of the handler": func(r *rollout) {
			_, stop := r.run(notes, bus.On(func(context.Context, versionedNote) error { return event.Contract(errNoStock) }))
			r.publish("new1")
			r.awaitKept("new1:holds")
			stop()
			r.run(notes, r.newHandler())
			await.Virtual(time.Minute)
			r.want("", "new1:holds", 0)
		},
		"not again after the handler has failed": func(r *rollout) {
			r.leaveBehind("new1", "new1:holds")
			for range 2 {
				r.run(notes, bus.On(func(context.Context, versionedNote) error { return bus.Permanent(errNoStock) }))
				await.Virtual(time.Minute)
			}
			r.want("", "new1:holds", 1)
		},
		"not after an earlier release has replaced the dead letter": func(r *rollout) {
			r.leaveBehind("new1", "new1:holds")
			_, err := r.db.Exec(`UPDATE seambus_parked SET parked_at = parked_at + 1, revision = revision + 2`)
			r.must(err)
			r.run(notes, r.newHandler())
			await.Virtual(time.Minute)
			r.want("", "new1:holds", 0)
		},
		"not after a later event was handled": func(r *rollout) {
			pass := bus.WithOnDead(bus.PassKey)
			_, stop := r.run(oldNotes, pass)
			for _, name := range []string{"new1", "a"} {
				r.publish(name)
				await.Virtual(time.Second)
			}
			stop()
			r.run(notes, r.newHandler(), pass)
			await.Virtual(time.Minute)
			r.want("a", "new1:dead", 0)
		},
	} {
		t.Run(name, func(t *testing.T) { inRollout(t, test) })
	}
}

// The middleware damages each payload, so the event is readable in the inbox but not in a delivery.
func TestProcessesDoNotRedriveEachOthersDeadLettersForever(t *testing.T) {
	testlevel.Long(t)
	inRollout(t, func(r *rollout) {
		damage := bus.WithMiddleware(func(next message.HandlerFunc) message.HandlerFunc {
			return func(msg *message.Message) ([]*message.Message, error) {
				damaged := message.NewMessage(msg.UUID, []byte("{"))
				damaged.Metadata = msg.Metadata
				damaged.SetContext(msg.Context())
				event.Attach(damaged, nil)
				return next(damaged)
			}
		})
		r.run(oldNotes, damage)
		r.publish("a")
		await.Virtual(time.Minute)
		r.want("", "a:holds", 0)

		r.run(oldNotes, damage)
		await.Virtual(3 * time.Minute)
		settled := r.redrives()
		await.Virtual(11 * time.Minute)
		r.want("", "a:holds", max(settled, 1))
	})
}

func TestEachOfManyUnreadableDeadLettersIsDecodedOnce(t *testing.T) {
	testlevel.Long(t)
	inRollout(t, func(r *rollout) {
		const copies = 2500 // more than two pages, half of them with one due time
		r.leaveBehind("new1", "new1:holds")
		_, err := r.db.Exec(fmt.Sprintf(`WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %d)
INSERT INTO seambus_parked (grp, topic, partition_key, source, event_id, event_type, handler, message_uuid, metadata, payload, state,
  attempts, class, reason, parked_at, redrive_after, unreadable_by)
SELECT grp, topic, i, source, i, event_type, handler, i, metadata, payload, state, attempts, class, reason,
  parked_at - i %% 2 * i * 100000, redrive_after - i %% 2 * i * 100000, unreadable_by FROM n, seambus_parked`, copies))
		r.must(err)
		var decoded atomic.Int64
		r.run(oldNotes, bus.WithDecoder(func(msg *message.Message) (*event.Envelope, error) {
			decoded.Add(1)
			return event.FromMessage(msg)
		}))
		await.Virtual(2 * time.Minute)
		if n := decoded.Load(); n != copies+1 {
			r.t.Errorf("%d dead letters were decoded %d times", copies+1, n)
		}
	})
}

func TestIdleSubscriptionsShareOneQueryForDeadLetters(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var queries atomic.Int64
		d := dialecttest.SQLite(t)
		r := newRollout(t, d)
		r.leaveBehind("new1", "new1:holds")
		in, err := inbox.New(d.Hooked(t, dialecttest.Hooks{Before: func(_ context.Context, text string, _ []driver.NamedValue) error {
			if strings.Contains(text, "redrive_after") {
				queries.Add(1)
			}
			return nil
		}}))
		r.must(err)
		b := newBus(t, r.tr, bus.WithInbox(in))
		for _, group := range []string{"reader", "mail", "search"} {
			bus.Handle(b, oldNotes, group, func(context.Context, note) error { return nil }, bus.WithIgnoreUnknown())
		}
		go b.Run(t.Context())
		await.Virtual(2*time.Minute + time.Second)
		queries.Store(0)
		await.Virtual(time.Minute)
		if n := queries.Load(); n != 12 {
			t.Errorf("three idle subscriptions sent %d queries in a minute, want 12", n)
		}
		r.must(b.Shutdown(t.Context()))
	})
}

// flakyKeys is a key service that can be down.
type flakyKeys struct {
	down  atomic.Bool
	calls atomic.Int64
}

func (*flakyKeys) Current(context.Context) (string, error) { return "k1", nil }

func (k *flakyKeys) Key(context.Context, string) ([]byte, error) {
	if k.calls.Add(1); k.down.Load() {
		return nil, errors.New("the key service is down")
	}
	return []byte("0123456789abcdef0123456789abcdef"), nil
}

func TestEncryptedDeadLetterIsRedrivenWhenItsKeyIsAvailable(t *testing.T) {
	inRollout(t, func(r *rollout) {
		keys := new(flakyKeys)
		_, stop := r.run(oldNotes.WithEncryption(keys))
		r.must(newBus(r.t, r.tr).Publish(r.t.Context(), notes.WithEncryption(keys), notesOf("new1 a")...))
		r.awaitKept("new1:holds a:held")
		stop()

		keys.down.Store(true)
		r.run(notes.WithEncryption(keys), r.newHandler())
		keys.calls.Store(0)
		await.Virtual(2 * time.Minute)
		r.want("", "new1:holds a:held", 0)
		if n := keys.calls.Load(); n > 8 {
			r.t.Errorf("the key service was called %d times, want a backoff", n)
		}
		keys.down.Store(false)
		await.Virtual(2 * time.Minute)
		r.want("new1 a", "", 1)
	})
}

func TestNewStepOfASagaReceivesTheDeadLettersOfItsType(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFlow(t)
		r := &rollout{t: t, db: f.db, tr: f.tr, in: f.in}
		run := func(topic *event.Topic, more ...saga.Step[int]) *running {
			f.reopen(t)
			b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithOutbox(f.box))
			step := func(_ context.Context, _ *saga.Instance[int], e note) error { return r.handle(e.Name) }
			s := saga.Saga[int]{Name: "reader", Steps: append(more, saga.Start(topic, note.PartitionKey, step))}
			r.must(s.Register(b, f.box))
			return start(t, b)
		}
		old := run(oldNotes)
		r.publish("a new1")
		r.awaitKept("new1:holds")
		r.must(old.stop())

		run(notes, saga.On(notes, versionedNote.PartitionKey, func(_ context.Context, _ *saga.Instance[int], e versionedNote) error { return r.handle(e.Name) }))
		await.Virtual(time.Second)
		r.want("a new1", "", 1)
	})
}
