package bus_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
)

// keeper is a durable broker with a message retention.
type keeper struct {
	transport.Transport
	keeps time.Duration
	err   error
	lag   *atomic.Int64
}

func (k keeper) Retention(context.Context, string) (time.Duration, error) { return k.keeps, k.err }

func (k keeper) Lag(context.Context, string, string) (int64, error) { return k.lag.Load(), nil }

func (k keeper) Capabilities() transport.Capabilities {
	return transport.Capabilities{Name: "keeper", Durable: true}
}

// keeping has two groups, each with an id of each topic's only event.
type keeping struct {
	*testing.T
	broker keeper
	in     *inbox.Inbox
	log    await.Buffer
	ids    func() int
}

const day = 24 * time.Hour

func newKeeping(t *testing.T, broker keeper, opts ...inbox.Option) *keeping {
	t.Helper()
	db := openDB(t)
	broker.Transport, broker.lag = newMemory(t), new(atomic.Int64)
	k := &keeping{T: t, broker: broker}
	var err error
	k.in, err = inbox.New(db, opts...)
	k.must(err)
	k.run()()
	_, err = db.ExecContext(t.Context(), `INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, handled_at)
SELECT grp, '', 'id', topic, '', ?1 FROM seambus_retentions`, time.Now().UnixMicro())
	k.must(err)
	k.ids = func() (n int) {
		k.must(db.QueryRowContext(t.Context(), `SELECT count(*) FROM seambus_inbox`).Scan(&n))
		return n
	}
	return k
}

func (k *keeping) must(err error) {
	k.Helper()
	if err != nil {
		k.Fatal(err)
	}
}

// run starts the service, and returns after its first sweeps.
func (k *keeping) run() (stop func()) {
	b := newBus(k.T, k.broker, bus.WithInbox(k.in), bus.WithLogger(slog.New(slog.NewTextHandler(&k.log, nil))))
	for _, group := range []string{"billing", "mail"} {
		bus.Handle(b, orders(), group, func(context.Context, placed) error { return nil }, bus.Ignore[delivered]())
	}
	run := start(k.T, b)
	await.Virtual(time.Second)
	return func() { k.must(run.stop()) }
}

// wantIDs sweeps, and counts the ids.
func (k *keeping) wantIDs(when string, want int) {
	k.Helper()
	_, err := k.in.Sweep(k.Context())
	if k.must(err); k.ids() != want {
		k.Errorf("%s: the inbox has %d ids, want %d", when, k.ids(), want)
	}
}

func TestIDsStayWhileTheBrokerHasTheirEvents(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	for name, tc := range map[string]struct {
		broker keeper
		option inbox.Option
		stays  time.Duration // zero: forever
	}{
		"shorter":      {keeper{keeps: 7 * day}, nil, 28 * day},
		"longer":       {keeper{keeps: 30 * day}, nil, 37 * day},
		"short inbox":  {keeper{keeps: 2 * day}, inbox.WithRetention(day), 4 * day},
		"no limit":     {keeper{keeps: -1}, nil, 0},
		"no answer":    {keeper{err: errors.New("denied")}, nil, 0},
		"no retention": {keeper{err: errors.ErrUnsupported}, nil, 28 * day},
		"strict":       {keeper{keeps: -1}, inbox.WithStrictRetention(), 28 * day},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				k := newKeeping(t, tc.broker, tc.option)
				if tc.stays == 0 {
					for range 2 { // a gap is forgotten in the second round
						await.Virtual(1000 * day)
						stop := k.run()
						k.wantIDs("after years", 2)
						stop()
					}
					return
				}
				for range tc.stays / day { // the service runs each day, so it is never far behind
					await.Virtual(day - time.Minute)
					k.run()()
				}
				k.wantIDs("before the end", 2)
				await.Virtual(time.Hour)
				defer k.run()()
				k.wantIDs("after the end", 0)
				if strings.Contains(k.log.String(), "retention") {
					t.Errorf("a warning without a reason:\n%s", &k.log)
				}
			})
		})
	}
}

// A broker without a time limit for unread events may have a duplicate for a group that is stopped.
func TestIDsStayUntilAStoppedGroupHasCaughtUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := newKeeping(t, keeper{err: errors.ErrUnsupported})
		k.broker.lag.Store(1)
		for range 2 {
			await.Virtual(100 * day)
			stop := k.run()
			k.wantIDs("while events wait", 2)
			stop()
		}
		k.broker.lag.Store(0)
		defer k.run()()
		k.wantIDs("when no event waits", 0)
	})
}
