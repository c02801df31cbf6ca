package nats

import (
	"context"
	"errors"
	"fmt"
	"slices"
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
// gives up partitions, all with one note.
type member struct {
	t        *natsTransport
	sub      *delivery.Subscription
	id       string
	interval time.Duration // between the beginnings of two rounds
	lanes    *partition.Lanes[*item]
	wake     chan struct{} // asks for a round now

	life     context.Context
	end      context.CancelFunc
	running  sync.WaitGroup
	stops    atomic.Bool // waits for its last handlers
	gone     atomic.Bool // has crashed or left
	skipping atomic.Bool // skipIdle runs
	standby  standby

	// Only rounds use these, one at a time.
	turn
	entry    *entry
	leases   map[int]*lease
	failures uint64    // of rounds; a new member counts as interrupted
	skipped  time.Time // the latest start of skipIdle
}

func (t *natsTransport) join(ctx context.Context, sub *delivery.Subscription) (delivery.Source, error) {
	if err := errors.Join(checkName("topic", sub.Topic), checkName("group", sub.Group)); err != nil {
		return nil, err
	}
	m := t.newMember(sub)
	m.id += sub.Label()
	// A conflict shows that other members serve the group. Later rounds go on trying.
	if err := m.round(ctx, callTimeout); err != nil && (!errors.Is(err, errConflict) || ctx.Err() != nil) {
		m.end()
		return nil, t.reach(err)
	}
	sub.OnSlowStop(func() {
		m.stops.Store(true)
		signal(m.wake)
	})
	sub.OnStandby(m.standBy)
	m.running.Go(m.run)
	return m, nil
}

func (t *natsTransport) newMember(sub *delivery.Subscription) *member {
	m := &member{
		t: t, sub: sub, id: event.NewID(), interval: min(t.settings.Lease/10, 500*time.Millisecond),
		lanes: partition.NewLanes[*item](partition.LanesConfig{}), wake: make(chan struct{}, 1),
		turn: turn{writes: true}, entry: t.entry(sub.Topic, sub.Group), leases: make(map[int]*lease), failures: 1,
	}
	m.life, m.end = context.WithCancel(context.Background())
	return m
}

func (m *member) run() {
	next := time.NewTimer(m.interval)
	defer next.Stop()
	for {
		select {
		case <-m.life.Done():
			return
		case <-m.wake:
			m.urgent = true
		case <-next.C:
		}
		next.Reset(m.interval) // before the round, so that a distant member leaves no gap that looks like a restart
		done := m.t.engine.Try(m.sub.Topic, m.sub.Group, "renew the lease")
		done(m.round(m.life, min(m.t.settings.Lease/3, callTimeout))) // leaves time for a second try
	}
}

// round calls update until it succeeds. The error matches errConflict if conflicts have used up the time.
func (m *member) round(ctx context.Context, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	hadRoom := m.entry.full == nil
	var conflict error // the latest one
	err := m.update(ctx)
	for (errors.Is(err, errConflict) || electing(err)) && pause(ctx, m.backoff(err)) {
		if errors.Is(err, errConflict) {
			conflict = err
		}
		err = m.update(ctx)
	}
	if err != nil {
		m.failures++
	} else if hadRoom && m.entry.full != nil {
		m.t.log.Warn("broker storage is full, storing positions in the broker's memory", "topic", m.sub.Topic, "group", m.sub.Group, "error", m.entry.full)
	}
	if conflict != nil && errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%w, and the retry timed out: %w", conflict, err)
	}
	return m.t.explain(err)
}

