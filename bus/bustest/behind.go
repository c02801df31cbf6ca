package bustest

import (
	"slices"
	"time"

	"github.com/seambus/seambus/internal/consume"
)

const (
	// beforeDue is how long before a schedule's time the kit checks the events of its previous time.
	beforeDue = time.Millisecond
	// A slow handler keeps the only connection, so the kit may miss the moment of a check. After
	// maxMissedChecks in a row, the schedule counts as behind.
	maxMissedChecks = 3
)

// settleUnlessBehind is [Kit.Settle] in a bubble, but it returns before a schedule adds an event to one that
// is not finished. Waiting lets time pass, so such a schedule would add work forever.
func (k *Kit) settleUnlessBehind() {
	k.tb.Helper()
	if k.order != nil {
		k.Settle()
		return
	}
	schedules := make(map[scheduleID]*progress)
	defer func() {
		for _, p := range schedules {
			p.alarm.Stop()
		}
	}()
	k.wait(func(deadline time.Time) string {
		for _, p := range schedules {
			if k.processes.idle() == "" && p.behind(&k.seen) {
				return ""
			}
		}
		left := k.left(deadline)
		if left != "" {
			k.databases.readSchedules(deadline, schedules, k.moved)
		}
		return left
	})
}

type scheduleID struct {
	database     int
	source, name string
}

// progress is what one wait knows about a schedule.
type progress struct {
	last, next time.Time
	missed     int         // due times since the latest check
	alarm      *time.Timer // wakes the wait for the next check
}

// behind reports whether the schedule is about to be due, while events since its last time are not finished.
func (p *progress) behind(j *journal) bool {
	if left := time.Until(p.next); left <= 0 || left > beforeDue {
		return p.missed > maxMissedChecks
	}
	p.missed = 0
	return !p.last.IsZero() && !j.finishedSince(p.last)
}

// readSchedules updates known. It asks the databases only if a schedule may have a new time.
func (w *databases) readSchedules(deadline time.Time, known map[scheduleID]*progress, moved func()) {
	current := len(known) > 0
	for _, p := range known {
		current = current && time.Now().Before(p.next)
	}
	if current {
		return
	}
	ctx, cancel := checkUntil(deadline)
	defer cancel()
	for i, d := range w.all() {
		schedules, _ := d.store.Schedules(ctx) // databases.left reports a database that fails
		for _, s := range schedules {
			id := scheduleID{i, s.Source, s.Name}
			p := &progress{last: s.Last, next: s.Next}
			if before := known[id]; before != nil {
				if before.next.Equal(s.Next) {
					continue
				}
				before.alarm.Stop()
				p.missed = before.missed + 1
			}
			p.alarm = time.AfterFunc(time.Until(s.Next)-beforeDue, moved)
			known[id] = p
		}
	}
}

// finishedSince reports whether events were published since t, and all groups have finished them.
func (j *journal) finishedSince(t time.Time) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	first := slices.IndexFunc(j.sent, func(e Entry) bool { return !e.At.Before(t) })
	if first < 0 {
		return false
	}
	for _, sent := range j.sent[first:] {
		for _, sent.Group = range j.groups[sent.Topic] {
			same := func(e Entry) bool { return e.place() == sent.place() }
			held := func(e Entry) bool { return same(e) && e.Outcome == consume.Held }
			acked := slices.ContainsFunc(j.acked, func(p place) bool { p.key = ""; return p == sent.place() })
			mayBeParked := slices.ContainsFunc(j.failed, same) || slices.ContainsFunc(j.skipped, held) // the inbox acknowledges these too
			if !acked || mayBeParked && !slices.ContainsFunc(j.handled, same) {
				return false
			}
		}
	}
	return true
}
