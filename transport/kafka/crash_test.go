package kafka_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/crash"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/kafka"
)

var errDied = errors.New("died")

// mortal is a service with an outbox and an inbox. It crashes when a point is reached for the nth
// time, and is then started again.
type mortal struct {
	cluster *cluster
	topic   *event.Topic
	db      *sql.DB
	point   crash.Point
	nth     int

	mu     sync.Mutex
	passes int
	kill   context.CancelFunc // ends the current run
	dead   bool               // whether the current run has crashed, with all its members
	deaths int
	box    *outbox.Outbox
}

// hook returns the crash hook of the current run.
func (m *mortal) hook() crash.HookFunc {
	return func(_ context.Context, p crash.Point) error {
		m.mu.Lock()
		defer m.mu.Unlock()
		if m.dead {
			return errDied
		}
		if p != m.point {
			return nil
		}
		if m.passes++; m.passes == m.nth {
			m.deaths++
			m.dead = true
			m.kill()
			return errDied
		}
		return nil
	}
}

func (m *mortal) hasDied() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.deaths > 0
}

// live runs the service until ctx ends or it crashes.
func (m *mortal) live(t *testing.T, ctx context.Context) {
	t.Helper()
	life, kill := context.WithCancel(ctx)
	defer kill()
	tr, err := kafka.New(ctx, m.cluster.brokers, quick()...)
	if err != nil {
		if ctx.Err() == nil {
			t.Error(err)
		}
		return
	}
	defer tr.Close()
	box, err := outbox.New(m.db, tr, outbox.WithBatch(1))
	if err != nil {
		t.Error(err)
		return
	}
	in, err := inbox.New(m.db)
	if err != nil {
		t.Error(err)
		return
	}
	b, err := bus.New(tr, bus.WithOutbox(box), bus.WithInbox(in))
	if err != nil {
		t.Error(err)
		return
	}
	bus.Handle(b, m.topic, m.topic.Name(), func(ctx context.Context, e numberedEvent) error {
		_, err := inbox.Tx(ctx).ExecContext(ctx, fmt.Sprintf(`INSERT INTO effects (k, n) VALUES (%d, %d)`, e.K, e.N))
		return err
	})
	m.mu.Lock()
	m.kill, m.dead, m.box = kill, false, box
	m.mu.Unlock()
	err = b.Run(crash.With(life, m.hook()))
	m.mu.Lock()
	died := m.dead
	m.mu.Unlock()
	if err != nil && !died {
		t.Error(err)
	}
}

// endLeases ends the leases and the session of the previous run, as time would.
func (m *mortal) endLeases(t *testing.T) {
	t.Helper()
	m.cluster.endSessions(t, m.topic.Name())
	if _, err := m.db.Exec(`UPDATE seambus_outbox_leases SET expires_at = 0; DELETE FROM seambus_outbox_relays`); err != nil {
		t.Error(err)
	}
}

// record records e, and repeats the call if the process crashes meanwhile.
func (m *mortal) record(t *testing.T, e numberedEvent) {
	t.Helper()
	await.That(t, "it is recorded", func() bool {
		m.mu.Lock()
		box, kill := m.box, m.kill
		m.mu.Unlock()
		if box == nil || kill == nil {
			return false
		}
		ctx := crash.With(t.Context(), m.hook())
		return box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, m.topic, e) }) == nil
	})
}

// The process crashes once at each named point of the path, either the first time or later, and
// another one continues. No event may be lost, each key must keep its order, and each effect must
// happen once.
func TestCrashAtEveryPointLosesNothing(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	for _, point := range crash.Points() {
		for _, nth := range testlevel.Size([]int{4}, []int{1, 4}, []int{1, 4}) {
			t.Run(fmt.Sprintf("%s/%d", point, nth), func(t *testing.T) {
				t.Parallel()
				dieAt(t, c, point, nth)
			})
		}
	}
}

