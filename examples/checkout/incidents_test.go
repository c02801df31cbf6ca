package main

import (
	"context"
	"crypto/rand"
	"database/sql"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/examples/internal/sqlitefile"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/nats"
	"github.com/seambus/seambus/transport/sqllog"
	"github.com/seambus/seambus/verify"
)

// The tests set the times of the events, all of them an hour ago. So the right decision about an order
// does not depend on the machine's speed.

const patience, inTime, tooLate = time.Minute, 59 * time.Second, 61 * time.Second

// stories say when an order's answers were recorded. Zero means never.
var stories = []struct {
	paid, reserved, soldOut time.Duration
	want                    string
}{
	{paid: inTime, reserved: inTime, want: "ship"},
	{paid: tooLate, reserved: inTime, want: "cancel refund release"},
	{paid: inTime, reserved: tooLate, want: "cancel refund release"},
	{reserved: inTime, want: "cancel release"},
	{paid: inTime, soldOut: inTime, want: "cancel refund"},
}

const storyOrders = 20

var deadlines = event.NewTopic("checkout-deadlines", Placed{}) // only its name is used

// market is the shop with its ledger. The checkout is another service.
type market struct {
	t       *testing.T
	dir     string
	db      *sql.DB
	stack   *config.Stack
	began   time.Time
	answers int
}

func eachBroker(t *testing.T, test func(*testing.T, *market)) {
	t.Parallel()
	settings := "?create.partitions=3&prefix=c" + strings.ToLower(rand.Text()[:10]) + "-"
	for name, url := range map[string]func(*testing.T) string{
		"sql": func(*testing.T) string { return "sql://main?partitions=3&commit_interval=100ms" },
		"kafka": func(t *testing.T) string {
			return "kafka://" + testlevel.Server(t, "SEAMBUS_TEST_KAFKA_BROKERS") + settings
		},
		"nats": func(t *testing.T) string { return "nats://" + testlevel.Server(t, "SEAMBUS_NATS_SERVERS") + settings },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, newMarket(t, url(t)))
		})
	}
}

func newMarket(t *testing.T, broker string) *market {
	m := &market{t: t, dir: t.TempDir(), began: time.Now().Add(-time.Hour)}
	m.db = m.open("shop.db")
	_, err := m.db.Exec(createLedger)
	must(t, err)
	cfg, err := config.Parse("shop.yaml", []byte(settings+broker), config.WithDatabase("main", m.db), config.WithDrivers(sqllog.Driver, kafka.Driver, nats.Driver))
	must(t, err)
	m.stack, err = config.Open(t.Context(), cfg)
	must(t, err)
	t.Cleanup(func() { must(t, m.stack.Close()) })
	keepLedger(m.stack.Bus(), "sqlite")
	m.run(m.stack.Bus())
	return m
}

func (m *market) open(name string) *sql.DB {
	db, closeDB, err := sqlitefile.Open(filepath.Join(m.dir, name))
	must(m.t, err)
	m.t.Cleanup(closeDB)
	return db
}

func (m *market) run(b *bus.Bus) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- b.Run(ctx) }()
	select {
	case <-b.Ready():
	case err := <-ended:
		m.t.Fatal(err)
	}
	stop = sync.OnceFunc(func() {
		cancel()
		must(m.t, <-ended)
	})
	m.t.Cleanup(stop)
	return stop
}

// service is a process of the checkout.
type service struct {
	db   *sql.DB
	bus  *bus.Bus
	box  *outbox.Outbox
	stop func()
}

func (m *market) start(db *sql.DB, paused ...*event.Topic) service {
	in, err := inbox.New(db)
	must(m.t, err)
	box, err := outbox.New(db, m.stack.Transport(), outbox.WithSource("/checkout"), outbox.WithLeaseTTL(2*time.Second))
	must(m.t, err)
	b, err := bus.New(m.stack.Transport(), bus.WithInbox(in), bus.WithOutbox(box))
	must(m.t, err)
	must(m.t, checkout.Register(b, box))
	for _, topic := range paused {
		must(m.t, b.Pause(topic, checkout.Name))
	}
	return service{db, b, box, m.run(b)}
}

func (m *market) record(topic *event.Topic, after time.Duration, e event.Event) {
	ctx, box := m.t.Context(), m.stack.Outbox("shop")
	must(m.t, box.InTx(ctx, func(tx *sql.Tx) error {
		if err := box.Record(ctx, tx, topic, e); err != nil {
			return err
		}
		_, err := tx.Exec(`UPDATE seambus_outbox SET created_at = ? WHERE seq = (SELECT max(seq) FROM seambus_outbox)`, m.began.Add(after).UnixMicro())
		return err
	}))
}

func (m *market) place(from, to int) {
	for n := from; n < to; n++ {
		m.record(Orders, 0, Placed{OrderID: strconv.Itoa(n), Patience: patience})
	}
}

