// Package verifytest is what the tests of package verify share with those in
// internal/systest/withbrokers. It must not import a broker's client.
package verifytest

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/verify"
)

// Changed has the id "a2" if it is version 2 of key a. The key "_" stands for no key.
type Changed struct{ ID string }

// EventType returns "changed".
func (Changed) EventType() string { return "changed" }

// EventID returns e.ID.
func (e Changed) EventID() string { return e.ID }

// PartitionKey returns the first letter of the id.
func (e Changed) PartitionKey() string { return strings.Trim(e.ID[:1], "_") }

// AggregateVersion returns the number in the id.
func (e Changed) AggregateVersion() uint64 {
	n, _ := strconv.ParseUint(e.ID[1:], 10, 64)
	return n
}

// Viewed has no version.
type Viewed struct{ ID string }

// IDAt returns an id like a generated one. The generator's time never goes back, so it does not follow a bubble.
func IDAt(t time.Time) string { return fmt.Sprintf("%012x70008000000000000000", t.UnixMilli()) }

// EventID returns e.ID.
func (e Viewed) EventID() string { return e.ID }

// EventType returns "viewed".
func (Viewed) EventType() string { return "viewed" }

// PartitionKey returns "v".
func (Viewed) PartitionKey() string { return "v" }

// The topic, the logger and the order of a repair that the tests use.
var (
	Orders = event.NewTopic("orders", Changed{}, Viewed{})
	Quiet  = slog.New(slog.DiscardHandler)
	Signed = verify.Order{By: "ada", Why: "test"}
)

// Lossy is a durable broker that accepts some events and loses them.
type Lossy struct {
	transport.Transport
	Lost *sync.Map
}

// Publisher returns l.
func (l Lossy) Publisher() message.Publisher { return l }

// Close leaves the broker open.
func (l Lossy) Close() error { return nil }

// Capabilities says that the broker is durable.
func (l Lossy) Capabilities() transport.Capabilities {
	caps := l.Transport.Capabilities()
	caps.Durable = true
	return caps
}

// Publish drops the messages whose ids are in l.Lost.
func (l Lossy) Publish(topic string, msgs ...*message.Message) error {
	for _, msg := range msgs {
		if _, lost := l.Lost.Load(msg.UUID); !lost {
			if err := l.Transport.Publisher().Publish(topic, msg); err != nil {
				return err
			}
		}
	}
	return nil
}

// Scene is a shop with a running relay, and a group billing. Its handler gives up events of key x.
type Scene struct {
	*testing.T
	DB        *sql.DB
	Runner    *dbpool.Runner
	Broker    transport.Transport
	Outbox    *outbox.Outbox
	Inbox     *inbox.Inbox
	Lost      sync.Map
	Services  []verify.Service
	Options   verify.Options
	Stop      func() // the consumer
	StopRelay func() // of the latest producer
	Virtual   bool
}

// NewScene creates the tables on d, opens the broker and starts the relay.
func NewScene(t *testing.T, d dialecttest.Database, open func(*testing.T, *sql.DB) transport.Transport) *Scene {
	t.Helper()
	s := &Scene{T: t, DB: d.Migrated(t, dialect.SetOutbox, dialect.SetInbox)}
	if d.Name == dialect.SQLite {
		s.DB.SetMaxOpenConns(1)
	}
	of, err := dialect.For(s.DB)
	s.Must(err)
	s.Runner, s.Broker = dbpool.NewRunner(s.DB, of, ""), open(t, s.DB)
	t.Cleanup(func() { _ = s.Broker.Close() })
	s.Exec(`UPDATE seambus_migrations SET applied_at = {now} {all}`) // a file of SQLite may be the copy of one with another clock
	s.Exec(`CREATE TABLE effects (n {sqlite integer}{postgres serial}{mysql serial} PRIMARY KEY, id varchar(40))`)
	s.Inbox, err = inbox.New(s.DB)
	s.Must(err)
	s.Services = []verify.Service{{Name: "billing", Inbox: s.DB, Transport: s.Broker}}
	s.Outbox = s.Producer("shop", "seambus_")
	return s
}

// Must ends the test if err is not nil.
func (s *Scene) Must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// Exec runs a statement with the marks of package dbpool.
func (s *Scene) Exec(text string, args ...any) {
	s.Helper()
	_, err := s.Runner.Exec(s.Context(), s.DB, text, args...)
	s.Must(err)
}

// Column returns the values of a query, joined by spaces.
func (s *Scene) Column(text string) string {
	s.Helper()
	all, err := dbpool.Collect(s.Context(), s.Runner, s.DB, dbpool.Column[string], text)
	s.Must(err)
	return strings.Join(all, " ")
}

// Await waits until a query has the values want.
func (s *Scene) Await(text, want string) {
	s.Helper()
	await.Success(s, text, func() error {
		if got := s.Column(text); got != want {
			return fmt.Errorf("got %q, want %q", got, want)
		}
		return nil
	})
	if s.Virtual { // so that the next step has a later time
		await.Virtual(10 * time.Millisecond)
	}
}

