package scenarios_test

import (
	"context"
	"errors"
	"maps"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/sqllog"
)

// shortTimeouts are as short as the brokers allow, or as a busy machine can keep. RabbitMQ has no such
// setting: its queues get a consumer timeout of 24 days.
var shortTimeouts = map[string]settings{
	"sql": {"lease": "4s"}, "NATS": {"lease": "4s"}, "Kafka": {"session_timeout": "6s"},
	"SQS": {"lease": "4s", "long_poll": "1s"}, "SNS": {"lease": "4s", "long_poll": "1s"},
}

func TestCallOutlastsAllTimeouts(t *testing.T) {
	takes := testlevel.Size(0, 25*time.Second, time.Hour) // a lease of the inbox's replay has 10 seconds
	scenario{
		title: "A first step of `bus.Call` outlasts shortened leases and sessions, and the database's limit for idle transactions, several times, also after a redrive: it finishes, and `/readyz` says ok meanwhile.",
		yaml:  "subscriptions: {labels/shipping: {timeout: 2h, durable_attempts: true, retry: {max_attempts: 1}}}",
		service: func(s *service) error {
			bus.Subscribe(s.Bus(), labels, "shipping", bus.Call(func(ctx context.Context, e labelAsked) (string, error) {
				if s.name == "faulty" {
					return "", bus.Permanent(errors.New("no carrier"))
				}
				return buyLabel(ctx, e)
			}, storeLabel))
			return nil
		},
		test: func(t *testing.T, w *world) {
			maps.Copy(w.transport, shortTimeouts[w.broker])
			w.create()
			c := newCarrier(w)
			faulty := w.start("faulty")
			w.record(labels, labelAsked{"redriven"})
			w.await("the event is a dead letter", func() bool { return ends(w) == 1 })
			stop(faulty)

			w.file["databases"].(settings)["main"] = settings{"url": w.database.DSN + "&idle_in_transaction_session_timeout=5s"}
			processes := []*process{w.start("a"), w.start("b")}
			w.mustCommand("deadletter", "redrive", "--group", "shipping", "--by", "ada", "--why", "the carrier is back")
			w.record(labels, labelAsked{"live"})
			w.await("both calls run", func() bool { return c.open() == 2 })
			for range takes / time.Second {
				await.Work(time.Second)
				for _, p := range processes {
					w.wantHealthy(p)
				}
			}
			w.await("both events have an end", func() bool {
				c.answer() // also a call that is repeated only now
				return ends(w) >= 2
			})
			for _, p := range processes {
				p.kill() // so that the counts are final
			}
			// If the broker stalls for longer than the short lease, the process interrupts the call and gives its attempt back.
			if live, redriven := c.calls("live"), c.calls("redriven"); live > 2 || redriven != 1 {
				t.Fatalf("the live event has %d calls and the redriven one %d, want at most 2 and 1", live, redriven)
			}
			wantLabels(w, 2)
		},
	}.run(t)
}

// The transports that run in the process get a whole hour of virtual time, with their default leases.
// One event comes from the transport, and one from the inbox's replay.
func TestCallOfAnHourIsMadeOnce(t *testing.T) {
	t.Parallel()
	inMemory := func(opts ...memory.Option) func(*testing.T) transport.Transport {
		return func(*testing.T) transport.Transport { return memory.New(opts...) }
	}
	for name, open := range map[string]func(*testing.T) transport.Transport{
		"memory":          inMemory(),
		"memory as SQS":   inMemory(memory.WithStrict(memory.SQS)),
		"memory as Kafka": inMemory(memory.WithStrict(memory.Kafka)),
		"sql": func(t *testing.T) transport.Transport {
			tr, err := sqllog.New(t.Context(), dialecttest.SQLite(t).Migrated(t, dialect.SetLog), sqllog.WithPoll(time.Minute), sqllog.WithCommitInterval(time.Minute))
			must(t, err)
			return tr
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { callForAnHour(t, open(t)) })
		})
	}
}

func callForAnHour(t *testing.T, tr transport.Transport) {
	t.Helper()
	defer tr.Close()
	box, err := inbox.New(dialecttest.SQLite(t).Migrated(t, dialect.SetInbox))
	must(t, err)
	b, err := bus.New(tr, bus.WithInbox(box))
	must(t, err)
	var (
		postponed     atomic.Bool
		calls, stored atomic.Int64
	)
	bus.Subscribe(b, labels, "shipping", bus.Call(func(ctx context.Context, e labelAsked) (string, error) {
		if e.Parcel == "replayed" && !postponed.Swap(true) {
			return "", bus.RetryAfter(errors.New("not yet"), 10*time.Minute) // the event moves into the inbox
		}
		calls.Add(1)
		select {
		case <-time.After(time.Hour):
			return "label", nil
		case <-ctx.Done():
			return "", ctx.Err()
		}
	}, func(context.Context, labelAsked, string) error {
		stored.Add(1)
		return nil
	}), bus.WithTimeout(2*time.Hour))
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- b.Run(ctx) }()
	defer func() { cancel(); must(t, <-ended) }()
	<-b.Ready()
	must(t, b.Publish(ctx, labels, labelAsked{"live"}, labelAsked{"replayed"}))
	for range 15 {
		await.Virtual(5 * time.Minute)
		if problems := b.Health(ctx); len(problems) > 0 {
			t.Fatalf("Health reports %v", problems)
		}
	}
	if calls.Load() != 2 || stored.Load() != 2 {
		t.Errorf("two events have %d calls and %d effects", calls.Load(), stored.Load())
	}
}
