package backlog_test

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"log/slog"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/saga/internal/backlog"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

// silent tells nothing about its groups.
type silent struct {
	transport.Transport

	lagDelay time.Duration
}

func (s silent) Capabilities() transport.Capabilities {
	return transport.Capabilities{LagDelay: s.lagDelay}
}

type counting struct {
	silent

	lag int64
	err error
}

func (c counting) Lag(context.Context, string, string) (int64, error) { return c.lag, c.err }

type aging struct {
	counting

	oldest time.Duration
}

func (a aging) Inspect(context.Context, string, string) (transport.GroupState, error) {
	return transport.GroupState{Lag: a.lag, Oldest: a.oldest}, nil
}

// showing has one event, which was published just now.
type showing struct {
	aging

	id  string
	age time.Duration
}

func (s showing) Peek(_ context.Context, _, _ string, see func(*message.Message)) error {
	see((&event.Envelope{ID: s.id, Source: "bank", Type: "paid", Time: time.Now().Add(-s.age)}).Message())
	return nil
}

// hiding cannot show its events.
type hiding struct {
	aging

	peekErr error
}

func (h hiding) Peek(context.Context, string, string, func(*message.Message)) error { return h.peekErr }

var errUnknown = errors.New("UNKNOWN_TOPIC_ID")

// postgresError is an error of PostgreSQL.
type postgresError string

func (s postgresError) Error() string    { return string(s) }
func (s postgresError) SQLState() string { return string(s) }

// The deadline was a minute ago.
func TestWhatEachKindOfBrokerTellsADeadline(t *testing.T) {
	t.Parallel()
	const before, after = 2 * time.Minute, 30 * time.Second
	one := counting{lag: 1}
	for name, c := range map[string]struct {
		broker    transport.Transport
		delivered time.Duration
		waits     bool
	}{
		"nothing":                      {broker: silent{}},
		"no lag":                       {broker: counting{}},
		"ruled out":                    {broker: counting{err: errors.ErrUnsupported}},
		"no right on PostgreSQL":       {broker: counting{err: postgresError("42501")}},
		"no right on MySQL":            {broker: counting{err: errors.New("Error 1142 (42000): SELECT command denied")}},
		"no login on PostgreSQL":       {broker: counting{err: postgresError("28P01")}, waits: true},
		"no login on MySQL":            {broker: counting{err: errors.New("Error 1045 (28000): Access denied")}, waits: true},
		"no table":                     {broker: counting{err: postgresError("42P01")}, waits: true},
		"unknown error":                {broker: counting{err: errUnknown}, waits: true},
		"unknown error of Peek":        {broker: hiding{aging{one, after}, errUnknown}, waits: true},
		"Peek ruled out":               {broker: hiding{aging{one, after}, errors.ErrUnsupported}},
		"two brokers, both ruled out":  {broker: counting{err: &broker.PairError{Old: errors.ErrUnsupported, New: postgresError("42501")}}},
		"two brokers, one fails":       {broker: counting{err: &broker.PairError{Old: errors.ErrUnsupported, New: errUnknown}}, waits: true},
		"outage":                       {broker: counting{err: transport.ErrUnavailable}, waits: true},
		"lag before any delivery":      {broker: one, waits: true},
		"lag after an earlier event":   {broker: one, delivered: before, waits: true},
		"lag after a later event":      {broker: one, delivered: after, waits: true},
		"old backlog":                  {broker: aging{one, before}, waits: true},
		"young backlog":                {broker: aging{one, after}},
		"earlier event published late": {broker: showing{aging{one, 0}, "new", before}, waits: true},
		"later event":                  {broker: showing{aging{one, 0}, "new", after}},
		"handled, position not stored": {broker: showing{aging{one, before}, "handled", before}},
		"too many events to read":      {broker: showing{aging{counting{lag: 10_001}, before}, "new", after}, waits: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				r := newReader(t, c.broker)
				if c.delivered > 0 {
					deliver(r, time.Now().Add(-c.delivered))(true)
				}
				v, err := r.Read(t.Context(), time.Now())
				must(t, err)
				if reason := v.Blocks("7", time.Now().Add(-time.Minute), 0); (reason != "") != c.waits {
					t.Errorf("the reason to wait is %q", reason)
				}
			})
		})
	}
}

// late returns a broker that counts a message only 15 seconds after it was published.
func late() silent { return silent{lagDelay: 15 * time.Second} }

func TestDelayedCountOfZeroFreesADeadlineOnlyAfterItsDelay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newReader(t, counting{silent: late()})
		for range 2 { // the second deadline must not rely on the readings for the first one
			deadline := time.Now().Add(-time.Second)
			for _, waits := range []bool{true, true, false} { // after 0, 8 and 16 seconds
				v, err := r.Read(t.Context(), time.Now())
				must(t, err)
				if reason := v.Blocks("7", deadline, 0); (reason != "") != waits {
					t.Errorf("after %v the reason to wait is %q", time.Since(deadline), reason)
				}
				await.Virtual(8 * time.Second)
			}
			await.Virtual(time.Minute)
		}
	})
}

func TestWaitAfterAnOutageLastsWhileItsEventsArrive(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		broker, began := &counting{err: transport.ErrUnavailable}, time.Now()
		r := newReader(t, broker)
		waits := func() bool {
			v, err := r.Read(t.Context(), time.Now())
			must(t, err)
			return v.Blocks("7", began, 0) != ""
		}
		waits()
		broker.err = nil
		await.Virtual(25 * time.Second)
		for range 5 {
			deliver(r, began.Add(-time.Minute))(true)
			await.Virtual(9 * time.Second)
			if !waits() {
				t.Fatal("the deadline runs while another relay catches up")
			}
		}
		deliver(r, time.Now())(true)
		await.Virtual(2 * time.Second)
		if waits() {
			t.Error("a new event keeps the deadline waiting")
		}
	})
}

