package bustest_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/claimcheck"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/payload"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

// scanned has the first letter of its name as the key.
type scanned struct{ Name, Text string }

func (scanned) EventType() string      { return "scanned" }
func (e scanned) EventID() string      { return e.Name }
func (e scanned) PartitionKey() string { return e.Name[:1] }

var scans = event.NewTopic("scans", scanned{})

const brokerLimit = 4000

var largeText = strings.Repeat("confidential ", brokerLimit/10)

func large(name string) scanned { return scanned{name, largeText} }

// flakyBucket can fail uploads or downloads, and counts the downloads.
type flakyBucket struct {
	claimcheck.Memory
	noPuts, noGets atomic.Bool
	gets           atomic.Int64
}

func (b *flakyBucket) Put(ctx context.Context, name string, data []byte) error {
	if b.noPuts.Load() {
		return errors.New("503")
	}
	return b.Memory.Put(ctx, name, data)
}

func (b *flakyBucket) Get(ctx context.Context, name string, limit int) ([]byte, error) {
	if b.gets.Add(1); b.noGets.Load() {
		return nil, errors.New("503")
	}
	return b.Memory.Get(ctx, name, limit)
}

func (b *flakyBucket) clear() {
	for _, name := range b.Names() {
		b.Delete(context.Background(), name)
	}
}

// withBucket runs a test in a bubble, with a kit whose broker has a low limit.
func withBucket(t *testing.T, test func(t *testing.T, k *bustest.Kit, b *flakyBucket), opts ...bustest.Option) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := new(flakyBucket)
		store := payload.Store{Bucket: b}
		test(t, bustest.New(t, slices.Concat([]bustest.Option{
			bustest.WithTransport(memory.WithLimits(transport.Limits{MessageBytes: brokerLimit})),
			bustest.WithBus(bus.WithPayloadStore(store)), bustest.WithOutbox(outbox.WithPayloadStore(store)),
		}, opts)...), b)
	})
}

func checkText(_ context.Context, e scanned) error {
	if e.Text != "" && e.Text != largeText {
		return bus.Permanent(fmt.Errorf("the text has %d bytes", len(e.Text)))
	}
	return nil
}

func recordErr(ctx context.Context, k *bustest.Kit, topic *event.Topic, e event.Event) error {
	return k.Outbox().InTx(ctx, func(tx *sql.Tx) error { return k.Outbox().Record(ctx, tx, topic, e) })
}

func TestKitEnforcesTheSizeLimitOfTheFilesTransport(t *testing.T) {
	t.Parallel()
	const routed = stores + "transports: {small: 'nats://host?max_message_bytes=4000B'}\ntopics: {scans: {transport: small}}\n"
	other := event.NewTopic("other", scanned{})
	withFile(t, routed, func(t *testing.T, k *bustest.Kit) {
		for limit, err := range map[string]error{
			"the limit is 4000":    recordErr(t.Context(), k, scans, large("a1")),
			"the limit is 1000000": recordErr(t.Context(), k, other, scanned{"a1", strings.Repeat("x", 1e6)}),
		} {
			if !errors.Is(err, transport.ErrTooLarge) || !strings.Contains(err.Error(), limit) || !strings.Contains(err.Error(), "payloads setting") {
				t.Errorf("got %v, want %q and the setting", err, limit)
			}
		}
		k.Record(other, large("a1"))
	})
	withFile(t, routed+"payloads: {url: '${env:BUCKET}'}", func(t *testing.T, k *bustest.Kit) {
		bus.Handle(k.Bus(), scans, "archive", checkText, bus.WithLargestEvent(1<<20))
		k.Start()
		k.Record(scans, large("a1"))
		k.Settle()
		k.Handled().Want(1)
		if data := k.Published().All()[0].Data; !strings.Contains(string(data), largeText) {
			t.Errorf("the kit lists the payload %.100q", data)
		}
	})
}

func TestAllKindsOfConsumersReceiveALargePayload(t *testing.T) {
	withBucket(t, func(t *testing.T, k *bustest.Kit, b *flakyBucket) {
		var whole atomic.Int64
		see := func(text string) error {
			if strings.Contains(text, largeText) {
				whole.Add(1)
			}
			return nil
		}
		bus.Handle(k.Bus(), scans, "one", func(_ context.Context, e scanned) error { return see(e.Text) },
			bus.WithDecoder(func(msg *message.Message) (*event.Envelope, error) {
				see(string(msg.Payload))
				return event.FromMessage(msg)
			}))
		bus.Subscribe(k.Bus(), scans, "any", bus.OnAny(func(_ context.Context, e *event.Envelope) error { return see(string(e.Data)) }))
		bus.HandleBatch(k.Bus(), scans, "batch", func(_ context.Context, es []scanned) error { return see(es[0].Text) })
		bus.Watch(k.Bus(), scans, func(_ context.Context, e scanned) { see(e.Text) })
		bus.Subscribe(k.Bus(), event.NewTopic("scans", scanned{}, placed{}), "ignoring", bus.Ignore[scanned](), bus.On(accept))
		k.Start()
		k.Record(scans, large("a1"))
		k.Settle()
		k.Publish(scans, large("b1"), scanned{Name: "b2"})
		k.Settle()
		if whole.Load() != 2*5 || b.gets.Load() != 2*4 || len(b.Names()) != 2 {
			t.Errorf("%d calls got a whole payload, after %d downloads of %v", whole.Load(), b.gets.Load(), b.Names())
		}
	})
}

