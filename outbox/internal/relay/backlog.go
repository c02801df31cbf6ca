package relay

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	store "github.com/seambus/seambus/internal/store/outboxstore"
)

// The relay reads rows in the order of their numbers, and a broker takes the rows of one key one
// after the other. So a key with a backlog would fill the memory, and all later rows would wait.
// Three rules prevent this:
//
//  1. If the relay runs out of room, and a few keys have most of it, it asks whether another key has a
//     pending row. If so, it blocks the busy keys. Their later rows are held, and return page by page
//     like those behind a refused row. A busy key that is alone costs no write. While the relay
//     holds the rows of a backlog, it reads those of the other keys ahead.
//  2. If a slow topic with many keys has the room, the relay reads the rows of the other topics ahead.
//     It holds nothing, because each held key would cost a query.
//  3. The rows of a blocked key, and those of the slow topic, never get all the room or all workers.
//
// The rows without a key of one topic count as one key.
const (
	mostShares  = 64                     // more keys with a backlog take turns, because tiny pages would be slow
	busyShare   = 32                     // a busy key has at least one in so many of the rows in flight
	mostNamed   = 128                    // keys in one statement
	slowPublish = 200 * time.Microsecond // for each row; a faster transport is about as fast as holding rows
	searchEvery = 100 * time.Millisecond
)

