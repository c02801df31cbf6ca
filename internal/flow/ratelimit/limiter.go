// Package ratelimit limits how many events a group gives to its handlers. A [Limiter] paces the
// events of one process, and [Limiter.Share] divides the limit among processes.
package ratelimit

import (
	"container/list"
	"context"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

const (
	// cost is the number of tokens for one event. So the bucket can hold a part of an event.
	cost = 1000
	// slack is the unused time that the bucket saves, so that late timers do not lower the rate.
	slack = 50 * time.Millisecond
	// most is the highest limit. The size of its bucket fits into 32 bits.
	most = 1e7
)

// Limiter gives permits to events in the order in which they ask. It keeps its own queue, because
// reservations of package rate do not move when the rate changes or a permit is returned.
type Limiter struct {
	limit float64       // of the whole group
	wake  chan struct{} // tells Share that an event waits

	mu      sync.Mutex
	bucket  *rate.Limiter
	grant   grant
	queue   list.List   // of *Permit
	timer   *time.Timer // fires when the first of the queue is due
	pending int         // direct permits that are given and not yet used
	demand  demand
}

// grant is the rate of this process: share until a time, and floor afterwards.
type grant struct {
	share, floor float64
	until        time.Time
}

// New returns a limiter for this number of events a second. If it is shared, it gives no permit before
// [Limiter.Share] has got a share. It begins with an empty bucket, so that a restart gains nothing.
func New(limit float64, shared bool) *Limiter {
	limit = min(limit, most)
	l := &Limiter{limit: limit, wake: make(chan struct{}, 1), bucket: rate.NewLimiter(1, 0)}
	if !shared {
		l.grant.floor = limit
	}
	l.admit()
	return l
}

// Permit allows one event to reach its handler once. The limiter's lock guards its fields.
type Permit struct {
	direct, valid, repeated bool
	given                   chan struct{}
}

// NewPermit returns a permit that is not valid yet. direct says that its event waits for no other
// events. Only the direct permits of one second may be unused at a time. Otherwise they would pile
// up before a stalled database, and then all reach the handler at once.
func NewPermit(direct bool) *Permit { return &Permit{direct: direct} }

// Wait makes p valid. It returns false if ctx ends first. A permit that was used
// before goes to the front, because the other events of its batch wait for it.
func (l *Limiter) Wait(ctx context.Context, p *Permit) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if p.valid {
		return true
	}
	given, place := make(chan struct{}), l.queue.PushBack(p)
	if p.given = given; p.repeated {
		l.queue.MoveToFront(place)
	}
	if l.admit(); p.valid {
		return true
	}
	l.mu.Unlock()
	select {
	case l.wake <- struct{}{}:
	default:
	}
	select {
	case <-given:
	case <-ctx.Done():
	}
	l.mu.Lock()
	l.queue.Remove(place)
	l.admit()
	return p.valid
}

// Use notes that an event reaches its handler. If p is nil or not valid, later events wait longer
// instead. This happens if a middleware repeats the call.
func (l *Limiter) Use(p *Permit) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.demand.used++
	if p != nil && p.valid {
		p.repeated = true
		l.end(p)
	} else {
		l.bucket.ReserveN(time.Now(), cost)
	}
}

// Return passes p on to the next event, unless it was used.
func (l *Limiter) Return(p *Permit) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if p.valid {
		l.bucket.ReserveN(time.Now(), -cost) // Reservation.Cancel does nothing once its time has passed
		l.end(p)
	}
}

func (l *Limiter) end(p *Permit) {
	if p.valid = false; p.direct {
		l.pending--
	}
	l.admit()
}

// admit gives the permits that are due, and sets the timer for the next. The caller holds the lock.
func (l *Limiter) admit() {
	if l.timer != nil {
		l.timer.Stop()
	}
	now := time.Now()
	perSecond := l.adjust(now)
	defer func() { l.demand.note(now, l.queue.Len() > 0) }()
	for l.queue.Len() > 0 && perSecond > 0 {
		p := l.queue.Front().Value.(*Permit)
		if p.direct && l.pending >= max(4, int(perSecond)) {
			return
		}
		if !l.bucket.AllowN(now, cost) {
			seconds := min((cost-l.bucket.TokensAt(now))/cost/perSecond, lease.Seconds())
			l.timer = time.AfterFunc(time.Duration(seconds*float64(time.Second))+1, func() {
				l.mu.Lock()
				defer l.mu.Unlock()
				l.admit()
			})
			return
		}
		if p.valid = true; p.direct {
			l.pending++
		}
		l.queue.Remove(l.queue.Front())
		close(p.given)
	}
}

// adjust gives the bucket the rate that is granted now, and returns this rate.
func (l *Limiter) adjust(now time.Time) (perSecond float64) {
	if perSecond = l.grant.floor; now.Before(l.grant.until) {
		perSecond = l.grant.share
	}
	l.bucket.SetLimitAt(now, rate.Limit(perSecond*cost))
	l.bucket.SetBurstAt(now, cost+int(perSecond*cost*slack.Seconds()))
	return perSecond
}