func TestPayloadIsUploadedAfterTheCommitAndAfterEncryption(t *testing.T) {
	withBucket(t, func(t *testing.T, k *bustest.Kit, b *flakyBucket) {
		secret := scans.WithEncryption(oneKey{})
		bus.Handle(k.Bus(), secret, "archive", checkText)
		k.Start()
		k.Outbox().InTx(t.Context(), func(tx *sql.Tx) error {
			return errors.Join(k.Outbox().Record(t.Context(), tx, secret, large("a1")), errors.New("roll back"))
		})
		k.Record(secret, large("a2"))
		k.Settle()
		k.Handled().WantIDs("a2")
		if data, _ := b.Get(t.Context(), b.Names()[0], payload.MaxBytes); len(b.Names()) != 1 || strings.Contains(string(data), "confidential") {
			t.Errorf("the store contains %v, and the first object begins with %.40q", b.Names(), data)
		}
	})
}

type oneKey struct{}

func (oneKey) Current(context.Context) (string, error)     { return "k", nil }
func (oneKey) Key(context.Context, string) ([]byte, error) { return make([]byte, 32), nil }

func TestStoreOutageDelaysOnlyTheKeysOfLargeEvents(t *testing.T) {
	for _, side := range []string{"relay", "consumer"} {
		t.Run(side, func(t *testing.T) {
			withBucket(t, func(t *testing.T, k *bustest.Kit, b *flakyBucket) {
				down := map[string]*atomic.Bool{"relay": &b.noPuts, "consumer": &b.noGets}[side]
				down.Store(true)
				bus.Handle(k.Bus(), scans, "archive", checkText)
				k.Start()
				for _, key := range "abcdefgh" { // enough to open a circuit breaker
					k.Record(scans, large(string(key)+"1"), scanned{Name: string(key) + "2"})
				}
				await.Virtual(2 * time.Minute)
				k.Record(scans, scanned{Name: "x1"}, scanned{Name: "x2"})
				await.Virtual(time.Second)
				k.Handled().WantIDs("x1", "x2")
				if problems := k.Bus().Health(t.Context()); !strings.Contains(fmt.Sprint(problems), "payload store is unavailable: 503") {
					t.Errorf("health: %v", problems)
				}
				down.Store(false)
				k.Advance(time.Minute)
				k.Settle()
				k.Handled().Want(18).Key("a").WantIDs("a1", "a2")
			})
		})
	}
}

func TestStoreOutageUsesUpNoAttempts(t *testing.T) {
	withBucket(t, func(t *testing.T, k *bustest.Kit, b *flakyBucket) {
		b.noGets.Store(true)
		var calls atomic.Int64
		bus.Handle(k.Bus(), scans, "archive", func(context.Context, scanned) error {
			if calls.Add(1) == 1 {
				return errors.New("conflict")
			}
			return nil
		})
		k.Start()
		k.Publish(scans, large("a1"))
		await.Virtual(10 * time.Minute) // far more deliveries than the retry limit
		b.noGets.Store(false)
		await.Virtual(time.Minute)
		k.Handled().WantIDs("a1")
	})
}

func TestEventsInTheInboxOutliveTheirObjects(t *testing.T) {
	withBucket(t, func(t *testing.T, k *bustest.Kit, b *flakyBucket) {
		var fixed atomic.Bool
		bus.Handle(k.Bus(), scans, "archive", func(ctx context.Context, e scanned) error {
			switch {
			case fixed.Load():
				return checkText(ctx, e)
			case e.Name == "a1":
				return bus.Permanent(errors.New("bug"))
			}
			return bus.RetryAfter(errors.New("busy"), time.Hour)
		})
		k.Start()
		k.Record(scans, large("a1"), large("a2"), large("b1")) // dead, blocked and delayed
		await.Virtual(time.Minute)
		b.clear()
		fixed.Store(true)
		if _, err := k.Inbox().Redrive(t.Context(), inbox.Order{Filter: inbox.Filter{ID: "a1"}, By: "ann", Why: "fixed"}); err != nil {
			t.Fatal(err)
		}
		k.Advance(2 * time.Hour)
		k.Settle()
		k.Handled().WantIDs("a1", "a2", "b1")
	})
}

