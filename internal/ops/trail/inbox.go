package trail

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/events/fate"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/store/inboxstore"
)

// auditSteps has the kind of step for each action of an inbox's audit.
var auditSteps = map[string]string{
	"redrive": Redriven, "apply": Redriven, "discard": Discarded, "expire": Discarded, "skip": Discarded, "erase": Erased,
	inboxstore.ActionSkipCopy: Dropped,
}

// readInbox adds an inbox's records of the events with these ids.
func (s *search) readInbox(ctx context.Context, service string, in *inbox.Inbox, ids []string) error {
	r := &inboxReader{search: s, service: service, in: in, first: make(map[[3]string]*inbox.Parked), backfills: make(map[[2]string]bool)}
	known, err := in.Records(ctx, ids...)
	if err != nil {
		return err
	}
	for i := range known.Parked {
		if err := r.parked(ctx, &known.Parked[i]); err != nil {
			return err
		}
	}
	for _, n := range known.Audits {
		r.moved(&n)
		if what, ok := auditSteps[n.Action]; ok {
			e := r.event(n.Topic, n.ID)
			e.learn("", n.Key, n.Source, "")
			text := by(n.By, n.Why)
			if n.Detail != "" {
				text += "; it had been " + n.Detail
			}
			r.add(e, n.Group, n.At, what, text)
			if at := (groupIn{in, n.Group}); what == Discarded && n.Action != "skip" && e.records[at] == "" {
				e.records[at] = inbox.StateDiscarded // the retention has deleted the letter
			}
		}
	}
	for _, h := range known.Handled {
		e := r.event(h.Topic, h.ID)
		e.learn("", h.Key, h.Source, "")
		r.handled(e, h)
	}
	for _, t := range known.Trying {
		r.trying(t)
	}
	return nil
}

type inboxReader struct {
	*search

	service   string
	in        *inbox.Inbox
	first     map[[3]string]*inbox.Parked // the dead letter that holds a key, by group, topic and key; nil for a key that is not held
	backfills map[[2]string]bool          // whether a backfill runs, by group and topic
}

func (r *inboxReader) add(e *Event, group string, at time.Time, what, text string) {
	e.add(Step{Time: at, Service: r.service, Place: place(group), Group: group, What: what, Text: text})
}

func place(group string) string { return "group " + group }

func (r *inboxReader) parked(ctx context.Context, p *inbox.Parked) error {
	e := r.event(p.Topic, p.ID)
	e.learn(p.Type, p.Key, p.Source, cause(p.Message.Metadata))
	e.parked, e.sequence = p.Time, cmp.Or(e.sequence, p.Sequence)
	r.failures(e, p.Group, p.History)
	e.records[groupIn{r.in, p.Group}] = p.State
	if IsErased(p.State, p.Class) {
		e.records[groupIn{r.in, p.Group}] = fate.RecordErased
	}
	switch p.State {
	case inbox.StateDead:
		text := fmt.Sprintf("dead-lettered after %s: %s: %s", count(p.Attempts, "attempt"), p.Class, p.Reason)
		if p.Holds {
			text += "; it blocks later events with the same key"
		}
		r.add(e, p.Group, p.Time, Dead, text)
	case inbox.StateHeld:
		text, err := r.behind(ctx, p)
		if err != nil {
			return err
		}
		r.add(e, p.Group, p.Time, Waiting, text)
	case inbox.StateStale:
		r.add(e, p.Group, p.Time, Stale, "not handled, and kept for an operator: "+p.Reason)
	case inbox.StateReady, inbox.StateApplying:
		text, err := r.ready(ctx, p)
		if err != nil {
			return err
		}
		r.add(e, p.Group, time.Time{}, Waiting, text)
	}
	return nil
}

// ready tells what a ready event waits for.
func (r *inboxReader) ready(ctx context.Context, p *inbox.Parked) (string, error) {
	if blocker, err := r.blockers.OfEvent(ctx, r.in, p); err != nil || blocker != "" {
		return fmt.Sprintf("for an operator: the dead letter %s blocks a deadline of its saga instance; redrive or discard it", blocker), err
	}
	text := "to be handled again"
	if p.Attempts == 0 {
		text = "to be handled"
	}
	pause, err := r.pause(ctx, r.in, p.Topic, p.Group)
	if err != nil {
		return "", err
	}
	if pause != nil {
		text += " after a pause: " + paused(pause)
	}
	dead, err := r.holding(ctx, p)
	if err != nil {
		return "", err
	}
	if dead != nil && dead.Sequence < p.Sequence {
		text += fmt.Sprintf(", but the dead letter %s of the same key comes first: redrive or discard it", dead.ID)
	}
	return text + nextAttempt(p), nil
}

