package outbox_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
)

const shortLease = 3 * time.Second

// slowRelays are relays whose database runs one statement or transaction at a time, as a server
// does with renewals.
type slowRelays struct {
	plain  *sql.DB
	db     *failingDB
	broker *fake
	boxes  []*outbox.Outbox
	log    journal
}

func newSlowRelays(t *testing.T, relays int, opts ...outbox.Option) *slowRelays {
	t.Helper()
	s := &slowRelays{broker: newFake()}
	s.plain, s.db = openFailing(t)
	conn, err := s.db.Connect(t.Context())
	check(t, err)
	t.Cleanup(func() { check(t, conn.Close()) })
	pool := sql.OpenDB(lentConn{conn.(dialecttest.Conn), s.db.driver})
	pool.SetMaxOpenConns(1)
	t.Cleanup(func() { check(t, pool.Close()) })
	opts = append(opts, logged(&s.log), outbox.WithLeaseTTL(shortLease), outbox.WithPoll(time.Second))
	for range relays {
		s.boxes = append(s.boxes, newBox(t, pool, s.broker, opts...))
	}
	return s
}

// lentConn is one connection that the pool takes for a new one at each use. Otherwise a caller may
// wait for the connection's mutex while the next caller sleeps with it, and virtual time stops.
type lentConn struct {
	dialecttest.Conn

	driver driver.Driver
}

func (c lentConn) Connect(context.Context) (driver.Conn, error) { return c, nil }
func (c lentConn) Driver() driver.Driver                        { return c.driver }
func (lentConn) IsValid() bool                                  { return false }
func (lentConn) Close() error                                   { return nil }

// run starts the relays, and lets each statement take d.
func (s *slowRelays) run(t *testing.T, d time.Duration) {
	t.Helper()
	s.statementsTake(d)
	for _, box := range s.boxes {
		start(t, t.Context(), box)
	}
}

func (s *slowRelays) statementsTake(d time.Duration) {
	s.db.when(func(string) bool {
		await.Work(d)
		return false
	})
}

// storedTTL returns the length of the leases in the database.
func (s *slowRelays) storedTTL(t *testing.T) time.Duration {
	t.Helper()
	var micros int64
	check(t, s.plain.QueryRow(`SELECT max(ttl) FROM seambus_outbox_leases`).Scan(&micros))
	return time.Duration(micros) * time.Microsecond
}

func TestRelaysPublishAlthoughRenewalsTakeLongerThanTheLease(t *testing.T) {
	t.Parallel()
	for relays, statement := range map[int]time.Duration{1: 500 * time.Millisecond, 6: 120 * time.Millisecond} {
		t.Run(fmt.Sprint(relays, " relays"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const keys, each = 15, 3
				s := newSlowRelays(t, relays)
				for k := range keys {
					record(t, s.boxes[0], keyed(fmt.Sprint("k", k), each)...)
				}
				s.run(t, statement)
				for waited := time.Duration(0); count(t, s.plain, "state = 3") < keys*each; waited += shortLease {
					if waited > 10*time.Minute {
						t.Fatalf("%d rows were sent and %d marked, want %d", len(s.broker.ids()), count(t, s.plain, "state = 3"), keys*each)
					}
					await.Virtual(shortLease)
				}
				last := make(map[string]int)
				for _, msg := range s.broker.all() { // copies are allowed, because ranges have moved
					if msg.id == fmt.Sprint(msg.key, "-", last[msg.key]+1) {
						last[msg.key]++
					} else if msg.id > fmt.Sprint(msg.key, "-", last[msg.key]) {
						t.Errorf("%s was sent after only %d rows of its key", msg.id, last[msg.key])
					}
				}
				if !s.log.has("WARN", "lease TTL extended", "raise the lease TTL") {
					t.Errorf("the log has no warning with a remedy:\n%s", &s.log)
				}
			})
		})
	}
}

func TestRelayThatIsTooSlowForItsLongestLeaseSaysSoAndRecovers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSlowRelays(t, 1)
		record(t, s.boxes[0], keyed("a", 3)...)
		s.run(t, 4*time.Second)
		await.Virtual(5 * time.Minute)
		if err := s.boxes[0].Failing(); err == nil || !strings.Contains(err.Error(), "raise the lease TTL") {
			t.Errorf("Failing returns %v, want an error with the remedy", err)
		}
		if !s.log.has("WARN", "leases expire before the relay can publish", "raise the lease TTL") {
			t.Errorf("the log has no warning with a remedy:\n%s", &s.log)
		}
		if sent, ttl := s.broker.ids(), s.storedTTL(t); len(sent) > 0 || ttl != 8*shortLease {
			t.Errorf("sent %v with a lease of %v, want nothing and %v", sent, ttl, 8*shortLease)
		}

		s.statementsTake(0)
		await.Virtual(time.Minute)
		wantOrder(t, perKey(s.broker.all())["a"], "a", 3)
		check(t, s.boxes[0].Failing())
		if ttl := s.storedTTL(t); ttl != shortLease {
			t.Errorf("the lease is %v, want the configured %v again", ttl, shortLease)
		}
	})
}

// A renewal shortens the lease in the database, and then fails. The relay must not send rows for the
// rest of the longer lease.
func TestRelaySendsNothingAfterTheEndOfAShortenedLease(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSlowRelays(t, 1, outbox.WithWorkers(1))
		busy := make(chan struct{})
		s.broker.onOne = func(*message.Message) error {
			<-busy
			return nil
		}
		s.run(t, 2*time.Second)
		await.Virtual(2 * time.Minute)
		s.statementsTake(0)
		for _, key := range []string{"busy", "waits"} {
			record(t, s.boxes[0], keyed(key, 1)...)
			await.Virtual(2 * time.Second)
		}
		var failing atomic.Bool
		s.db.when(func(query string) bool {
			if strings.Contains(query, "seambus_outbox_retentions") && s.storedTTL(t) < 8*shortLease {
				failing.Store(true)
			}
			return failing.Load()
		})
		for i := 0; !failing.Load(); i++ {
			if i == 1000 {
				close(busy)
				t.Fatal("the lease was not shortened")
			}
			await.Virtual(100 * time.Millisecond)
		}
		await.Virtual(s.storedTTL(t))
		close(busy)
		await.Virtual(time.Second)
		if got := strings.Join(s.broker.ids(), " "); got != "busy-1" {
			t.Errorf("sent %s, want only the row whose call had begun", got)
		}
	})
}
