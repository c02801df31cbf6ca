package verify_test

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
	"testing/synctest"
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
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/verify"
)

// changed has the id "a2" if it is version 2 of key a. The key "_" stands for no key.
type changed struct{ ID string }

func (changed) EventType() string      { return "changed" }
func (e changed) EventID() string      { return e.ID }
func (e changed) PartitionKey() string { return strings.Trim(e.ID[:1], "_") }
func (e changed) AggregateVersion() uint64 {
	n, _ := strconv.ParseUint(e.ID[1:], 10, 64)
	return n
}

// viewed has no version.
type viewed struct{ ID string }

// idAt returns an id like a generated one. The generator's time never goes back, so it does not follow a bubble.
func idAt(t time.Time) string { return fmt.Sprintf("%012x70008000000000000000", t.UnixMilli()) }

func (e viewed) EventID() string    { return e.ID }
func (viewed) EventType() string    { return "viewed" }
func (viewed) PartitionKey() string { return "v" }

var (
	orders = event.NewTopic("orders", changed{}, viewed{})
	quiet  = slog.New(slog.DiscardHandler)
	signed = verify.Order{By: "ada", Why: "test"}
)

// lossy is a durable broker that accepts some events and loses them.
type lossy struct {
	transport.Transport
	lost *sync.Map
}

func (l lossy) Publisher() message.Publisher { return l }
func (l lossy) Close() error                 { return nil }
func (l lossy) Capabilities() transport.Capabilities {
	caps := l.Transport.Capabilities()
	caps.Durable = true
	return caps
}

func (l lossy) Publish(topic string, msgs ...*message.Message) error {
	for _, msg := range msgs {
		if _, lost := l.lost.Load(msg.UUID); !lost {
			if err := l.Transport.Publisher().Publish(topic, msg); err != nil {
				return err
			}
		}
	}
	return nil
}

// scene is a shop with a running relay, and a group billing. Its handler gives up events of key x.
type scene struct {
	*testing.T
	db       *sql.DB
	run      *dbpool.Runner
	broker   transport.Transport
	box      *outbox.Outbox
	in       *inbox.Inbox
	lost     sync.Map
	services []verify.Service
	options  verify.Options
	stop     func() // the consumer
	virtual  bool
}

func newScene(t *testing.T, d dialecttest.Database, open func(*testing.T, *sql.DB) transport.Transport) *scene {
	s := &scene{T: t, db: d.Migrated(t, dialect.SetOutbox, dialect.SetInbox)}
	if d.Name == dialect.SQLite {
		s.db.SetMaxOpenConns(1)
	}
	of, err := dialect.For(s.db)
	s.must(err)
	s.run, s.broker = dbpool.NewRunner(s.db, of, ""), open(t, s.db)
	t.Cleanup(func() { s.broker.Close() })
	s.exec(`CREATE TABLE effects (n {sqlite integer}{postgres serial}{mysql serial} PRIMARY KEY, id varchar(40))`)
	s.in, err = inbox.New(s.db)
	s.must(err)
	s.services = []verify.Service{{Name: "billing", Inbox: s.db, Transport: s.broker}}
	s.box = s.producer("shop", "seambus_")
	return s
}

func inMemory(*testing.T, *sql.DB) transport.Transport { return memory.New() }

// bubble runs a test on SQLite with virtual time.
func bubble(t *testing.T, fn func(*scene)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t, dialecttest.SQLite(t), inMemory)
		s.virtual = true
		fn(s)
	})
}

func (s *scene) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *scene) exec(text string, args ...any) {
	s.Helper()
	_, err := s.run.Exec(s.Context(), s.db, text, args...)
	s.must(err)
}

func (s *scene) column(text string) string {
	s.Helper()
	all, err := dbpool.Collect(s.Context(), s.run, s.db, dbpool.Column[string], text)
	s.must(err)
	return strings.Join(all, " ")
}

func (s *scene) await(text, want string) {
	s.Helper()
	await.Success(s, text, func() error {
		if got := s.column(text); got != want {
			return fmt.Errorf("got %q, want %q", got, want)
		}
		return nil
	})
	if s.virtual { // so that the next step has a later time
		await.Virtual(10 * time.Millisecond)
	}
}

