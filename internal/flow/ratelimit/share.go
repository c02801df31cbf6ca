package ratelimit

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"time"
)

const (
	beat        = time.Second      // between the heartbeats of a process with events
	idleBeat    = 10 * time.Second // between those of an idle process
	lease       = 10 * time.Second // how long a share lasts without a heartbeat
	forgetAfter = 10 * time.Minute // how long the floor of a silent process is kept free
	headroom    = 1.5              // a process asks for this multiple of what it has used
)

// Update replaces the text that the processes of a group share by the result of change. The first
// text is "{}". If another process was faster, it calls change again. now is the database's time.
type Update func(ctx context.Context, change func(text string, now time.Time) (string, error)) error

// Share renews the share of this process until ctx ends, and then gives it back. It passes the result
// of each heartbeat to report, and ends if report returns an error.
func (l *Limiter) Share(ctx context.Context, update Update, report func(error) error) error {
	id := rand.Text()
	defer l.leave(ctx, update, id)
	for ctx.Err() == nil {
		me, err := l.heartbeat(ctx, update, id, l.wanted())
		if ctx.Err() == nil {
			if err := report(err); err != nil {
				return err
			}
		}
		next, wake := beat, (<-chan struct{})(nil)
		if err == nil && me.Wanted == 0 {
			next, wake = idleBeat, l.wake
		}
		select {
		case <-time.After(next):
		case <-wake:
		case <-ctx.Done():
		}
	}
	return nil
}

// demand is what has happened since the last heartbeat.
type demand struct {
	since   time.Time
	used    int
	waited  time.Duration // how long the queue was not empty, up to noted
	noted   time.Time
	waiting bool
	busy    time.Time // the last heartbeat that found events
}

func (d *demand) note(now time.Time, waiting bool) {
	if d.waiting {
		d.waited += now.Sub(d.noted)
	}
	d.noted, d.waiting = now, waiting
}

// wanted returns the rate that this process asks for: more than it would have used without waiting.
func (l *Limiter) wanted() float64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	now, d := time.Now(), &l.demand
	d.note(now, d.waiting)
	used, unhindered, wasIdle := float64(d.used), now.Sub(d.since)-d.waited, now.Sub(d.busy) > idleBeat
	if d.since, d.used, d.waited = now, 0, 0; d.waiting || used > 0 {
		d.busy = now
	}
	switch {
	case wasIdle && !d.waiting && used == 0:
		return 0
	case d.waiting && (wasIdle || used == 0), unhindered <= 0:
		return l.limit
	default:
		return min(max(headroom*used/unhindered.Seconds(), l.limit/100), l.limit)
	}
}

// heartbeat lowers the rate before it writes, and raises it only afterwards. So the process never uses
// more than the others can read, even if the answer to the write is lost.
func (l *Limiter) heartbeat(ctx context.Context, update Update, id string, wanted float64) (me member, err error) {
	until := time.Now().Add(lease)
	err = update.edit(ctx, lease/2, func(all members, now time.Time) {
		me = all.renew(id, member{At: now, Limit: l.limit, Wanted: wanted})
		l.regrant(func(g grant) grant { return grant{min(g.share, me.Share), min(g.floor, me.Floor), g.until} })
	})
	if err == nil {
		l.regrant(func(grant) grant { return grant{me.Share, me.Floor, until} })
	}
	return me, err
}

func (l *Limiter) leave(ctx context.Context, update Update, id string) {
	l.regrant(func(grant) grant { return grant{} })
	_ = update.edit(context.WithoutCancel(ctx), beat, func(all members, _ time.Time) { delete(all, id) }) // or the lease expires
}

func (l *Limiter) regrant(change func(grant) grant) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.grant = change(l.grant)
	l.admit()
}

func (u Update) edit(ctx context.Context, timeout time.Duration, change func(members, time.Time)) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return u(ctx, func(text string, now time.Time) (string, error) {
		var all members
		if err := json.Unmarshal([]byte(text), &all); err != nil || all == nil {
			return "", fmt.Errorf("the stored shares %.60q are invalid: delete the group's row in seambus_rates", text)
		}
		change(all, now)
		changed, err := json.Marshal(all)
		return string(changed), err
	})
}