// update looks for the answer to a posted note. Then it writes the group, posts the next note, or
// goes on waiting.
func (m *member) update(ctx context.Context) error {
	if m.posted != nil && time.Since(m.posted.postedAt) > m.patience() {
		m.writes = true
	}
	writes := m.writes || m.urgent
	g, authors, err := m.load(ctx, writes)
	if err != nil {
		return err
	}
	answered := m.isAnswer(g)
	if answered {
		m.writes = false
		m.entry.stored = m.posted.began
		m.follow(g, m.posted)
	}
	switch {
	case writes && !answered:
		return m.write(ctx, g, authors)
	case writes || m.posted != nil:
		return nil
	}
	r, err := m.newRequest(ctx, nil)
	if err != nil {
		return err
	}
	m.report(r, false)
	m.watchIdle(r.stream, r.reports)
	if err := m.post(ctx, r); err != nil {
		m.urgent = true
		return mustWriteError("the member cannot post its note: " + err.Error())
	}
	if r.Leaves {
		m.urgent = true
		return mustWriteError("the member has posted its last note")
	}
	return nil
}

// load returns the group, and for a writer the members that have posted a note.
func (m *member) load(ctx context.Context, writes bool) (g *group, authors []string, err error) {
	var listing sync.WaitGroup
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if box := m.entry.mailbox(); writes {
		listing.Go(func() {
			done := m.t.engine.Try(m.sub.Topic, m.sub.Group, "list the notes of the members")
			var failed error // without their notes, the other members write for themselves
			authors, failed = box.authors(ctx)
			done(m.t.explain(failed))
		})
	}
	if g, err = m.entry.load(ctx, m.t.settings.Create); err != nil {
		cancel()
	}
	listing.Wait()
	return g, authors, err
}

// isAnswer reports whether the posted note was applied to g. A node of a cluster may have returned an
// old entry, and the stream may have been replaced since the note was made.
func (m *member) isAnswer(g *group) bool {
	r := m.posted
	if r == nil || len(g.Partitions) != len(r.stream.subjects) {
		return false
	}
	if r.Leaves { // an entry from before the member's start lacks it too
		return g.leaseEnd(r.Member).IsZero() && g.revision >= m.followed.revision
	}
	return g.Members[r.Member].Equal(r.Until)
}

// write applies the notes of all members to g and stores it. After a conflict it posts its own note.
// The notes are read after g, so none is older than g: that could bring back a member that has left.
func (m *member) write(ctx context.Context, g *group, authors []string) error {
	if m.yields(authors) {
		return errYields
	}
	box := m.entry.mailbox()
	done := m.t.engine.Try(m.sub.Topic, m.sub.Group, "read the notes of the members")
	notes, err := box.read(ctx, authors)
	done(m.t.explain(err))
	r, err := m.newRequest(ctx, g)
	if err != nil {
		return err
	}
	var expired []string
	for _, n := range notes {
		if n.expired(r.stream) {
			expired = append(expired, n.Member)
		}
	}
	others := slices.DeleteFunc(notes, func(n *note) bool { return box.keyOf(n.Member) == box.keyOf(m.id) })
	reset, err := g.apply(append(others, &r.note), r.stream)
	if err != nil {
		return err
	}
	m.report(r, reset) // before the write, which removes the evidence
	if err := m.entry.store(ctx, g); err != nil {
		// A posted note is not replaced at once, because its answer may be under way.
		waits := m.posted != nil && time.Since(m.posted.began) < m.t.settings.Lease/3
		if errors.Is(err, errConflict) && !waits {
			_ = m.post(ctx, r) // without a note, the next update writes again
		}
		return err
	}
	m.watchIdle(r.stream, r.reports)
	m.follow(g, r)
	box.discard(ctx, expired...)
	return nil
}

// newRequest reads the progress and then the stream. So the stream's state shows every removal that a
// position may have passed. g is the group that the member is about to write, or nil.
func (m *member) newRequest(ctx context.Context, g *group) (r *request, err error) {
	r = &request{began: time.Now(), interruptions: m.interruptions(), reports: make(map[int]progress)}
	r.note = note{Member: m.id, Held: make(map[int]held), Leaves: m.gone.Load()}
	stops, onStandby := m.stops.Load(), m.standby.on.Load()
	if stops || onStandby {
		r.Member += stopping
	}
	r.keepsAll = onStandby && !stops && !m.standby.handedOver.Load()
	for p, l := range m.leases {
		now := l.progress()
		r.reports[p] = now
		r.Held[p] = held{now.position, l.token, now.ended}
	}
	if r.stream, err = m.t.ensureStream(ctx, m.sub.Topic); err != nil {
		return nil, err
	}
	r.Until = r.stream.TimeStamp.Add(m.t.settings.Lease)
	if !r.Until.After(m.until) { // the clock of a new leader may be behind
		r.Until = m.until.Add(time.Nanosecond)
	}
	m.until = r.Until
	m.checkEnd(ctx, g, r)
	return r, nil
}