// answer returns when the broker has the answers to all orders.
func (m *market) answer() {
	for n := range storyOrders {
		id, story := strconv.Itoa(n), stories[n%len(stories)]
		add := func(topic *event.Topic, after time.Duration, e event.Event) {
			if after != 0 {
				m.record(topic, after, e)
				m.answers++
			}
		}
		add(Payments, story.paid, Paid{id})
		add(Stock, story.reserved, Reserved{id})
		add(Stock, story.soldOut, SoldOut{id})
	}
	m.awaitPublished(m.stack.Outbox("shop"))
}

func (m *market) awaitPublished(box *outbox.Outbox) {
	await.That(m.t, "the outbox is empty", func() bool {
		depth, err := box.Depth(m.t.Context())
		return err == nil && depth == outbox.Depth{}
	})
}

func (m *market) awaitCount(db *sql.DB, want int, from string) {
	await.Success(m.t, from, func() error {
		var n int
		if err := db.QueryRow(`SELECT count(*) FROM ` + from).Scan(&n); err != nil || n != want {
			return fmt.Errorf("%d rows, want %d: %v", n, want, err)
		}
		return nil
	})
}

// setDeadlines lets the checkout take the first half of the orders, and stops it before a deadline runs.
func (m *market) setDeadlines(db *sql.DB) {
	s := m.start(db, deadlines)
	m.place(0, storyOrders/2)
	m.awaitCount(db, storyOrders/2, `seambus_sagas`)
	m.awaitPublished(s.box)
	m.awaitCount(db, len(s.bus.Describe().Subscriptions), `seambus_retentions WHERE topic <> '' AND types IS NOT NULL`)
	s.stop()
	_, err := db.Exec(`UPDATE seambus_retentions SET began_at = ?`, m.began.Add(-time.Hour).UnixMicro()) // before the first order
	must(m.t, err)
}

// wantDecisions waits until the checkout has nothing left, and compares the ledger with the stories.
func (m *market) wantDecisions(s service) {
	m.awaitCount(s.db, storyOrders+m.answers, `seambus_inbox WHERE topic <> 'checkout-deadlines'`)
	m.awaitCount(s.db, storyOrders, `seambus_sagas WHERE status = 'finished'`)
	m.awaitPublished(s.box)
	for _, sub := range slices.Concat(s.bus.Describe().Subscriptions, m.stack.Describe().Subscriptions) {
		await.That(m.t, sub.Topic+" has no lag", func() bool {
			lag, err := m.stack.Transport().(transport.Lagger).Lag(m.t.Context(), sub.Topic, sub.Group)
			return err == nil && lag == 0
		})
	}
	for n := range storyOrders {
		var got string
		must(m.t, m.db.QueryRow(`SELECT coalesce(group_concat(action, ' ' ORDER BY action), '') FROM ledger WHERE order_id = ?`, strconv.Itoa(n)).Scan(&got))
		if want := stories[n%len(stories)].want; got != want {
			m.t.Errorf("order %d: %q, want %q", n, got, want)
		}
	}
}

func TestCheckoutThatWasStoppedAcrossItsDeadlinesDecidesTheSame(t *testing.T) {
	testlevel.Nightly(t)
	eachBroker(t, func(t *testing.T, m *market) {
		db := m.open("checkout.db")
		m.setDeadlines(db)
		m.place(storyOrders/2, storyOrders)
		m.answer()
		s := m.start(db, Payments) // the payments have the longest backlog
		await.That(t, "a deadline waits for the payments", func() bool {
			return slices.ContainsFunc(s.bus.Health(t.Context()), func(p bus.Problem) bool {
				return strings.Contains(p.Err.Error(), `earlier events of topic "payments"`)
			})
		})
		must(t, s.bus.Resume(Payments, checkout.Name))
		m.wantDecisions(s)
	})
}

func TestRestoredCheckoutDecidesTheSame(t *testing.T) {
	testlevel.Nightly(t)
	eachBroker(t, func(t *testing.T, m *market) {
		live := m.open("checkout.db")
		m.setDeadlines(live)
		_, err := live.Exec(`VACUUM INTO ?`, filepath.Join(m.dir, "backup.db"))
		must(t, err)
		m.place(storyOrders/2, storyOrders)
		m.answer()
		s := m.start(live)
		m.wantDecisions(s)
		s.stop()

		backup, broker := m.open("backup.db"), m.stack.Transport()
		_, err = verify.Repair(t.Context(), []verify.Service{
			{Name: "shop", Outboxes: []verify.Outbox{{DB: m.db}}, Inbox: m.db, Transport: broker},
			{Name: "checkout", Outboxes: []verify.Outbox{{DB: backup}}, Inbox: backup, Transport: broker},
		}, verify.Options{}, verify.Order{By: "ada", Why: "restored"})
		must(t, err)
		m.wantDecisions(m.start(backup))
	})
}
