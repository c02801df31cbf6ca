package trail

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/events/fate"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/transport"
)

// Answer says what became of an event in one group. The trail asks no broker, so it does not tell a
// missing event from one that waits there.
type Answer struct {
	Service string     `json:"service,omitempty"`
	Group   string     `json:"group"`
	State   fate.State `json:"state"`
	Text    string     `json:"text,omitempty"`
	Kind    string     `json:"-"` // see [fate.Answer]
}

// groupIn identifies a group of an event's topic.
type groupIn struct {
	in    *inbox.Inbox
	group string
}

// answer adds the answer of each group of the event's topic, and a step for each missing record.
func (s *search) answer(ctx context.Context, e *Event) error {
	e.facts.Type, e.facts.Key = e.Type, e.Key
	if !e.Has(Recorded) {
		for i := range e.Steps {
			e.facts.SeenAt(e.Steps[i].Time)
		}
		e.add(Step{Place: "outbox", What: Unknown, Text: "not found in any configured outbox: " + Kept(s.services)})
	}
	for i := range s.services {
		service, in := &s.services[i], s.services[i].Inbox
		if in == nil {
			continue
		}
		known, err := once(s.groups, in.Inbox, func() (*inboxstore.Reader, error) { return in.Inspect(ctx) })
		if err != nil {
			return err
		}
		for at := range e.records {
			if at.in == in.Inbox {
				known.Of(e.Topic, at.group)
			}
		}
		for _, g := range known.Subscriptions {
			if g.Topic != e.Topic {
				continue
			}
			if err := s.answerFor(ctx, e, service, g); err != nil {
				return err
			}
		}
	}
	slices.SortStableFunc(e.Answers, func(a, b Answer) int { return cmp.Compare(a.Group, b.Group) })
	return nil
}

func (s *search) answerFor(ctx context.Context, e *Event, service *fleet.Service, g *inboxstore.GroupReader) error {
	sub, record := transport.Subscription{Topic: g.Topic, Group: g.Group}, e.records[groupIn{service.Inbox.Inbox, g.Group}]
	pause, err := s.pause(ctx, service.Inbox.Inbox, g.Topic, g.Group)
	if err == nil && record == "" && g.Facts.Forgotten == nil {
		g.Facts.Forgotten, err = g.Forgotten(ctx)
	}
	if err != nil {
		return err
	}
	if pause != nil {
		g.Facts.Paused = pause.At
	}
	g.Facts.Retention = cmp.Or(g.Facts.Retention, service.Inbox.Retention())
	g.Facts.Unlearned = true // learning would read the whole outbox
	g.Facts.Retired = slices.ContainsFunc(s.services, func(of fleet.Service) bool { return slices.Contains(of.Retired, sub) })
	a, err := e.judge(ctx, g, fate.Facts{Event: e.facts, Group: &g.Facts, Record: record, Now: time.Now()})
	if err != nil {
		return err
	}
	e.Answers = append(e.Answers, Answer{service.Name, g.Group, a.State, a.Reason, a.Kind})

	step := Step{Service: service.Name, Place: place(g.Group), Group: g.Group, What: Unknown, Text: "no record"}
	switch {
	case e.in(step.Service, step.Place):
	case pause != nil && slices.Contains([]fate.State{fate.NotDue, fate.Unpublished, fate.OnItsWay}, a.State):
		step.What, step.Text = Waiting, "for the end of a pause: "+paused(pause)
		e.add(step)
	case a.Inferred && a.State != fate.Erased:
		e.add(step)
	}
	return nil
}
