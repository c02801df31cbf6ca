package erase_test

import (
	"context"
	"database/sql"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"go.opentelemetry.io/otel/baggage"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/erase"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
)

const (
	address = "ElmStreetSeventeen" // in payloads and headers
	quote   = "QuotedByAPerson"    // in error texts and notes
	poll    = 20 * time.Millisecond
)

// moved has the name "a2" if it is version 2 of key a. Events of key z and from version 8 on have no address.
type moved struct{ Name, Address string }

func (moved) EventType() string          { return "moved" }
func (e moved) EventID() string          { return e.Name }
func (e moved) PartitionKey() string     { return e.Name[:1] }
func (e moved) AggregateVersion() uint64 { return uint64(e.Name[1] - '0') }

var customers = event.NewTopic("customers", moved{})

// scene has a shop with an outbox, billing with an inbox, and the transport sql between them.
type scene struct {
	*testing.T
	shop, billing *sql.DB
	log           *sqllog.Transport
	box           *outbox.Outbox
	op            *outbox.Operator
	in            *inbox.Inbox
	output        await.Buffer
	logger        *slog.Logger

	onPublish, onHandle sync.Map // func() error by name
	sent                sync.Map // *message.Message by name
	mu                  sync.Mutex
	handled             []string // group/name
}

func newScene(t *testing.T, d dialecttest.Database) *scene {
	s := &scene{T: t, shop: d.Migrated(t, dialect.SetOutbox, dialect.SetLog), billing: d.Another(t).Migrated(t, dialect.SetInbox)}
	s.logger = slog.New(slog.NewTextHandler(&s.output, &slog.HandlerOptions{Level: slog.LevelDebug}))
	var err error
	s.log, err = sqllog.New(t.Context(), s.shop, sqllog.WithPartitions(1), sqllog.WithPoll(poll), sqllog.WithCommitInterval(poll),
		sqllog.WithLease(time.Hour), sqllog.WithLogger(s.logger))
	s.must(err)
	t.Cleanup(func() { s.log.Close() })
	s.in, err = inbox.New(s.billing)
	s.must(err)
	s.newRelay()
	return s
}

func (s *scene) newRelay() {
	var err error
	s.box, err = outbox.New(s.shop, hooked{s.log, s}, outbox.WithSource("shop"), outbox.WithBaggage(), outbox.WithPoll(poll),
		outbox.WithLeaseTTL(time.Hour), outbox.WithLogger(s.logger))
	s.must(err)
	s.op, err = s.box.Operator()
	s.must(err)
}

// hooked lets a test delay or refuse single messages.
type hooked struct {
	transport.Transport
	s *scene
}

func (h hooked) Publisher() message.Publisher { return h }
func (hooked) Close() error                   { return nil }

func (h hooked) Publish(topic string, msgs ...*message.Message) error {
	for _, msg := range msgs {
		h.s.sent.Store(msg.UUID, msg.Copy())
		if err := call(&h.s.onPublish, msg.UUID); err != nil {
			return err
		}
	}
	return h.Transport.Publisher().Publish(topic, msgs...)
}

func call(hooks *sync.Map, name string) error {
	if fn, ok := hooks.Load(name); ok {
		return fn.(func() error)()
	}
	return nil
}

func fail(hooks *sync.Map, err error, names ...string) {
	for _, name := range names {
		hooks.Store(name, func() error { return err })
	}
}

// block stops a call until release is called, and then lets it return err.
func (s *scene) block(hooks *sync.Map, name string, err error) (entered <-chan struct{}, release func()) {
	in, enter := context.WithCancel(context.Background())
	out, release := context.WithCancel(s.Context())
	hooks.Store(name, func() error { enter(); <-out.Done(); return err })
	return in.Done(), release
}

func (s *scene) must(err error) {
	if s.Helper(); err != nil {
		s.Fatal(err)
	}
}

func (s *scene) did(_ any, err error) { s.Helper(); s.must(err) }

func (s *scene) start(run func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(s.Context())
	done := make(chan error, 1)
	go func() { done <- run(ctx) }()
	stop = sync.OnceFunc(func() { cancel(); s.must(<-done) })
	s.Cleanup(stop)
	return stop
}

