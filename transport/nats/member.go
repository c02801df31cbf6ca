package nats

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/partition"
	"github.com/seambus/seambus/transport/delivery"
)

// leaveTimeout limits the last write of a member.
const leaveTimeout = 5 * time.Second

// member is one subscription. In each round it stores its positions, renews its lease, and takes or
// gives up partitions, all in one write.
type member struct {
	t        *Transport
	sub      *delivery.Subscription
	id       string        // only rounds use it
	interval time.Duration // between two rounds
	lanes    *partition.Lanes[*item]
	wake     chan struct{} // asks for a round now

	life     context.Context
	end      context.CancelFunc
	running  sync.WaitGroup
	stops    atomic.Bool // waits for its last handlers
	gone     atomic.Bool // has crashed or left
	skipping atomic.Bool // skipIdle runs

	// Only rounds use these, one at a time.
	entry      *entry
	leases     map[int]*lease
	steady     bool      // the latest round has succeeded
	reconnects uint64    // of the connection, before that round
	skipped    time.Time // the latest start of skipIdle
}

func (t *Transport) join(ctx context.Context, sub *delivery.Subscription) (delivery.Source, error) {
	if err := errors.Join(checkName("topic", sub.Topic), checkName("group", sub.Group)); err != nil {
		return nil, err
	}
	m := t.newMember(sub)
	if err := m.round(ctx, callTimeout); err != nil {
		m.end()
		return nil, t.reach(err)
	}
	sub.OnSlowStop(func() {
		m.stops.Store(true)
		signal(m.wake)
	})
	m.running.Go(m.run)
	return m, nil
}

func (t *Transport) newMember(sub *delivery.Subscription) *member {
	m := &member{
		t: t, sub: sub, id: event.NewID(), interval: min(t.settings.Lease/10, 500*time.Millisecond),
		lanes: partition.NewLanes[*item](partition.LanesConfig{}), wake: make(chan struct{}, 1),
		entry: t.entry(sub.Topic, sub.Group), leases: make(map[int]*lease),
	}
	m.life, m.end = context.WithCancel(context.Background())
	return m
}

func (m *member) run() {
	for {
		select {
		case <-m.life.Done():
			return
		case <-m.wake:
		case <-time.After(m.interval):
		}
		done := m.t.engine.Try(m.sub.Topic, m.sub.Group, "renew the lease")
		done(m.round(m.life, min(m.t.settings.Lease/3, callTimeout))) // leaves time for a second try
	}
}

func (m *member) round(ctx context.Context, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	reconnects := m.t.conn.Stats().Reconnects
	hadRoom := m.entry.full == nil
	err := m.update(ctx)
	for (errors.Is(err, errConflict) || electing(err)) && pause(ctx, rand.N(m.interval/10)) {
		err = m.update(ctx)
	}
	m.steady = err == nil
	m.reconnects = reconnects
	if err == nil && hadRoom && m.entry.full != nil {
		m.t.log.Warn("broker storage full, positions kept in its memory", "topic", m.sub.Topic, "group", m.sub.Group, "error", m.entry.full)
	}
	return m.t.explain(err)
}

// update reads the progress, the group and the stream, in this order. So the stream's state shows
// every removal that a position may have passed.
func (m *member) update(ctx context.Context) error {
	began, length := time.Now(), m.t.settings.Lease
	reports := make(map[int]progress, len(m.leases))
	for p, l := range m.leases {
		reports[p] = l.progress()
	}
	g, err := m.entry.load(ctx, m.t.settings.Create)
	if err != nil {
		return err
	}
	s, err := m.t.ensureStream(ctx, m.sub.Topic)
	if err != nil {
		return err
	}
	if m.stops.Load() {
		m.id = g.markStopping(m.id)
	}
	m.checkEnd(ctx, g, s, reports)
	m.record(g, reports)
	reset, err := g.align(s)
	if err != nil {
		return err
	}
	m.report(s, reset, reports) // before the write, which removes the evidence
	if g.Members[m.id] = s.TimeStamp.Add(length); m.gone.Load() {
		delete(g.Members, m.id)
	}
	g.take(m.id)
	if err := m.entry.store(ctx, g); err != nil {
		return err
	}
	m.watchIdle(s, reports)
	m.follow(g, s, began.Add(m.usableLease()))
	return nil
}