func TestMissingObjectIsADeadLetterUnlessTheEventIsADuplicate(t *testing.T) {
	withBucket(t, func(t *testing.T, k *bustest.Kit, b *flakyBucket) {
		bus.Subscribe(k.Bus(), scans, "any", bus.OnAny(func(context.Context, *event.Envelope) error { return nil }))
		bus.HandleBatch(k.Bus(), scans, "batch", func(context.Context, []scanned) error { return nil })
		k.Start()
		k.Publish(scans, large("a1"))
		k.Settle()
		k.DelayDelivery(time.Minute)
		k.Publish(scans, large("a1"), large("b1"), scanned{Name: "c1"})
		b.clear()
		k.Advance(time.Hour)
		k.Settle()
		k.Handled().WantIDs("a1", "a1", "c1", "c1")
		k.DeadLettered().WantIDs("b1", "b1")
		wantSaid(t, k.DeadLettered().Group("any").String()+k.DeadLettered().Group("batch").String(), "the payload is missing from the payload store")
	})
}

func TestConsumerWithoutAStoreDeadLettersAndRecoversWhenItGetsOne(t *testing.T) {
	withBucket(t, func(t *testing.T, k *bustest.Kit, b *flakyBucket) {
		var calls atomic.Int64
		run := func(opts ...bus.Option) {
			other, err := bus.New(k.Transport(), append(opts, bus.WithInbox(k.Inbox()))...)
			if err != nil {
				t.Fatal(err)
			}
			bus.Subscribe(other, scans, "any", bus.OnAny(func(_ context.Context, e *event.Envelope) error {
				calls.Add(int64(strings.Count(string(e.Data), largeText)) + 10)
				return nil
			}))
			go other.Run(t.Context())
			<-other.Ready()
			k.Publish(scans, large("a1"))
			await.Virtual(10 * time.Minute)
			other.Shutdown(t.Context())
		}
		run()
		dead, err := k.Inbox().Parked(t.Context(), inbox.Filter{State: inbox.StateDead})
		if err != nil || len(dead) != 1 || !strings.Contains(dead[0].Reason, "payloads setting") || calls.Load() != 0 {
			t.Fatalf("the handler has seen %d, and the dead letters are %v: %v", calls.Load(), dead, err)
		}
		if run(bus.WithPayloadStore(payload.Store{Bucket: b})); calls.Load() != 11 {
			t.Errorf("the handler has seen %d, want one call with the payload", calls.Load())
		}
	})
}

func TestDeadLetterTopicCarriesALargeEvent(t *testing.T) {
	t.Parallel()
	file := strings.Replace(stores, "kafka://${env:KAFKA_BROKERS}", "{kafka: {max_message_bytes: 4000B}}", 1) +
		"payloads: {url: 's3://scans'}\nsubscriptions: {scans/archive: {dead_letter_topic: rejected}}"
	withFile(t, file, func(_ *testing.T, k *bustest.Kit) {
		bus.Handle(k.Bus(), scans, "archive", func(context.Context, scanned) error { return bus.Permanent(errors.New("bug")) })
		bus.Handle(k.Bus(), event.NewTopic("rejected", scanned{}), "review", checkText)
		k.Start()
		k.Record(scans, large("a1"))
		k.Settle()
		k.Handled().Group("review").Want(1)
	})
}

func TestLargePayloadsInMemoryStayWithinReadAhead(t *testing.T) {
	withBucket(t, func(t *testing.T, k *bustest.Kit, _ *flakyBucket) {
		var mu sync.Mutex
		var running, most int
		var fixed atomic.Bool
		bus.Subscribe(k.Bus(), scans, "archive", bus.Call(func(_ context.Context, e scanned) (bool, error) {
			mu.Lock()
			running += len(e.Text)
			most = max(most, running)
			mu.Unlock()
			await.Work(50 * time.Millisecond)
			mu.Lock()
			defer mu.Unlock()
			if running -= len(e.Text); !fixed.Load() {
				return false, bus.Permanent(errors.New("bug"))
			}
			return true, nil
		}, nil))
		k.Start()
		const size = 400 << 10
		for _, key := range "abcd" {
			k.Publish(scans, scanned{string(key), strings.Repeat("x", size)})
		}
		k.Settle()
		k.DeadLettered().Want(4)
		if most != 2*size {
			t.Errorf("%d payloads from the store were in memory, want 2", most/size)
		}
		most = 0
		fixed.Store(true)
		for _, id := range "abcd" {
			k.Inbox().Redrive(t.Context(), inbox.Order{Filter: inbox.Filter{ID: string(id)}, By: "ann", Why: "fixed"})
		}
		k.Settle()
		if k.Handled().Want(4); most > 2*size {
			t.Errorf("%d payloads from the inbox were in memory, want at most 2", most/size)
		}
	}, bustest.WithBus(bus.WithReadAhead(1<<20)))
}