// applied waits until the handler has had exactly these effects, in this order for each key.
func (s *scene) applied(ids string) {
	s.Helper()
	s.await(`SELECT id FROM effects ORDER BY replace(substr(id, 1, 1), '_', 'z'), n`, ids)
}

func (s *scene) background(run func(context.Context) error) (stop func()) {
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

func (s *scene) producer(name, prefix string) *outbox.Outbox {
	box, err := outbox.New(s.db, lossy{s.broker, &s.lost}, outbox.WithSource(name), outbox.WithTablePrefix(prefix),
		outbox.WithLeaseTTL(time.Hour), outbox.WithLogger(quiet))
	s.must(err)
	s.background(box.Run)
	s.services = append(s.services, verify.Service{Name: name, Outboxes: []verify.Outbox{{DB: s.db, Prefix: prefix}}})
	return box
}

var handleViewed = bus.On(func(context.Context, viewed) error { return nil })

// start runs the consumer. Without options it ignores the type viewed.
func (s *scene) start(opts ...bus.SubscribeOption) {
	s.Helper()
	b, err := bus.New(s.broker, bus.WithInbox(s.in), bus.WithLogger(quiet), bus.WithOnDead(bus.HoldKey), bus.WithConcurrency(4))
	s.must(err)
	if opts == nil {
		opts = append(opts, bus.Ignore[viewed]())
	}
	bus.Subscribe(b, orders, "billing", append(opts, bus.On(func(ctx context.Context, e changed) error {
		if e.PartitionKey() == "x" {
			return event.Permanent(errors.New("no"))
		}
		_, err := s.run.Exec(ctx, inbox.Tx(ctx), `INSERT INTO effects (id) VALUES ($1)`, e.ID)
		return err
	}))...)
	s.stop = s.background(b.Run)
	await.Receive(s, "the bus is ready", b.Ready())
	s.await(`SELECT topic FROM seambus_retentions WHERE types IS NOT NULL`, "orders")
}

func (s *scene) record(topic *event.Topic, events ...event.Event) error {
	return s.box.InTx(s.Context(), func(tx *sql.Tx) error { return s.box.Record(s.Context(), tx, topic, events...) })
}

// publish returns when the relay has published the events. The broker loses those that end in "!".
func (s *scene) publish(ids string) {
	s.Helper()
	var events []event.Event
	for id := range strings.FieldsSeq(ids) {
		if plain, lost := strings.CutSuffix(id, "!"); lost {
			id = plain
			s.lost.Store(id, nil)
		}
		if id == "viewed" {
			events = append(events, viewed{idAt(time.Now())})
		} else {
			events = append(events, changed{id})
		}
	}
	s.must(s.record(orders, events...))
	s.await(`SELECT count(*) FROM seambus_outbox WHERE state < 2`, "0")
}

func (s *scene) compare() *verify.Report {
	s.Helper()
	r, err := verify.Compare(s.Context(), s.services, s.options)
	s.must(err)
	return r
}

// want checks the summary of the only group, and that it has a doubt with each text.
func (s *scene) want(want string, doubts ...string) {
	s.Helper()
	s.check(s.compare(), want, doubts...)
}

func (s *scene) repair(order verify.Order, want string) {
	s.Helper()
	r, err := verify.Repair(s.Context(), s.services, s.options, order)
	s.must(err)
	s.check(r, want)
}

func (s *scene) check(r *verify.Report, want string, doubts ...string) {
	s.Helper()
	if len(r.Groups) != 1 || summary(r) != want {
		s.Fatalf("got  %s\nwant %s\n%+v", summary(r), want, r)
	}
	for _, text := range doubts {
		if !strings.Contains(fmt.Sprint(r.Doubts, r.Groups[0].Doubts), text) {
			s.Fatalf("no doubt says %q: %+v", text, r)
		}
	}
}

// summary has the status, the counts that are not zero, and the missing ids. Overtaken ones end in "<".
func summary(r *verify.Report) string {
	text := string(r.Status)
	for _, g := range r.Groups {
		for field, v := range reflect.ValueOf(g).Fields() {
			if v.CanInt() && v.Int() != 0 {
				text += fmt.Sprintf(" %s=%d", field.Name, v.Int())
			}
		}
		for _, e := range g.MissingEvents {
			if text += " " + e.ID; e.Overtaken {
				text += "<"
			}
		}
	}
	return text
}