// behind tells which dead letter or backfill a held event waits for.
func (r *inboxReader) behind(ctx context.Context, p *inbox.Parked) (string, error) {
	dead, err := r.holding(ctx, p)
	if err != nil {
		return "", err
	}
	if dead != nil && dead.Sequence <= p.Sequence {
		return fmt.Sprintf("behind the dead letter %s, until an operator redrives or discards it", dead.ID), nil
	}
	if running, err := r.backfill(ctx, p); err != nil || running {
		return "until a backfill has read the past events of its group, or a repair has ended; if that command was interrupted, repeat it", err
	}
	return "behind earlier events with the same key, which are being retried", nil
}

// holding returns the first dead letter that holds the key of p, or nil. It asks the inbox once for
// each key.
func (r *inboxReader) holding(ctx context.Context, p *inbox.Parked) (*inbox.Parked, error) {
	return once(r.first, [3]string{p.Group, p.Topic, p.Key}, func() (*inbox.Parked, error) {
		dead, err := r.in.Parked(ctx, inbox.Filter{Group: p.Group, Topic: p.Topic, Key: p.Key, State: inbox.StateDead, NoPayload: true})
		if i := slices.IndexFunc(dead, func(d inbox.Parked) bool { return d.Holds }); i >= 0 {
			return &dead[i], err
		}
		return nil, err
	})
}

// backfill reports whether a backfill runs for the group and topic of p. It asks the inbox once.
func (r *inboxReader) backfill(ctx context.Context, p *inbox.Parked) (running bool, err error) {
	return once(r.backfills, [2]string{p.Group, p.Topic}, func() (bool, error) {
		b, found, err := r.in.BackfillStatus(ctx, p.Group, p.Topic)
		return found && b.Finished.IsZero(), err
	})
}

func (r *inboxReader) failures(e *Event, group string, history []event.Failure) {
	for _, f := range history {
		r.add(e, group, f.Time, Failed, fmt.Sprintf("attempt %d: %s: %s", f.Attempt, f.Class, f.Reason))
		e.Steps[len(e.Steps)-1].Attempt = &f
	}
}

func (r *inboxReader) handled(e *Event, h inbox.Handled) {
	at, in := place(h.Group), groupIn{r.in, h.Group}
	e.records[in] = cmp.Or(e.records[in], fate.RecordDropped)
	if !h.Dropped {
		e.records[in] = fate.RecordApplied
	}
	switch {
	case !h.Dropped && h.Parked:
		r.add(e, h.Group, h.At, Handled, "after it had been stored")
	case !h.Dropped:
		r.add(e, h.Group, h.At, Handled, "")
	case slices.ContainsFunc(e.Steps, func(s Step) bool {
		return (s.What == Discarded || s.What == Stale || s.What == Erased) && s.Place == at && s.Service == r.service
	}):
		// the audit entry or the kept event has already added this step
	case e.facts.Erased:
		r.add(e, h.Group, h.At, Erased, "the group has only its ID, and skips its copies")
	default:
		r.add(e, h.Group, h.At, Stale, "dropped, because a later version of its key had been handled")
	}
}

// trying adds the failures of an event that is still being tried. The record of its attempts does
// not contain the topic, so it is matched by id and source.
func (r *inboxReader) trying(t inbox.Trying) {
	for key, e := range r.events {
		if key[1] != t.ID || e.Source != "" && e.Source != t.Source || e.in(r.service, place(t.Group)) {
			continue
		}
		e.records[groupIn{r.in, t.Group}] = fate.RecordTrying
		r.failures(e, t.Group, t.History)
		r.add(e, t.Group, time.Time{}, Waiting, "on the broker, unless it is lost, after "+count(t.Attempts, "attempt"))
	}
}

// in reports whether the history has a step at this place.
func (e *Event) in(service, place string) bool {
	return slices.ContainsFunc(e.Steps, func(s Step) bool { return s.Service == service && s.Place == place })
}

func paused(p *inbox.Pause) string {
	return fmt.Sprintf("%s paused the group at %s: %s", p.By, p.At.UTC().Format(time.RFC3339), p.Why)
}

// Kept describes how long outboxes and inboxes keep their records.
func Kept(services []fleet.Service) string {
	var all []string
	for _, service := range services {
		name := strings.TrimLeft(service.Name+" ", " ")
		for _, box := range service.Outboxes {
			all = append(all, fmt.Sprintf("%soutbox %s keeps published rows for %s", name, box.Name(), long(box.Retention())))
		}
		if service.Inbox != nil {
			all = append(all, fmt.Sprintf("%sinbox keeps IDs for %s", name, long(service.Inbox.Retention())))
		}
	}
	return strings.Join(all, ", ")
}

// long returns a retention in days if it has only whole ones.
func long(d time.Duration) string {
	const day = 24 * time.Hour
	if d > 0 && d%day == 0 {
		return count(int(d/day), "day")
	}
	return d.String()
}
