package outagetest

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport"
)

// Stage is what one case runs on.
type Stage struct {
	// Topic is the name of a new topic, and also of its group.
	Topic string
	// DB is a new database for the inbox.
	DB *sql.DB
	// Connect returns the transport of one more member of the group. The case closes it.
	Connect func() (transport.Transport, error)
	// MaxWaiting is how many messages of a partition the transport keeps in memory. One case publishes
	// more events than that, so a small value makes it cheap. The default is 2,000.
	MaxWaiting int
}

type changed struct {
	Key     string
	Version uint64
}

func (changed) EventType() string          { return "order.changed" }
func (e changed) PartitionKey() string     { return e.Key }
func (e changed) AggregateVersion() uint64 { return e.Version }

// scene is a running case.
type scene struct {
	t       *testing.T
	stage   Stage
	size    sizes
	members int
	virtual bool

	topic *event.Topic
	buses []*bus.Bus
	inbox *inbox.Inbox // of any member

	accepted, refused atomic.Int64 // calls of the API
	usedUp            atomic.Int64 // failed attempts that were counted for events which then succeeded
	retried           atomic.Int64 // events which succeeded after such attempts
}

// start starts the members. Their handler calls api, and writes an effect if api accepts the call.
func (s *scene) start(api func(changed) bool, opts ...bus.Option) {
	s.topic = event.NewTopic(s.stage.Topic, changed{})
	s.stage.DB.SetMaxOpenConns(6 * s.members) // all cases share a server
	s.stage.DB.SetMaxIdleConns(6 * s.members)
	_, err := s.stage.DB.ExecContext(s.t.Context(), `CREATE TABLE effects (seq BIGINT, name VARCHAR(20), version BIGINT)`)
	s.must(err)
	for range s.members {
		tr, err := s.stage.Connect()
		s.must(err)
		s.t.Cleanup(func() { s.must(tr.Close()) })
		s.inbox, err = inbox.New(s.stage.DB, inbox.WithMigrate())
		s.must(err)
		b, err := bus.New(tr, append(opts, bus.WithInbox(s.inbox))...)
		s.must(err)
		bus.Handle(b, s.topic, s.stage.Topic, func(ctx context.Context, e changed) error {
			if !api(e) {
				s.refused.Add(1)
				return errRefused
			}
			if failed := middleware.Attempt(ctx) - 1; failed > 0 {
				s.usedUp.Add(int64(failed))
				s.retried.Add(1)
			}
			_, err := inbox.Tx(ctx).ExecContext(ctx, fmt.Sprintf(`INSERT INTO effects VALUES (%d, '%s', %d)`, s.accepted.Add(1), e.Key, e.Version))
			return err
		})
		s.buses = append(s.buses, b)
	}
	for _, b := range s.buses {
		s.run(b)
	}
}

func (s *scene) run(b *bus.Bus) {
	ended := make(chan error, 1)
	go func() { ended <- b.Run(await.RarePolls(s.t.Context())) }()
	select {
	case <-b.Ready():
		s.t.Cleanup(func() { s.must(<-ended) })
	case err := <-ended:
		s.t.Fatalf("the bus has ended: %v", err)
	}
}

// publish publishes the versions from first to last of some keys.
func (s *scene) publish(prefix string, keys int, first, last uint64) {
	var events []event.Event
	for version := first; version <= last; version++ {
		for i := range keys {
			events = append(events, changed{fmt.Sprint(prefix, i), version})
		}
	}
	for some := range slices.Chunk(events, 500) {
		s.must(s.buses[0].Publish(s.t.Context(), s.topic, some...))
	}
}

// await waits for fact, and fails if no event has succeeded or moved into the inbox for as long as
// [await.Until] waits.
func (s *scene) await(what string, fact func() bool) {
	progress := func() int64 { return s.accepted.Load() + s.inbox.Stats().Held }
	for before := int64(0); !await.Until(fact); before = progress() {
		if progress() == before {
			s.t.Fatalf("never happened: %s; %s; Health: %s", what, s.figures(), s.health())
		}
	}
}

// wantEffects waits until n events have taken effect, and returns how long that took. Only bad events
// may be dead letters.
func (s *scene) wantEffects(n int) time.Duration {
	began := time.Now()
	s.await(fmt.Sprint(n, " effects"), func() bool { return s.accepted.Load() >= int64(n) && s.effects() == n })
	took := time.Since(began)
	s.t.Logf("%d effects after %v: %s", n, took.Round(100*time.Millisecond), s.figures())
	s.wantAtMost("dead letters", s.dead("order")+s.dead("good"), 0)
	return took
}

// effects counts the effects. It fails the test unless each key has each version once, in order.
func (s *scene) effects() (n int) {
	last := make(map[string]uint64)
	rows, err := s.stage.DB.QueryContext(s.t.Context(), `SELECT name, version FROM effects ORDER BY seq`)
	s.must(err)
	defer func() { _ = rows.Close() }()
	for ; rows.Next(); n++ {
		var e changed
		s.must(rows.Scan(&e.Key, &e.Version))
		if last[e.Key]++; e.Version != last[e.Key] {
			s.t.Fatalf("version %d of %s has taken effect, want version %d", e.Version, e.Key, last[e.Key])
		}
	}
	s.must(rows.Err())
	return n
}

// dead counts the dead letters of the keys with this prefix.
func (s *scene) dead(prefix string) (n int64) {
	letters, err := s.inbox.Parked(s.t.Context(), inbox.Filter{State: inbox.StateDead, Limit: 1000})
	s.must(err)
	for _, letter := range letters {
		if strings.HasPrefix(letter.Key, prefix) {
			n++
		}
	}
	return n
}

func (s *scene) figures() string {
	return fmt.Sprintf("%d calls accepted, %d refused, %d attempts used up, %d dead letters", s.accepted.Load(), s.refused.Load(), s.usedUp.Load(), s.dead(""))
}

func (s *scene) health() string {
	var problems []bus.Problem
	for _, b := range s.buses {
		problems = append(problems, b.Health(s.t.Context())...)
	}
	return fmt.Sprint(problems)
}

// timed reports whether the case checks figures that a stall of the machine would change.
func (s *scene) timed() bool { return s.virtual || testlevel.Soaking() }

// wantFewAttempts checks that only the first events of an outage have used up attempts. How many each
// of them has used depends on how soon other keys have failed.
func (s *scene) wantFewAttempts(most int) {
	s.wantAtMost("events that used up attempts", s.retried.Load(), most)
	if s.timed() {
		s.wantAtMost("attempts used up", s.usedUp.Load(), most)
	}
}

func (s *scene) wantAtMost(what string, got int64, most int) {
	if got > int64(most) {
		s.t.Errorf("%d %s, want at most %d", got, what, most)
	}
}

func (s *scene) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}