// post replaces the member's posted note. After an error the member must write the group itself.
func (m *member) post(ctx context.Context, r *request) error {
	box := m.entry.mailbox()
	if box.kv == nil {
		return errors.New("the storage has just become full")
	}
	m.posted = nil // also after an error the new note may be applied
	m.hasPosted = true
	done := m.t.engine.Try(m.sub.Topic, m.sub.Group, "post a note")
	err := m.t.explain(box.post(ctx, &r.note))
	if done(err); err != nil {
		return err
	}
	r.postedAt = time.Now()
	m.posted = r
	return nil
}

// usableLease is shorter than the lease, so that handlers stop a little before another member may begin.
func (m *member) usableLease() time.Duration { return m.t.settings.Lease * 9 / 10 }

// report tells the engine about removed messages and about partitions that cannot go on.
func (m *member) report(r *request, reset bool) {
	const remedy = "run seambus verify to find and repair missing events"
	s, reports := r.stream, r.reports
	unread := s.State.FirstSeq
	var blocked error
	for p, l := range m.leases {
		unread = min(unread, l.checked)
		l.checked = max(reports[p].read, s.State.FirstSeq)
		if reports[p].blocked {
			blocked = fmt.Errorf("partition %d is full of messages blocked by failing ones, from sequence number %d: fix their handler, or raise read_ahead or max_waiting", p, reports[p].first())
		}
	}
	m.t.engine.Try(m.sub.Topic, m.sub.Group, "read further")(blocked)
	if reset {
		m.t.engine.Lost(m.sub.Topic, m.sub.Group,
			fmt.Errorf("stream %s was recreated or has lost its latest messages, so the group starts at its oldest message: %s", s.Config.Name, remedy))
	} else if unread < s.State.FirstSeq {
		m.t.engine.Lost(m.sub.Topic, m.sub.Group,
			fmt.Errorf("stream %s has removed the messages %d to %d, and the group may not have read them: %s", s.Config.Name, unread, s.State.FirstSeq-1, remedy))
	}
}

// follow ends, renews and starts leases as g says. g is the answer to r.
func (m *member) follow(g *group, r *request) {
	m.posted = nil
	m.urgent = false
	m.followed.revision = g.revision
	m.followed.interruptions = r.interruptions
	until := r.began.Add(m.usableLease())
	for p, l := range m.leases {
		if !g.owns(r.Member, p, l.token) {
			l.expiry.Stop()
			l.revoke()
			delete(m.leases, p)
		}
	}
	m.standby.othersWork.Store(r.Member != m.id && len(g.staying()) > 0)
	keep := g.share(r.Member)
	if r.keepsAll {
		keep = len(g.Partitions)
	}
	for p, at := range g.Partitions {
		if at.Owner != r.Member {
			continue
		}
		switch l := m.leases[p]; {
		case l == nil:
			m.leases[p] = m.startLease(r.stream, p, at, until)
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
	// A note in the mailbox would bring the member back, so the last note replaces it before any write.
	m.posted = nil
	m.writes = !m.hasPosted
	m.urgent = false
	switch err := m.round(ctx, leaveTimeout); {
	case err != nil && m.posted != nil: // the broker has the positions, and the next writer applies them
		m.t.log.Warn("leaving the group was not confirmed, partitions may wait for their lease to expire", "topic", m.sub.Topic, "group", m.sub.Group, "error", err)
	case err != nil:
		return fmt.Errorf("cannot leave the group within %v: %w", leaveTimeout, err)
	case m.hasPosted:
		m.entry.mailbox().discard(context.WithoutCancel(ctx), m.id)
	}
	return nil
}

func (m *member) Crash() {
	m.end()
	m.gone.Store(true)
}
