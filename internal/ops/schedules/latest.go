package schedules

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/events/recurrence"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/ops/trail"
	"github.com/seambus/seambus/internal/store/outboxstore"
)

// shown is how many regular events, and how many requested ones, [Schedule.Latest] returns at most.
const shown = 10

// Occurrence is a due time or a request, and its event.
type Occurrence struct {
	Time time.Time `json:"time"`
	// By and Why are empty for a regular time.
	By  string `json:"by,omitempty"`
	Why string `json:"why,omitempty"`
	ID  string `json:"id,omitempty"`
	// Waits is true for a request that no process has served yet.
	Waits bool `json:"waits,omitempty"`
	// Event is nil if nothing is known of it. Text then says why.
	Event *trail.Event `json:"event,omitempty"`
	Text  string       `json:"text,omitempty"`
}

// History has the latest events of a schedule.
type History struct {
	Occurrences []Occurrence // newest first
	// Seen is for [Order.Seen].
	Seen string
}

// Latest returns the schedule's latest events, and what became of them in the services.
func (s *Schedule) Latest(ctx context.Context, services []fleet.Service) (h History, err error) {
	if h, err = s.requested(ctx); err != nil {
		return h, err
	}
	regular, err := s.regular(ctx)
	if err != nil {
		return h, err
	}
	h.Occurrences = append(h.Occurrences, regular...)
	slices.SortStableFunc(h.Occurrences, func(a, b Occurrence) int { return b.Time.Compare(a.Time) })
	var ids []string
	for i := range h.Occurrences {
		if id := h.Occurrences[i].ID; id != "" {
			ids = append(ids, id)
		}
	}
	events, err := trail.Of(ctx, services, ids)
	for _, e := range events {
		if i := slices.IndexFunc(h.Occurrences, func(o Occurrence) bool { return o.ID == e.ID }); i >= 0 {
			o := &h.Occurrences[i]
			o.Event, o.Waits, o.Text = e, false, ""
		}
	}
	return h, err
}

func (s *Schedule) requested(ctx context.Context) (h History, _ error) {
	latest, err := s.runs().Latest(ctx, s.Source, s.Name)
	if err != nil {
		return h, err
	}
	h.Seen = latest.EventID()
	notes, err := s.runs().Notes(ctx, &latest, notesRead)
	for _, n := range notes {
		if n.Rows == 0 || len(h.Occurrences) == shown {
			continue
		}
		o := Occurrence{Time: n.Time, By: n.By, Why: n.Why, ID: n.ID}
		switch {
		case n.ID != h.Seen:
			o.Text = "No event is known. The request has expired, or the event is older than the retention periods."
		case latest.Recorded():
			o.Text = "The event was recorded, and is older than the retention periods."
		case latest.Waits():
			o.Waits = true
			o.Text = fmt.Sprintf("Waiting for a process of %q that has the schedule enabled, which takes a few seconds. The request expires at %s.", s.Source, latest.At.Add(outboxstore.RunExpiry).UTC().Format(time.RFC3339))
		default:
			o.Text = "Expired without an event: no process has served the request within an hour."
		}
		h.Occurrences = append(h.Occurrences, o)
	}
	return h, err
}

// regular returns the latest due times whose events the outbox has, and always the last one. No table lists
// them, so it looks for the ids that the rule's times give.
func (s *Schedule) regular(ctx context.Context) (all []Occurrence, _ error) {
	if s.Last.IsZero() {
		return nil, nil
	}
	times := recurrence.Before(s.Rule, s.Last, shown-1)
	times = append(times, s.Last)
	ids, err := outboxstore.Lent(s.Box).Schedules.EventIDs(ctx, &outboxstore.Recurring{Source: s.Source, Name: s.Name}, times)
	if err != nil {
		return nil, err
	}
	for i, due := range times {
		if ids[i] != "" || due.Equal(s.Last) {
			all = append(all, Occurrence{Time: due.UTC(), ID: ids[i], Text: "The event was recorded, but not found. It may be older than the outbox's retention."})
		}
	}
	return all, nil
}