func dieAt(t *testing.T, c *cluster, point crash.Point, nth int) {
	t.Helper()
	db := dialecttest.SQLite(t).Migrated(t, dialect.SetOutbox, dialect.SetInbox)
	db.SetMaxOpenConns(1)
	if _, err := db.Exec(`CREATE TABLE effects (seq INTEGER PRIMARY KEY, k INTEGER, n INTEGER)`); err != nil {
		t.Fatal(err)
	}
	m := &mortal{cluster: c, topic: event.NewTopic(c.mustTopic(t, 2), numberedEvent{}), db: db, point: point, nth: nth}
	ctx, end := context.WithCancel(t.Context())
	over := make(chan struct{})
	go func() {
		defer close(over)
		for ctx.Err() == nil {
			m.live(t, ctx)
			m.endLeases(t)
		}
	}()
	defer func() {
		end()
		<-over
	}()
	const keys = 3
	each := 0
	for each < 4 || !m.hasDied() { // some points are reached once for many events, so more events are needed
		for k := range keys {
			m.record(t, numberedEvent{k, each})
		}
		each++
		if each >= 4 {
			await.That(t, "every effect came", func() bool {
				var effects int
				if err := db.QueryRow(`SELECT count(*) FROM effects`).Scan(&effects); err != nil {
					t.Fatal(err)
				}
				return effects >= keys*each
			})
		}
	}
	effectsOnce(t, db, keys, each)
}

// EventID returns the same id if the event is recorded again.
func (e numberedEvent) EventID() string { return strconv.Itoa(e.K) + "/" + strconv.Itoa(e.N) }

// A crashed member commits nothing. The group notices the crash only after the session timeout.
func TestDeadMemberCommitsNothingAndDoesNotLeave(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	topic := c.mustTopic(t, 1)
	tr := c.open(t, kafka.WithCommitInterval(time.Hour), kafka.WithSessionTimeout(2*patience))
	publish(t, tr, topic, numbered("k", 3)...)
	died := make(chan struct{})
	ctx := crash.With(t.Context(), func(_ context.Context, p crash.Point) error {
		if p == crash.Acked {
			close(died)
			return errDied
		}
		return nil
	})
	sub, msgs := joinWith(ctx, t, tr, topic, topic, 2)
	expect(t, msgs, "k0").Ack()
	<-died
	if err := sub.Close(); err != nil {
		t.Error(err)
	}
	if at := c.committed(t, topic, topic, 0); at > 0 {
		t.Errorf("the dead member has committed %d", at)
	}
	described, err := c.admin.DescribeGroups(t.Context(), topic)
	if err != nil || len(described[topic].Members) != 1 {
		t.Errorf("%d members, want the dead one to be missed later (%v)", len(described[topic].Members), err)
	}
	c.endSessions(t, topic)
	_, again := join(t, tr, topic, topic, 2) // on the same transport it is a new member
	for i := range 3 {
		expect(t, again, fmt.Sprintf("k%d", i)).Ack()
	}
}

// On a busy machine the short session may end. Without heartbeats it ends in every delivery.
func TestSessionLastsWhileAHandlerRunsAndEndsAfterACrash(t *testing.T) {
	t.Parallel()
	const session = 3 * time.Second
	c, gate := newCluster(t), new(kafka.Gate)
	topic := c.mustTopic(t, 1)
	tr := c.open(t, kafka.WithGate(gate), kafka.WithSessionTimeout(session), kafka.WithHeartbeat(0))
	publish(t, tr, topic, keyed("k", "k0"))
	_, msgs := join(t, tr, topic, topic, 1)
	await.That(t, "a delivery that lasts longer than the session timeout", func() bool {
		msg := expect(t, msgs, "k0")
		defer msg.Nack()
		await.Work(session + session/2)
		return msg.Context().Err() == nil
	})
	gate.Shut()
	_, again := join(t, c.open(t), topic, topic, 1)
	expect(t, again, "k0")
	gate.Open()
}