func TestRefusedConnectionToTheBrokersDatabaseIsAnOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		broker, began := &counting{err: syscall.ECONNREFUSED}, time.Now()
		r := newReader(t, broker)
		_, _ = r.Read(t.Context(), time.Now())
		broker.err = nil
		await.Virtual(10 * time.Second)
		v, err := r.Read(t.Context(), time.Now())
		must(t, err)
		if v.Blocks("7", began, 0) == "" {
			t.Error("the deadline runs before other relays have caught up")
		}
	})
}

func TestUnknownErrorCountsAsAnOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		broker, deadline := &counting{err: errUnknown}, time.Now()
		r := newReader(t, broker)
		for _, want := range []bool{true, true, true, false} { // after 0, 14, 28 and 42 seconds
			if got := waits(t, r, deadline); got != want {
				t.Errorf("after %v: waits is %v", time.Since(deadline), got)
			}
			broker.err = nil
			await.Virtual(14 * time.Second)
		}
	})
}

func TestDeadlinesShareAReadingThatBeganAfterThem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, due := newReader(t, counting{}), time.Now()
		read := func(notBefore time.Time) *backlog.View {
			v, err := r.Read(t.Context(), notBefore)
			must(t, err)
			return v
		}
		first := read(due)
		await.Virtual(time.Millisecond)
		if read(due) != first || read(time.Now()) == first {
			t.Error("want the first reading for the same time, and a new one for a later time")
		}
	})
}

// The age begins when the relay publishes the answer, which is after the deadline.
func TestYoungBacklogHoldsADeadlineIfItHasWaitedInTheOutbox(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db, unused := dialecttest.SQLite(t).Migrated(t, dialect.SetOutbox), memory.New()
		defer unused.Close()
		box, err := outbox.New(db, unused)
		must(t, err)
		must(t, box.InTx(t.Context(), func(tx *sql.Tx) error {
			return box.Record(t.Context(), tx, event.NewTopic("payments", paid{}), paid{})
		}))
		await.Virtual(time.Minute)
		r, deadline := readerOf(newInbox(t), aging{counting{lag: 1}, 20 * time.Second}, box), time.Now()
		await.Virtual(time.Minute)
		waits(t, r, deadline)
		_, err = db.Exec(`DELETE FROM seambus_outbox`)
		must(t, err)
		for _, want := range []bool{true, true, false} { // the backlog is always 20 seconds old
			await.Virtual(15 * time.Second)
			if got := waits(t, r, deadline); got != want {
				t.Errorf("after %v: waits is %v", time.Since(deadline), got)
			}
		}
	})
}

type paid struct{}

func (paid) EventType() string    { return "paid" }
func (paid) PartitionKey() string { return "7" }

// numbering tells its lag, but no age.
type numbering struct {
	counting

	local      bool
	inspectErr error
}

func (n numbering) Inspect(context.Context, string, string) (transport.GroupState, error) {
	return transport.GroupState{Lag: n.lag, Oldest: -1, Local: n.local}, n.inspectErr
}

func TestRefusedRequestFreesNoDeadlineBehindAKnownBacklog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		refusal := errors.ErrUnsupported
		broker, deadline := &numbering{counting: counting{lag: 50}, inspectErr: refusal}, time.Now()
		r := newReader(t, broker)
		if !waits(t, r, deadline) {
			t.Error("the deadline runs after a refusal in the first reading")
		}
		broker.inspectErr = nil
		await.Virtual(time.Second)
		waits(t, r, deadline)
		broker.err = refusal
		await.Virtual(time.Second)
		if !waits(t, r, deadline) {
			t.Error("the deadline runs after a refusal in a later reading")
		}
	})
}

// RabbitMQ counts the events of the active process without its management API.
func TestCountOfOwnEventsDoesNotShowThatTheLagCanBeRead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		broker, deadline := &numbering{counting: counting{lag: 1}, local: true}, time.Now()
		r := newReader(t, broker)
		waits(t, r, deadline)
		broker.err = errors.ErrUnsupported
		await.Virtual(time.Second)
		if waits(t, r, deadline) {
			t.Error("the deadline waits for a lag that the broker cannot tell")
		}
	})
}

func waits(t *testing.T, r *backlog.Reader, deadline time.Time) bool {
	t.Helper()
	v, err := r.Read(t.Context(), time.Now())
	must(t, err)
	return v.Blocks("7", deadline, 0) != ""
}

func deliver(r *backlog.Reader, recorded time.Time) (ended func(finished bool)) {
	return r.Delivered("payments", &event.Envelope{Source: "bank", ID: rand.Text(), Time: recorded})
}

func newReader(t *testing.T, broker transport.Transport) *backlog.Reader {
	return readerOf(newInbox(t), broker)
}

func newInbox(t *testing.T) *inboxstore.QueueReader {
	db := dialecttest.SQLite(t).Migrated(t, dialect.SetInbox)
	d, err := dialect.For(db)
	must(t, err)
	_, err = db.Exec(`INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, handled_at) VALUES ('checkout', 'bank', 'handled', 'payments', '', 1)`)
	must(t, err)
	return inboxstore.NewQueueReader(db, d)
}

func readerOf(in *inboxstore.QueueReader, broker transport.Transport, boxes ...*outbox.Outbox) *backlog.Reader {
	return backlog.New(backlog.Config{
		Group: "checkout", Topics: []string{"payments"}, Transport: broker, Inbox: in, Outboxes: boxes, Limit: time.Hour,
		Log: slog.New(slog.DiscardHandler), Ignores: func(string, string) bool { return false },
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
