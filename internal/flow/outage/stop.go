package outage

import (
	"cmp"
	"math/rand/v2"
	"time"

	"golang.org/x/time/rate"
)

// A probe is an event that is tried during a stop. Each kind has its own schedule, so that none of
// them can crowd out the others.
const (
	untried = iota // the event has not failed yet
	retried        // it has failed before, and may just need a second attempt
	newest         // it may be the first good event after a run of bad ones
	kinds
)

// The interval between two probes of a kind is the age of the stop, so it doubles up to these limits.
// Together they allow 480 probes an hour.
var intervalMost = [kinds]time.Duration{untried: 30 * time.Second, retried: 30 * time.Second, newest: 15 * time.Second}

const (
	intervalLeast = time.Millisecond
	// askAgain limits how long an event waits before it notices that the stop has ended.
	askAgain = 250 * time.Millisecond
	// idleMost is how long a stop lasts while no event comes.
	idleMost = 5 * time.Minute

	// Waiting events occupy all places of the subscription. After returnAfter they return to the
	// broker, so that newer events arrive. SQS counts each delivery, and a queue may allow only 1,000;
	// with returnFor, DefaultLimit needs 720.
	returnAfter = 5 * time.Second
	returnFor   = 20 * time.Second
	// These limit the work that returned events cause the broker.
	returnsAtOnce  = 5000
	returnsASecond = 60

	// If only fewKeys have come after fewKeysAfter, their queues may fill a partition and hide good
	// events of other keys. So they move into the inbox.
	fewKeys      = 20
	fewKeysAfter = 2 * returnAfter

	// Returned events still count against the transport's limits. If they fill a partition, the event
	// that would end the stop is never read. So they move into the inbox, without a call. A token bucket
	// limits that, because in a real outage the inbox would store the whole topic. An event costs one
	// token, and one more for each moveBytes.
	movesAtOnce  = 2000
	movesASecond = 5
	moveBytes    = 64 << 10
	// A partition is full only now and then while it is read, so it counts as full for fullFor.
	fullFor = 10 * time.Second

	// A handler that polls fails for each event at first. So early in a stop, such an event is tried
	// when it has asked to be.
	pollsMost = 5
	pollsFor  = 5 * time.Minute
)

// stop is the state of a stopped gate.
type stop struct {
	since, active time.Time
	reason        string
	due           [kinds]time.Time
	newest        Event // the newest event that has come
	newestBack    bool  // it has been returned once, and no newer one has come meanwhile
	newestTried   bool
	returns       *rate.Limiter
	moves         *rate.Limiter       // of the gate, so that a new stop does not fill it again
	fullUntil     map[int32]time.Time // by partition
	keys          map[string]bool     // that have come; at most one more than fewKeys
}

func newStop(now time.Time, moves *rate.Limiter) *stop {
	return &stop{
		since: now, active: now, returns: rate.NewLimiter(returnsASecond, returnsAtOnce), moves: moves,
		fullUntil: make(map[int32]time.Time), keys: make(map[string]bool),
	}
}

// hasFewKeys notes the key of e, and reports whether the stop concerns only a few keys.
func (s *stop) hasFewKeys(now time.Time, e Event) bool {
	if len(s.keys) <= fewKeys {
		s.keys[cmp.Or(e.Key, e.ID)] = true
	}
	return len(s.keys) <= fewKeys && now.Sub(s.since) >= fewKeysAfter
}

func (s *stop) ask(now time.Time, e Event, failed bool) Answer {
	s.see(e)
	kind := untried
	if s.isNewest(e) && !s.newestTried {
		kind = newest
	} else if failed {
		kind = retried
	}
	age, fills := now.Sub(s.since), s.fillsPartition(now, e)
	switch {
	case !now.Before(s.due[kind]):
		s.due[kind] = now.Add(intervalMost[kind]) // in case the probe hangs
		s.newestTried = s.newestTried || kind == newest
		return Answer{Ticket: Ticket{Alone: true, stop: s, kind: kind}}
	case age < returnAfter, kind == newest && s.newestBack:
		return Answer{Wait: min(s.due[kind].Sub(now), max(age, intervalLeast), askAgain)}
	case kind != newest && fills && s.moves.AllowN(now, min(1+e.Place.Bytes/moveBytes, movesAtOnce)):
		return Answer{Return: returnDelay(), Move: true}
	case !s.returns.AllowN(now, 1):
		return Answer{Wait: time.Second}
	case kind == newest: // if it waited here, it could occupy the only place, and hide newer events
		s.newestBack = true
		return Answer{Return: time.Second}
	default:
		return Answer{Return: returnDelay()}
	}
}

func returnDelay() time.Duration { return returnFor*3/4 + rand.N(returnFor/2) }

// fillsPartition notes if the partition of e is full, and reports whether moving e would make room.
func (s *stop) fillsPartition(now time.Time, e Event) bool {
	if e.Place == nil {
		return false
	}
	if e.Place.Full {
		s.fullUntil[e.Place.Partition] = now.Add(fullFor)
	}
	return now.Before(s.fullUntil[e.Place.Partition])
}

// see notes e if it is the newest event so far. Events of one transaction may have the same time; the
// default ids and counters then still grow.
func (s *stop) see(e Event) {
	if cmp.Or(e.Time.Compare(s.newest.Time), cmp.Compare(len(e.ID), len(s.newest.ID)), cmp.Compare(e.ID, s.newest.ID)) > 0 {
		s.newest, s.newestBack, s.newestTried = e, false, false
	}
}

func (s *stop) isNewest(e Event) bool { return e.ID == s.newest.ID && e.Source == s.newest.Source }

func (s *stop) failed(now time.Time, t Ticket, e Event, reason string) {
	s.active, s.reason = now, reason
	if s.see(e); s.isNewest(e) {
		s.newestTried = true
	}
	if t.stop == s {
		s.due[t.kind] = now.Add(min(max(now.Sub(s.since), intervalLeast), intervalMost[t.kind]))
	}
}