// usableLease is shorter than the lease, so that handlers stop a little before another member may begin.
func (m *member) usableLease() time.Duration { return m.t.settings.Lease * 9 / 10 }

// record puts the positions of valid leases into g, and frees partitions that the member no longer reads.
func (m *member) record(g *group, reports map[int]progress) {
	for p := range g.Partitions {
		at := &g.Partitions[p]
		valid := m.holds(g, p)
		if valid {
			at.position = reports[p].position
		}
		if at.Owner == m.id && (!valid || reports[p].ended) {
			at.Owner = ""
		}
	}
}

func (m *member) holds(g *group, p int) bool {
	l := m.leases[p]
	return l != nil && p < len(g.Partitions) && g.Partitions[p].Owner == m.id && g.Partitions[p].Token == l.token
}

// report tells the engine about removed messages and about partitions that cannot go on.
func (m *member) report(s *stream, reset bool, reports map[int]progress) {
	const remedy = "run seambus verify to find and repair missing events"
	unread := s.State.FirstSeq
	var blocked error
	for p, l := range m.leases {
		unread = min(unread, l.checked)
		l.checked = max(reports[p].read, s.State.FirstSeq)
		if reports[p].blocked {
			blocked = fmt.Errorf("partition %d is full of messages behind failing ones, from sequence number %d: fix their handler, or raise max_waiting", p, reports[p].first())
		}
	}
	m.t.engine.Try(m.sub.Topic, m.sub.Group, "read further")(blocked)
	if reset {
		m.t.engine.Lost(m.sub.Topic, m.sub.Group,
			fmt.Errorf("stream %s was created again or has lost its end, and the group starts at its oldest message: %s", s.Config.Name, remedy))
	} else if unread < s.State.FirstSeq {
		m.t.engine.Lost(m.sub.Topic, m.sub.Group,
			fmt.Errorf("stream %s has removed the messages %d to %d, and the group may not have read them: %s", s.Config.Name, unread, s.State.FirstSeq-1, remedy))
	}
}

// follow ends, renews and starts leases as the stored group says.
func (m *member) follow(g *group, s *stream, until time.Time) {
	for p, l := range m.leases {
		if !m.holds(g, p) {
			l.expiry.Stop()
			l.revoke()
			delete(m.leases, p)
		}
	}
	keep := g.share(m.id)
	for p, at := range g.Partitions {
		if at.Owner != m.id {
			continue
		}
		switch l := m.leases[p]; {
		case l == nil:
			m.leases[p] = m.startLease(s, p, at, until)
		case keep > 0:
			l.renew(until)
		default:
			l.renew(until)
			l.stop()
		}
		keep--
	}
}

func (m *member) Next(ctx context.Context) (delivery.Claim, error) {
	taken, err := m.lanes.Take(ctx)
	if err != nil {
		return nil, err
	}
	return claim{taken}, nil
}

// Flush also leaves the group, because the same write does both.
func (m *member) Flush(ctx context.Context) error { return m.leave(context.WithoutCancel(ctx)) }

func (m *member) Leave() {
	if err := m.leave(context.Background()); err != nil {
		m.t.log.Warn("positions not stored, some events will be delivered again", "topic", m.sub.Topic, "group", m.sub.Group, "error", err)
	}
}

func (m *member) leave(ctx context.Context) error {
	m.end()
	m.running.Wait()
	if m.gone.Swap(true) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, leaveTimeout)
	defer cancel()
	m.skipBeforeLeaving(ctx)
	return m.round(ctx, leaveTimeout)
}

func (m *member) Crash() {
	m.end()
	m.gone.Store(true)
}