// consume runs a group. The group "mail" has no inbox.
func (s *scene) consume(group string, opts ...bus.SubscribeOption) (stop func()) {
	b, err := bus.New(s.log, bus.WithLogger(s.logger))
	s.must(err)
	if group != "mail" {
		opts = append(opts, bus.WithInbox(s.in), bus.WithOnDead(bus.HoldKey), bus.WithDurableAttempts(), bus.WithTimeout(time.Hour))
	} else {
		opts = append(opts, bus.WithDeadLetters(s.in))
	}
	bus.Handle(b, customers, group, func(_ context.Context, e moved) error {
		if err := call(&s.onHandle, e.Name); err != nil {
			return err
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.handled = append(s.handled, group+"/"+e.Name)
		return nil
	}, opts...)
	stop = s.start(b.Run)
	<-b.Ready()
	return stop
}

func (s *scene) record(names string) { s.Helper(); s.recordAt(time.Time{}, names) }

func (s *scene) recordAt(at time.Time, names string) {
	s.Helper()
	for name := range strings.FieldsSeq(names) {
		ctx, e := s.Context(), moved{Name: name}
		if name[0] != 'z' && name[1] < '8' {
			bag, err := baggage.Parse("home=" + address)
			s.must(err)
			ctx, e.Address = baggage.ContextWithBaggage(ctx, bag), address
		}
		s.must(s.box.InTx(ctx, func(tx *sql.Tx) error {
			if at.IsZero() {
				return s.box.Record(ctx, tx, customers, e)
			}
			return s.box.RecordAt(ctx, tx, customers, at, e)
		}))
	}
}

// sendAgain publishes copies, as a broker that keeps its messages would.
func (s *scene) sendAgain(names string) {
	for name := range strings.FieldsSeq(names) {
		msg, _ := s.sent.Load(name)
		s.must(s.log.Publisher().Publish("customers", msg.(*message.Message).Copy()))
	}
}

// awaitRows waits until the first column of a query has these values, in any order.
func (s *scene) awaitRows(db *sql.DB, query, want string) {
	s.Helper()
	d, err := dialect.For(db)
	s.must(err)
	await.Success(s, query, func() error {
		got, err := dbpool.Collect(s.Context(), dbpool.NewRunner(db, d, ""), db, dbpool.Column[string], query)
		s.must(err)
		if slices.Sort(got); strings.Join(got, " ") != want {
			return fmt.Errorf("got %q, want %q", got, want)
		}
		return nil
	})
}

func (s *scene) awaitParked(want string) {
	s.Helper()
	s.awaitRows(s.billing, `SELECT concat(event_id, ':', state) FROM seambus_parked WHERE class <> 'erased'`, want)
}

// awaitHandled waits until a group has read all, and has handled exactly these events.
func (s *scene) awaitHandled(group, want string) {
	s.Helper()
	s.awaitRows(s.shop, `SELECT event_id FROM seambus_outbox WHERE state = 0`, "")
	await.Success(s, group+" has caught up", func() error {
		lag, err := s.log.Lag(s.Context(), "customers", group)
		s.mu.Lock()
		defer s.mu.Unlock()
		var got []string
		for _, call := range s.handled {
			if name, ok := strings.CutPrefix(call, group+"/"); ok {
				got = append(got, name)
			}
		}
		if slices.Sort(got); err != nil || lag > 0 || strings.Join(slices.Compact(got), " ") != want {
			return fmt.Errorf("lag %d, %v: got %q, want %q", lag, err, got, want)
		}
		return nil
	})
}

func (s *scene) services() []erase.Service {
	shop := []erase.Tables{{DB: s.shop}}
	return []erase.Service{
		{Name: "shop", Outboxes: shop, Logs: shop},
		{Name: "billing", Inbox: s.billing, Logs: shop, Subscriptions: []transport.Subscription{{Topic: "customers", Group: "billing"}}},
	}
}

func signed(o erase.Order) erase.Order {
	o.By, o.Why = "ada", "request 7"
	return o
}

func (s *scene) erase(o erase.Order, erased, kept string) *erase.Report {
	s.Helper()
	r, err := erase.Events(s.Context(), s.services(), signed(o))
	s.must(err)
	result := erase.Erased
	if o.DryRun {
		result = erase.WouldErase
	}
	if with(r, result) != erased || with(r, erase.Kept) != kept || r.Complete && kept != "" {
		s.Fatalf("%s %q, kept %q, want %q and %q: %+v", result, with(r, result), with(r, erase.Kept), erased, kept, r)
	}
	fmt.Fprintln(&s.output, r)
	return r
}

func with(r *erase.Report, result erase.Result) string {
	var ids []string
	for _, it := range r.Items {
		if it.Result == result {
			ids = append(ids, it.ID)
		}
	}
	slices.Sort(ids)
	return strings.Join(ids, " ")
}

// search returns the columns that have personal data.
func (s *scene) search(dbs ...*sql.DB) string {
	var found []string
	for _, db := range dbs {
		found = slices.Concat(found, dialecttest.Search(s, db, address), dialecttest.Search(s, db, quote))
	}
	slices.Sort(found)
	return strings.ReplaceAll(strings.Join(found, " "), "seambus_", "")
}

func (s *scene) wantNothingIn(dbs ...*sql.DB) {
	s.Helper()
	if found := s.search(dbs...); found != "" {
		s.Fatalf("personal data is left in %s", found)
	}
	if dialecttest.Contains([]byte(s.output.String()), address) {
		s.Fatalf("the log or a report has the address:\n%s", &s.output)
	}
}