// backlogs is what the relay knows of the keys and the topic that have taken its room.
type backlogs struct {
	byKey map[laneKey]int // number of rows in flight with [item.backlog]
	rows  int             // their sum
	calls int             // running Publish calls with such rows, or with rows of topic

	// awaited is the number of another key's row. Busy keys stay blocked until the relay has read it.
	awaited int64

	topic     string // the slow topic; empty if there is none
	readAhead bool   // the next read leaves out that topic
	aheadTo   int64  // like [runner.readTo], for the other topics

	passed []store.Key // the keys that the next read ahead leaves out too
	passAt time.Time   // no such read is before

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

// makeRoom applies the first two rules if pending rows wait for room.
func (r *runner) makeRoom(ctx context.Context, now time.Time) {
	b, s := &r.backlogs, &r.backlogs.search
	if !r.unread {
		b.speed = speed{}
	} else if len(r.outcomes.holds) > 0 {
		b.passKeys(now)
	}
	fillsUp := !r.hasRoom() || r.lanes.rows-b.rows > max(r.cfg.InFlight/4, 2*r.cfg.Batch) // reading the rest would take time
	if !r.unread || !fillsUp || r.broker.delay > 0 {
		s.wanted = false
	}
	if !s.wanted || s.running || now.Before(s.at) || len(r.outcomes.holds) > 0 {
		return
	}
	b.speed.measure(now, r.count.accepted.Load())
	c := r.crowd()
	if c.busy == nil && c.Topic == "" {
		s.wanted, s.at = !b.speed.slow, now.Add(searchEvery) // more counts as a crowd once the transport is slow
		return
	}
	s.wanted, s.running = false, true
	mask := r.lease.mask()
	r.inBackground(func() func() {
		began := time.Now()
		other, err := r.store.LastPendingExcept(ctx, mask, c.Except)
		took := time.Since(began)
		return func() {
			s.running, s.at = false, time.Now().Add(searchEvery+lookCostShare*took)
			if err != nil { // others may wait, and a huge backlog may cause a timeout
				other = math.MaxInt64
			}
			switch {
			case other == 0 || r.inFlight[other] != nil:
			case c.busy == nil:
				b.passTopic(c.Topic, err == nil)
			case r.blockBusy(r.crowd().busy):
				b.awaited = other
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
func (r *runner) crowd() (c crowd) {
	byKey, total := make(map[laneKey]int), 0
	for _, it := range r.inFlight {
		if it.backlog {
			continue
		}
		total++
		// If many rows only wait for their marks, the database is the limit, and more writes would not help.
		onlyUnmarked := it.sent && (r.caps.Durable || it.acked) && len(r.inFlight) > markLeast
		if !onlyUnmarked && r.current(it) {
			byKey[keyOf(it.row)]++
		}
	}
	least := max(total/busyShare, min(total/8, publishBatch), min(r.cfg.InFlight, 2))
	slow := r.backlogs.speed.slow
	if !slow || len(r.backlogs.byKey) >= mostShares { // only the largest keys are worth the writes
		least = max(least, total/8)
	}
	byTopic, ofBusy := make(map[string]int), 0
	for k, n := range byKey {
		byTopic[k.topic] += n
		if n >= least {
			c.busy, ofBusy = append(c.busy, k), ofBusy+n
		}
		if 4*n >= least && n*mostNamed >= total { // a frequent key is not another key, so equal keys never block each other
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
func (r *runner) blockBusy(busy []laneKey) bool {
	if busy == nil {
		return false
	}
	b, now := &r.backlogs, time.Now()
	for _, k := range busy {
		r.blocked.behindBacklog(k, now)
	}
	for _, it := range r.inFlight {
		if key := r.blocked.byKey[keyOf(it.row)]; key != nil && key.backlog {
			b.add(it)
		}
	}
	for k := range b.byKey {
		later := r.lanes.shorten(k, b.share(k, r.cfg.InFlight/2), b.share(k, maxBytes/2))
		if len(later) > 0 {
			r.blocked.behindBacklog(k, now)
		}
		for _, it := range later {
			r.hold(it)
		}
	}
	return true
}

// share returns the part of total that the key k gets.
func (b *backlogs) share(k laneKey, total int) int {
	keys := len(b.byKey)
	if b.byKey[k] == 0 {
		keys++
	}
	return max(total/min(keys, mostShares), 1)
}

// add counts a row in flight as part of a backlog.
func (b *backlogs) add(it *item) {
	if !it.backlog {
		it.backlog = true
		b.byKey[keyOf(it.row)]++
		b.rows++
	}
}

func (b *backlogs) remove(it *item) {
	k := keyOf(it.row)
	b.rows--
	if b.byKey[k]--; b.byKey[k] == 0 {
		delete(b.byKey, k)
	}
}

// passTopic notes the slow topic, and whether to read the rows of the other topics next.
func (b *backlogs) passTopic(topic string, read bool) {
	if topic != b.topic {
		b.topic, b.aheadTo = topic, 0
	}
	b.readAhead, b.passed = read, nil
}

// passKeys lets the next read leave out the keys with the largest backlogs in flight. It does nothing after
// a search that has failed, because that read would take as long.
func (b *backlogs) passKeys(now time.Time) {
	if b.readAhead || now.Before(b.passAt) || b.awaited == math.MaxInt64 {
		return
	}
	// After an outage thousands of keys have had held rows. Any of them may be left in the read, which then holds its rows.
	keys := slices.SortedFunc(maps.Keys(b.byKey), func(x, y laneKey) int { return b.byKey[y] - b.byKey[x] })
	for _, k := range keys[:min(len(keys), mostNamed)] {
		b.passed = append(b.passed, store.Key{Topic: k.topic, Key: k.key})
	}
	b.readAhead = b.passed != nil
}

// othersPending returns up to limit pending rows that are not in flight, without those of the slow topic and
// of the passed keys. It begins at the lowest number, so it needs no cursor to keep the order of each key.
func (b *backlogs) othersPending(
	ctx context.Context, s *store.Store, mask store.Mask, inFlight map[int64]*item, limit int,
) (rows []*store.Row, readTo int64, err error) {
	except, began := store.Except{Topic: b.topic, Keys: b.passed}, time.Now()
	b.readAhead, b.passed = false, nil
	readTo, bytes := math.MaxInt64, 0
	err = s.PendingExcept(ctx, mask, except, limit+len(inFlight), func(row *store.Row) bool {
		if inFlight[row.Seq] == nil {
			rows, bytes = append(rows, row), bytes+len(row.Payload)
		}
		if len(rows) == limit || bytes >= maxBytes/2 {
			readTo = row.Seq
		}
		return readTo == math.MaxInt64
	})
	if except.Keys == nil {
		return rows, readTo, err
	}
	b.passAt = time.Now().Add(searchEvery + lookCostShare*time.Since(began))
	return rows, b.aheadTo, err // it has not read all rows of any topic
}

// hasRead reports whether the relay has read ahead all pending rows of a topic up to a number.
func (b *backlogs) hasRead(topic string, seq int64) bool { return topic != b.topic && seq <= b.aheadTo }

// restricts reports whether the third rule applies to such rows.
func (b *backlogs) restricts(c class) bool { return c.backlog || b.topic != "" && c.topic == b.topic }

// nextClass chooses the lanes of the next Publish call: those of the topic with the fewest running
// calls, and among these the first. It returns false if only the last worker is free, and all lanes
// must leave it to others.
func (b *backlogs) nextClass(ready []*lane, topics topicCalls, workers, size int) (best class, found bool) {
	lastWorker := b.calls > 0 && b.calls >= workers-1
	fewest := 0
	for _, ln := range ready {
		if found && ln.topic == best.topic {
			continue
		}
		c := ln.class(size)
		if lastWorker && b.restricts(c) {
			continue
		}
		if calls := topics[ln.topic].calls; !found || calls < fewest {
			best, fewest, found = c, calls, true
		}
		if fewest == 0 {
			break
		}
	}
	return best, found
}
