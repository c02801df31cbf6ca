package backlog_test

import (
	"context"
	"errors"
	"log/slog"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/saga/internal/backlog"
	"github.com/seambus/seambus/transport"
)

// silent tells nothing about its groups.
type silent struct{ transport.Transport }

func (silent) Capabilities() transport.Capabilities { return transport.Capabilities{} }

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
		"no right":                     {broker: counting{err: errors.New("denied")}},
		"outage":                       {broker: counting{err: transport.ErrUnavailable}, waits: true},
		"lag before any delivery":      {broker: one, waits: true},
		"lag after an earlier event":   {broker: one, delivered: before, waits: true},
		"lag after a later event":      {broker: one, delivered: after},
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
					r.Delivered("payments", time.Now().Add(-c.delivered))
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

// late counts a message only 15 seconds after it was published.
type late struct{ counting }

func (late) Capabilities() transport.Capabilities {
	return transport.Capabilities{LagDelay: 15 * time.Second}
}

func TestDelayedCountOfZeroFreesADeadlineOnlyAfterItsDelay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newReader(t, late{})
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
			r.Delivered("payments", began.Add(-time.Minute))
			await.Virtual(9 * time.Second)
			if !waits() {
				t.Fatal("the deadline runs while another relay catches up")
			}
		}
		r.Delivered("payments", time.Now())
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

func newReader(t *testing.T, broker transport.Transport) *backlog.Reader {
	db := dialecttest.SQLite(t).Migrated(t, dialect.SetInbox)
	d, err := dialect.For(db)
	must(t, err)
	_, err = db.Exec(`INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, handled_at) VALUES ('checkout', 'bank', 'handled', 'payments', '', 1)`)
	must(t, err)
	return backlog.New(backlog.Config{
		Group: "checkout", Topics: []string{"payments"}, Transport: broker, Inbox: inboxstore.NewQueueReader(db, d),
		Log: slog.New(slog.DiscardHandler), Ignores: func(string, string) bool { return false },
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
