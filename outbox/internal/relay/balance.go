package relay

import (
	"context"
	"math"
	"time"

	store "github.com/seambus/seambus/internal/store/outboxstore"
)

// balancer notices that a few keys or a slow topic have taken the room, and makes room for the others.
// The rules are in backlog.go.
type balancer struct {
	cfg     *Config
	tasks   *tasks
	durable bool // the transport stores the messages that it accepts

	leases   *leases
	inFlight *inFlight
	reader   *reader
	breaker  *breaker

	search search
	speed  speed
}

// search is the question for the rows of other keys. It may pass the whole backlog, so it runs in
// the background, and takes at most a tenth of the time.
type search struct {
	wanted  bool // rows may have appeared since the latest one
	running bool
	at      time.Time // the next one is not before
}

func (s *search) dueAt() time.Time {
	if !s.wanted || s.running {
		return time.Time{}
	}
	return s.at
}

// speed says whether the transport has been slow lately, while pending rows were waiting.
type speed struct {
	slow     bool
	since    time.Time
	accepted int64 // rows by then
}

func (s *speed) measure(now time.Time, accepted int64) {
	if took := now.Sub(s.since); took >= searchEvery {
		slow := !s.since.IsZero() && took > time.Duration(accepted-s.accepted)*slowPublish
		*s = speed{slow: slow, since: now, accepted: accepted}
	}
}

// rebalance applies the first two rules if pending rows wait for room.
func (b *balancer) rebalance(ctx context.Context, now time.Time) {
	backlogs, s := &b.inFlight.backlogs, &b.search
	if !b.reader.unread {
		b.speed = speed{}
	} else if len(b.inFlight.holds) > 0 {
		backlogs.skipKeys(now)
	}
	// Many waiting rows count as full, because reading the rest would take time.
	fillsUp := !b.reader.hasCapacity() || b.inFlight.lanes.rows-backlogs.rows > max(b.cfg.InFlight/4, 2*b.cfg.Batch)
	if !b.reader.unread || !fillsUp || b.breaker.isOpen() {
		s.wanted = false
	}
	if !s.wanted || s.running || now.Before(s.at) || len(b.inFlight.holds) > 0 {
		return
	}
	b.speed.measure(now, b.inFlight.accepted)
	c := b.crowd()
	if c.busy == nil && c.Topic == "" {
		s.wanted, s.at = !b.speed.slow, now.Add(searchEvery) // more counts as a crowd once the transport is slow
		return
	}
	s.wanted, s.running = false, true
	mask := b.leases.mask()
	b.tasks.start(func() func() {
		began := time.Now()
		other, err := b.reader.rows.LastPendingExcept(ctx, mask, c.Except)
		took := time.Since(began)
		return func() {
			s.running, s.at = false, time.Now().Add(searchEvery+scanCostFactor*took)
			if err != nil { // others may wait, and a huge backlog may cause a timeout
				other = math.MaxInt64
			}
			switch {
			case other == 0 || b.inFlight.rows[other] != nil:
			case c.busy == nil:
				backlogs.skipTopic(c.Topic, err == nil)
			case b.blockBusy(b.crowd().busy):
				backlogs.awaited = other
				s.wanted, s.at = true, time.Now() // the next key may be busy too
			}
		}
	})
}

// crowd says who has most of the room: a few keys, or else a slow topic. It is empty if the room is shared.
type crowd struct {
	store.Except

	busy []laneKey
}

// crowd counts the rows that wait for the transport or its groups. It leaves out those of blocked keys.
func (b *balancer) crowd() (c crowd) {
	byKey, total := make(map[laneKey]int), 0
	for _, it := range b.inFlight.rows {
		if it.backlog {
			continue
		}
		total++
		// If many rows only wait for their marks, the database is the limit, and more writes would not help.
		onlyUnmarked := it.sent && (b.durable || it.acked) && len(b.inFlight.rows) > markBatch
		if !onlyUnmarked && b.leases.current(it) {
			byKey[keyOf(it.row)]++
		}
	}
	least := max(total/busyShare, min(total/8, publishBatch), min(b.cfg.InFlight, 2))
	slow := b.speed.slow
	if !slow || len(b.inFlight.backlogs.byKey) >= maxShares { // only the largest keys are worth the writes
		least = max(least, total/8)
	}
	byTopic, ofBusy := make(map[string]int), 0
	for k, n := range byKey {
		byTopic[k.topic] += n
		if n >= least {
			c.busy, ofBusy = append(c.busy, k), ofBusy+n
		}
		if 4*n >= least && n*maxKeysPerQuery >= total { // a frequent key is not another key, so equal keys never block each other
			c.Keys = append(c.Keys, store.Key{Topic: k.topic, Key: k.key})
		}
	}
	if 2*ofBusy > total {
		return c
	}
	for topic, n := range byTopic {
		if slow && 2*n > total {
			return crowd{Except: store.Except{Topic: topic}}
		}
	}
	return crowd{}
}

// blockBusy blocks the busy keys. Then it shortens the lanes of all keys with a backlog, so that
// together they have half of the room. It returns false if no key is busy.
func (b *balancer) blockBusy(busy []laneKey) bool {
	if busy == nil {
		return false
	}
	backlogs, now := &b.inFlight.backlogs, time.Now()
	for _, k := range busy {
		b.inFlight.blocked.behindBacklog(k, now)
	}
	for _, it := range b.inFlight.rows {
		if key := b.inFlight.blocked.byKey[keyOf(it.row)]; key != nil && key.backlog {
			backlogs.add(it)
		}
	}
	for k := range backlogs.byKey {
		later := b.inFlight.lanes.shorten(k, backlogs.share(k, b.cfg.InFlight/2), backlogs.share(k, maxBytes/2))
		if len(later) > 0 {
			b.inFlight.blocked.behindBacklog(k, now)
		}
		for _, it := range later {
			b.inFlight.hold(it)
		}
	}
	return true
}