// Applied waits until the handler has had exactly these effects, in this order for each key.
func (s *Scene) Applied(ids string) {
	s.Helper()
	s.Await(`SELECT id FROM effects ORDER BY replace(substr(id, 1, 1), '_', 'z'), n`, ids)
}

// Background calls run until stop is called or the test ends.
func (s *Scene) Background(run func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			s.Error(err)
		}
	})
	s.Cleanup(stop)
	return stop
}

// Producer adds a service with an outbox, and starts its relay.
func (s *Scene) Producer(name, prefix string) *outbox.Outbox {
	box, err := outbox.New(s.DB, Lossy{Transport: s.Broker, Lost: &s.Lost}, outbox.WithSource(name), outbox.WithTablePrefix(prefix),
		outbox.WithLeaseTTL(time.Hour), outbox.WithLogger(Quiet))
	s.Must(err)
	s.StopRelay = s.Background(box.Run)
	s.Services = append(s.Services, verify.Service{Name: name, Outboxes: []verify.Outbox{{DB: s.DB, Prefix: prefix}}})
	return box
}

// Start runs the consumer. Without options it ignores the type viewed.
func (s *Scene) Start(opts ...bus.SubscribeOption) {
	s.Helper()
	b, err := bus.New(s.Broker, bus.WithInbox(s.Inbox), bus.WithLogger(Quiet), bus.WithOnDead(bus.HoldKey), bus.WithConcurrency(4))
	s.Must(err)
	if opts == nil {
		opts = append(opts, bus.Ignore[Viewed]())
	}
	bus.Subscribe(b, Orders, "billing", append(opts, bus.On(func(ctx context.Context, e Changed) error {
		if e.PartitionKey() == "x" {
			return event.Permanent(errors.New("no"))
		}
		_, err := s.Runner.Exec(ctx, inbox.Tx(ctx), `INSERT INTO effects (id) VALUES ($1)`, e.ID)
		return err
	}))...)
	s.Stop = s.Background(b.Run)
	await.Receive(s, "the bus is ready", b.Ready())
	s.Await(`SELECT topic FROM seambus_retentions WHERE types IS NOT NULL`, "orders")
}

// Record commits events to the outbox of the shop.
func (s *Scene) Record(topic *event.Topic, events ...event.Event) error {
	return s.Outbox.InTx(s.Context(), func(tx *sql.Tx) error { return s.Outbox.Record(s.Context(), tx, topic, events...) })
}

// Publish returns when the relay has published the events. The broker loses those that end in "!".
func (s *Scene) Publish(ids string) {
	s.Helper()
	var events []event.Event
	for id := range strings.FieldsSeq(ids) {
		if plain, lost := strings.CutSuffix(id, "!"); lost {
			id = plain
			s.Lost.Store(id, nil)
		}
		if id == "viewed" {
			events = append(events, Viewed{IDAt(time.Now())})
		} else {
			events = append(events, Changed{id})
		}
	}
	s.Must(s.Record(Orders, events...))
	s.Await(`SELECT count(*) FROM seambus_outbox WHERE state < 2`, "0")
}

// Compare returns the report of verify.Compare.
func (s *Scene) Compare() *verify.Report {
	s.Helper()
	r, err := verify.Compare(s.Context(), s.Services, s.Options)
	s.Must(err)
	return r
}

// Want checks the summary of the only group, and that it has a doubt with each text.
func (s *Scene) Want(want string, doubts ...string) {
	s.Helper()
	s.Check(s.Compare(), want, doubts...)
}

// Repair runs a repair, and checks its summary.
func (s *Scene) Repair(order verify.Order, want string) {
	s.Helper()
	r, err := verify.Repair(s.Context(), s.Services, s.Options, order)
	s.Must(err)
	s.Check(r, want)
}

// Check is like Want, for a given report.
func (s *Scene) Check(r *verify.Report, want string, doubts ...string) {
	s.Helper()
	if len(r.Groups) != 1 || Summary(r) != want {
		s.Fatalf("got  %s\nwant %s\n%+v", Summary(r), want, r)
	}
	for _, text := range doubts {
		if !strings.Contains(fmt.Sprint(r.Doubts, r.Groups[0].Doubts), text) {
			s.Fatalf("no doubt says %q: %+v", text, r)
		}
	}
}

// Summary has the status, the counts that are not zero, and the missing ids. Overtaken ones end in "<".
func Summary(r *verify.Report) string {
	words := []string{string(r.Status)}
	for _, g := range r.Groups {
		for field, v := range reflect.ValueOf(g).Fields() {
			if v.CanInt() && v.Int() != 0 && field.Name != "InInbox" { // OnItsWay includes it
				words = append(words, fmt.Sprintf("%s=%d", field.Name, v.Int()))
			}
		}
		for _, e := range g.MissingEvents {
			if e.Overtaken {
				words = append(words, e.ID+"<")
			} else {
				words = append(words, e.ID)
			}
		}
	}
	return strings.Join(words, " ")
}
