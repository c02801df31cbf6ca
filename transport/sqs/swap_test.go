package sqs_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/route"
	"github.com/seambus/seambus/transport/sqs"
)

// changed is change N of an order.
type changed struct {
	Order int    `json:"order"`
	N     uint64 `json:"n"`
}

func (changed) EventType() string          { return "order.changed" }
func (e changed) PartitionKey() string     { return fmt.Sprint(e.Order) }
func (e changed) AggregateVersion() uint64 { return e.N }

// swapping has the databases of a producer and of a consumer. The broker between them changes
// during the test.
type swapping struct {
	t                  *testing.T
	producer, consumer *sql.DB
	topic              *event.Topic
}

func newSwapping(t *testing.T) *swapping {
	t.Helper()
	s := &swapping{
		t: t, producer: dialecttest.SQLite(t).Open(t), consumer: dialecttest.SQLite(t).Open(t), topic: event.NewTopic(topic, changed{}),
	}
	s.producer.SetMaxOpenConns(1)
	s.consumer.SetMaxOpenConns(1)
	if _, err := s.consumer.Exec(`CREATE TABLE effects (seq INTEGER PRIMARY KEY, order_id INT, n INT)`); err != nil {
		t.Fatal(err)
	}
	return s
}

// relay starts the producer's relay with tr. The returned function stops it.
func (s *swapping) relay(tr transport.Transport) (stop func()) {
	s.t.Helper()
	box, err := outbox.New(s.producer, tr, outbox.WithPoll(5*time.Millisecond))
	if err != nil {
		s.t.Fatal(err)
	}
	return s.run(box.Run)
}

// group starts the consumer with tr. The returned function stops it.
func (s *swapping) group(tr transport.Transport) (stop func()) {
	s.t.Helper()
	in, err := inbox.New(s.consumer)
	if err != nil {
		s.t.Fatal(err)
	}
	b, err := bus.New(tr, bus.WithInbox(in))
	if err != nil {
		s.t.Fatal(err)
	}
	bus.Handle(b, s.topic, group, func(ctx context.Context, e changed) error {
		_, err := inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO effects (order_id, n) VALUES (?, ?)`, e.Order, e.N)
		return err
	})
	stop = s.run(b.Run)
	<-b.Ready()
	return stop
}

func (s *swapping) run(run func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- run(ctx) }()
	return func() {
		cancel()
		if err := <-done; err != nil {
			s.t.Error(err)
		}
	}
}

// record writes changes of ten orders to the outbox until ctx ends. It returns the number of
// changes per order. It stays at most ten changes ahead of the consumer.
func (s *swapping) record(ctx context.Context, tr transport.Transport) (n uint64, err error) {
	box, err := outbox.New(s.producer, tr)
	for err == nil && ctx.Err() == nil {
		n++
		for order := range 10 {
			err = errors.Join(err, box.InTx(context.WithoutCancel(ctx), func(tx *sql.Tx) error {
				return box.Record(context.WithoutCancel(ctx), tx, s.topic, changed{Order: order, N: n})
			}))
		}
		await.Until(func() bool {
			var applied uint64
			err = errors.Join(err, s.consumer.QueryRow(effects).Scan(&applied))
			return err != nil || ctx.Err() != nil || applied/10+10 > n
		})
	}
	return n, err
}

func (s *swapping) count(db *sql.DB, query string) (n int) {
	s.t.Helper()
	if err := db.QueryRow(query).Scan(&n); err != nil {
		s.t.Fatal(err)
	}
	return n
}

const (
	published = `SELECT count(*) FROM seambus_outbox WHERE published_at IS NOT NULL`
	effects   = `SELECT count(*) FROM effects`
)

// await waits until fact returns true. If this takes too long, the test fails and prints failure.
func (s *swapping) await(failure string, fact func() bool) {
	s.t.Helper()
	if !await.Until(fact) {
		s.t.Fatalf("%s: published %d, effects %d", failure, s.count(s.producer, published), s.count(s.consumer, effects))
	}
}

// The test swaps with stopped relays and force, in both directions, while a producer records events all
// the time. No event may be lost or handled twice, and the changes of each order must be applied in
// order.
func TestBrokersAreSwappedWithoutLossOrReorder(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	for name, swap := range map[string]func(k, s transport.Transport) (from, to transport.Transport){
		"from Kafka to SQS": func(k, s transport.Transport) (from, to transport.Transport) { return k, s },
		"from SQS to Kafka": func(k, s transport.Transport) (from, to transport.Transport) { return s, k },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSwapping(t)
			from, to := swap(openKafka(t), open(t, fakeaws.New(), sqs.WithLongPoll(time.Second)))
			recording, enough := context.WithCancel(t.Context())
			defer enough()
			var recorded uint64
			done := make(chan error, 1)
			go func() {
				var err error
				recorded, err = s.record(recording, from)
				done <- err
			}()
			stopRelay, stopGroup := s.relay(from), s.group(from)
			s.await("nothing arrives", func() bool { return s.count(s.consumer, effects) > 50 })

			stopRelay()                                            // 1: rows wait in the outbox
			s.await("the old broker is not drained", func() bool { // 2
				return s.count(s.consumer, effects) == s.count(s.producer, published)
			})
			stopGroup() // 3
			to, err := route.New(map[string]transport.Transport{"new": to}, "new", map[string]route.Topic{topic: {Transport: "new", Force: true}})
			if err != nil {
				t.Fatal(err)
			}
			stopGroup = s.group(to) // 4: before the relay, since some brokers keep no messages for a group that has never subscribed
			stopRelay = s.relay(to) // 5
			was := s.count(s.consumer, effects)
			s.await("nothing arrives over the new broker", func() bool { return s.count(s.consumer, effects) > was+150 })
			enough()
			if err := <-done; err != nil {
				t.Fatal(err)
			}
			want := int(recorded) * 10
			s.await("not everything arrives", func() bool { return s.count(s.consumer, effects) >= want })
			stopRelay()
			stopGroup()
			s.check(want)
		})
	}
}

func (s *swapping) check(want int) {
	s.t.Helper()
	for order := range 10 {
		rows, err := s.consumer.Query(`SELECT n FROM effects WHERE order_id = ? ORDER BY seq`, order)
		if err != nil {
			s.t.Fatal(err)
		}
		var got []int
		for rows.Next() {
			var n int
			if err := rows.Scan(&n); err != nil {
				s.t.Fatal(err)
			}
			got = append(got, n)
		}
		if err := errors.Join(rows.Err(), rows.Close()); err != nil {
			s.t.Fatal(err)
		}
		wanted := make([]int, want/10)
		for i := range wanted {
			wanted[i] = i + 1
		}
		if !slices.Equal(got, wanted) {
			s.t.Errorf("order %d: %d effects %v, want 1 to %d in their order", order, len(got), got, want/10)
		}
	}
}

func openKafka(t *testing.T) transport.Transport {
	t.Helper()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(4, topic))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	settings := kafka.Driver().(*kafka.Settings)
	settings.Brokers = cluster.ListenAddrs()
	tr, err := settings.Open(t.Context(), transport.Needs{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := tr.Close(); err != nil {
			t.Error(err)
		}
	})
	return tr
}
