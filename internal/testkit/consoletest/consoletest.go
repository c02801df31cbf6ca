// Package consoletest builds consoles with tables and events. The tests of package console and
// those in a real browser share it.
package consoletest

import (
	"context"
	"database/sql"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/console"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/ops/trail"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

// prefix is where an admin service mounts the console.
const prefix = "/ops/events"

// Site is a console in an admin service. Until [Site.Serve] it uses no network, so it works in a
// synctest bubble.
type Site struct {
	DB    *sql.DB
	Inbox *inbox.Inbox
	User  console.User // sends all requests; at first "ada", who has all rights

	URL       string // of the overview
	Transport http.RoundTripper

	tb    testing.TB
	pages http.Handler
}

// New returns a site on a new SQLite database, without a broker.
func New(tb testing.TB, opts ...console.Option) *Site {
	tb.Helper()
	return NewOn(tb, newTables(tb), console.Service{}, opts...)
}

// NewOn returns the site of a service. It adds the inbox and the outbox in db to the service.
func NewOn(tb testing.TB, db *sql.DB, service console.Service, opts ...console.Option) *Site {
	tb.Helper()
	in, err := inbox.New(db)
	must(tb, err)
	op, err := outbox.NewOperator(db, outbox.WithName("shop"))
	must(tb, err)
	service.Inbox = in
	service.Outboxes = []*outbox.Operator{op}
	s := &Site{tb: tb, DB: db, Inbox: in, User: console.User{Name: "ada", Reads: true, Changes: true}}
	ctx, cancel := context.WithCancel(context.Background())
	tb.Cleanup(cancel)
	opts = append([]console.Option{console.WithUsers(func(*http.Request) console.User { return s.User })}, opts...)
	pages, err := console.Handler(ctx, []console.Service{service}, opts...)
	must(tb, err)
	mux := http.NewServeMux()
	mux.Handle(prefix+"/", http.StripPrefix(prefix, pages))
	s.pages = mux
	s.URL = "http://console.test" + prefix + "/"
	s.Transport = direct{mux}
	return s
}

// NewWithBroker returns a site that asks a broker about group shipping of topic orders.
func NewWithBroker(tb testing.TB, broker transport.Inspector) *Site {
	tb.Helper()
	shipping := []transport.Subscription{{Topic: "orders", Group: "shipping"}}
	return NewOn(tb, newTables(tb), console.Service{Broker: broker, Subscriptions: shipping})
}

// NewCalm returns a site whose group has a member and no lag.
func NewCalm(tb testing.TB) *Site {
	tb.Helper()
	broker, _ := Broker(tb)
	return NewWithBroker(tb, broker).AwaitBroker()
}

// NewHurried returns a site with 5,000 events. Its searches without an index read only their first
// rows. The key "old" has the first event, and the key "both" the second and the last one, which
// the first one caused. NewHurried changes a global variable, so the test must not be parallel.
func NewHurried(tb testing.TB) *Site {
	tb.Helper()
	quick := trail.Quick
	trail.Quick.Within = 1
	tb.Cleanup(func() { trail.Quick = quick })
	s := New(tb)
	_, err := s.DB.ExecContext(tb.Context(), `WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < 5000)
INSERT INTO seambus_outbox (seq, event_id, topic, type, partition_key, metadata, created_at, state)
SELECT i, 'e' || i, 'orders', 'order.placed', CASE i WHEN 1 THEN 'old' WHEN 2 THEN 'both' WHEN 5000 THEN 'both' ELSE '' END,
  CASE i WHEN 5000 THEN '{"ce_causationid":"e1"}' ELSE '' END, 1798000000000000 + i, 3 FROM s`)
	must(tb, err)
	return s
}

// Broker returns a broker on which group shipping reads topic orders, and the group's member.
func Broker(tb testing.TB) (*memory.Transport, transport.Subscriber) {
	tb.Helper()
	broker := memory.New()
	tb.Cleanup(func() { _ = broker.Close() })
	member, err := broker.Subscriber(transport.SubscriberConfig{Group: "shipping", Concurrency: 1})
	must(tb, err)
	_, err = member.Subscribe(tb.Context(), "orders")
	must(tb, err)
	return broker, member
}

// Serve serves the site on loopback until the test ends.
func (s *Site) Serve() *Site {
	server := httptest.NewServer(s.pages)
	s.tb.Cleanup(server.Close)
	s.URL = server.URL + prefix + "/"
	s.Transport = server.Client().Transport
	return s
}

// Use wraps the site's handler. Call it before [Site.Serve].
func (s *Site) Use(middleware func(http.Handler) http.Handler) *Site {
	s.pages = middleware(s.pages)
	return s
}

// AwaitBroker waits for the broker's first answer.
func (s *Site) AwaitBroker() *Site {
	s.tb.Helper()
	await.That(s.tb, "the broker answers", func() bool {
		w := httptest.NewRecorder()
		s.pages.ServeHTTP(w, httptest.NewRequestWithContext(s.tb.Context(), http.MethodGet, prefix+"/", nil))
		if w.Code != http.StatusOK {
			s.tb.Fatalf("the overview has the status %d\n%s", w.Code, w.Body)
		}
		return !strings.Contains(w.Body.String(), "not answered yet")
	})
	return s
}

// Handle lets group shipping handle an event of topic orders.
func (s *Site) Handle(id string) {
	s.tb.Helper()
	s.Deliver(event.Envelope{ID: id})
}

// Die makes an event a dead letter.
func (s *Site) Die(id, key, reason string) {
	s.tb.Helper()
	msg := message.NewMessage(id, []byte(`{"order":"`+key+`"}`))
	msg.Metadata = message.Metadata{event.MetaID: id, header.Type: "order.shipped", event.MetaPartitionKey: key, "note": "<script>alert(1)</script>"}
	must(s.tb, s.Inbox.Hold().Put(s.tb.Context(), &event.DeadLetter{
		Message: msg, Topic: "orders", Group: "shipping", Handler: "ship", ID: id, Source: "shop", Key: key,
		Class: event.ClassPermanent, Reason: reason, Attempts: 3, Time: time.Now(),
	}))
}

// Wait delivers an event whose key a dead letter holds.
func (s *Site) Wait(id, key string) {
	s.tb.Helper()
	s.Deliver(event.Envelope{ID: id, PartitionKey: key})
}

// Deliver gives group shipping an event of topic orders.
func (s *Site) Deliver(e event.Envelope) {
	s.tb.Helper()
	e.Source, e.Type = "shop", "order.shipped"
	msg := e.Message()
	msg.SetContext(transport.WithDelivery(s.tb.Context(), &transport.Delivery{Topic: "orders", Group: "shipping"}))
	_, err := s.Inbox.Middleware("")(func(*message.Message) ([]*message.Message, error) { return nil, nil })(msg)
	must(s.tb, err)
}

// IDs returns the ids of the events in a state, separated by spaces.
func (s *Site) IDs(state string) string {
	s.tb.Helper()
	found, err := s.Inbox.Parked(s.tb.Context(), inbox.Filter{State: state, Limit: 1000})
	must(s.tb, err)
	ids := make([]string, len(found))
	for i := range found {
		ids[i] = found[i].ID
	}
	return strings.Join(ids, " ")
}

// Fail stores an event whose third attempt has failed, and that waits for the next one.
func (s *Site) Fail(id, key, reason string) {
	s.tb.Helper()
	msg := message.NewMessage(id, nil)
	msg.Metadata = message.Metadata{event.MetaID: id, header.Type: "order.paid", header.Source: "shop", event.MetaPartitionKey: key}
	msg.SetContext(transport.WithDelivery(s.tb.Context(), &transport.Delivery{Topic: "orders", Group: "shipping"}))
	last := event.Failure{Attempt: 3, Time: time.Now().Add(-time.Minute), Class: event.ClassTransient, Reason: reason}
	consume.Of(msg).Waiting = &consume.Waiting{Attempts: 3, Last: last, BySchedule: true}
	_, err := s.Inbox.Delay(msg, time.Minute)
	must(s.tb, err)
}

// Dead returns the number of dead letters.
func (s *Site) Dead() int {
	s.tb.Helper()
	n, err := s.Inbox.CountParked(s.tb.Context(), inbox.Filter{State: inbox.StateDead})
	must(s.tb, err)
	return n
}

// Pause returns the only pause, or nil.
func (s *Site) Pause() *inbox.Pause {
	s.tb.Helper()
	all, err := s.Inbox.Pauses(s.tb.Context())
	must(s.tb, err)
	if len(all) == 0 {
		return nil
	}
	return &all[0]
}

func newTables(tb testing.TB) *sql.DB {
	tb.Helper()
	return dialecttest.SQLite(tb).Migrated(tb, dialect.SetInbox, dialect.SetOutbox)
}

// direct passes requests to a handler.
type direct struct{ http.Handler }

func (d direct) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	d.ServeHTTP(w, r.Clone(r.Context()))
	return w.Result(), nil
}

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}
