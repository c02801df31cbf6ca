package trail

import (
	"context"
	"slices"
	"time"

	"github.com/seambus/seambus/outbox"
)

const (
	// clockMargin allows for differences between the clocks of two databases.
	clockMargin = time.Minute
	// longHandler is how long a handler may run. It is added because the inbox stores only when the
	// handler began.
	longHandler = 10 * time.Minute
	// untracked is how long after the last known step of an event a handler without an inbox may record
	// events that the event caused.
	untracked = time.Hour
)

// causing returns the time in which the handlers of a service may have recorded events for e. A handler
// records them in the transaction in which the inbox writes that it has handled e. Both times are zero
// if no time of e is known.
func (e *Event) causing(service string) (from, to time.Time) {
	var last time.Time
	for i := range e.Steps {
		s := &e.Steps[i]
		last = later(last, s.Time)
		if s.What != Handled || s.Service != service {
			continue
		}
		if from.IsZero() || s.Time.Before(from) {
			from = s.Time
		}
		to = later(to, s.Time)
	}
	if to.IsZero() {
		from, to = e.seen, last.Add(untracked)
	}
	if from.IsZero() {
		return time.Time{}, time.Time{}
	}
	return from.Add(-clockMargin), to.Add(longHandler)
}

// window is a time in which handlers may have recorded events. If it has no end, to is zero.
type window struct{ from, to time.Time }

// windowsOf returns when the handlers of a service may have recorded events for some events.
func (s *search) windowsOf(events []*Event, service string) (all []window) {
	for _, e := range events {
		from, to := e.causing(service)
		if s.Whole {
			to = time.Time{}
		}
		all = append(all, window{from, to})
	}
	slices.SortFunc(all, func(a, b window) int { return a.from.Compare(b.from) })
	merged := all[:1]
	for _, w := range all[1:] {
		last := &merged[len(merged)-1]
		switch {
		case last.to.IsZero(): // it includes all later ones
		case w.from.After(last.to):
			merged = append(merged, w)
		case w.to.IsZero() || w.to.After(last.to):
			last.to = w.to
		}
	}
	return merged
}

// caused finds the events that handlers recorded for some events, and returns those that were unknown.
func (s *search) caused(ctx context.Context, events []*Event) (found []*Event, err error) {
	causes := make(map[string]*Event)
	var ids []string
	for _, e := range events {
		if causes[e.ID] == nil {
			causes[e.ID], ids = e, append(ids, e.ID)
		}
	}
	var rows []outbox.Row
	for _, service := range s.services {
		for _, w := range s.windowsOf(events, service.Name) {
			for _, box := range service.Outboxes {
				for _, state := range []string{"", outbox.StateScheduled} {
					some, err := s.rowsCausedBy(ctx, rowsOf{service.Name, box.Operator, state}, w, ids)
					if err != nil {
						return nil, err
					}
					rows = append(rows, some...)
				}
			}
		}
	}
	return s.addCaused(ctx, causes, rows)
}

// addCaused reads the events of some rows, and adds them to their causes.
func (s *search) addCaused(ctx context.Context, causes map[string]*Event, rows []outbox.Row) (found []*Event, err error) {
	var ids []string
	seen := make(map[[2]string]bool)
	rows = slices.DeleteFunc(rows, func(r outbox.Row) bool {
		key := [2]string{r.Topic, r.ID}
		if seen[key] || s.events[key] != nil || causes[cause(r.Metadata)] == nil {
			return true
		}
		if len(s.events)+len(ids) >= MaxEvents {
			s.cut = true
			return true
		}
		seen[key], ids = true, append(ids, r.ID)
		return false
	})
	if len(ids) == 0 {
		return nil, nil
	}
	if err := s.find(ctx, ids...); err != nil {
		return nil, err
	}
	for i := range rows {
		e, by := s.event(rows[i].Topic, rows[i].ID), causes[cause(rows[i].Metadata)]
		by.Caused, found = append(by.Caused, e), append(found, e)
	}
	for _, e := range causes {
		sortEvents(e.Caused)
	}
	return found, nil
}

// rowsCausedBy returns the rows that handlers of the events with these ids have recorded in a time. It
// reads the rows of this time from the first one on.
func (s *search) rowsCausedBy(ctx context.Context, o rowsOf, w window, ids []string) (all []outbox.Row, err error) {
	after, some, err := lastBefore(ctx, o, w.from)
	for rows := int64(firstRows); some && err == nil; {
		began := time.Now()
		found, err := o.box.RowsCausedBy(ctx, outbox.Filter{State: o.state, After: after, UpTo: after + rows, Limit: MaxEvents + 1}, ids...)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
		next, err := o.list(ctx, outbox.Filter{After: after + rows, Limit: 1})
		if err != nil || len(next) == 0 || !w.to.IsZero() && next[0].Recorded.After(w.to) || len(all) > MaxEvents {
			return all, err
		}
		if rows = s.more(rows, began); rows == 0 {
			s.ended(o, next[0].Recorded)
			return all, nil
		}
		after = next[0].Sequence - 1
	}
	return all, err
}

// ended remembers that the search for caused events has read the rows of an outbox only up to a time.
func (s *search) ended(o rowsOf, at time.Time) {
	if before, known := s.upTo[o]; !known || at.Before(before) {
		s.upTo[o] = at
	}
}

// nearby is how many rows lastBefore may leave between its result and the time.
const nearby = 500

// lastBefore returns a sequence number up to which rows were recorded before t, and whether there are
// later rows. No index contains the times, but rows are numbered roughly in the order of their times.
// So lastBefore estimates the number from the times of two other rows. Every second estimate is the
// middle between them, in case that the rows are not spread evenly.
func lastBefore(ctx context.Context, o rowsOf, t time.Time) (after int64, some bool, err error) {
	first, err := o.list(ctx, outbox.Filter{Limit: 1})
	if err != nil || len(first) == 0 {
		return 0, false, err
	}
	last, err := o.list(ctx, outbox.Filter{Limit: 1, Newest: true})
	if err != nil || len(last) == 0 || last[0].Recorded.Before(t) {
		return 0, false, err
	}
	low, high := first[0], last[0]
	if !low.Recorded.Before(t) {
		return low.Sequence - 1, true, nil
	}
	for even := true; ; even = !even {
		between := high.Sequence - low.Sequence
		rows := int64(float64(between) * float64(t.Sub(low.Recorded)) / float64(high.Recorded.Sub(low.Recorded)))
		if rows <= nearby || between <= nearby {
			return low.Sequence, true, nil
		}
		step := between / 2
		if even {
			step = rows - nearby/2
		}
		next, err := o.list(ctx, outbox.Filter{After: low.Sequence + step - 1, Limit: 1})
		if err != nil || len(next) == 0 {
			return low.Sequence, true, err
		}
		if next[0].Recorded.Before(t) {
			low = next[0]
		} else {
			high = next[0]
			high.Sequence = low.Sequence + step // there are no rows between the two
		}
	}
}
