package console

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/ops/status"
	"github.com/seambus/seambus/internal/ops/trail"
	"github.com/seambus/seambus/outbox"
)

// Errors have no index, nor have the types in an outbox. These limits keep their search fast.
const (
	searchedCauses  = 100  // of dead letters
	searchedLetters = 300  // dead letters, waiting events, and the rows of an outbox that have an error
	searchedRows    = 5000 // of an outbox, for a type
	// shownHits is how many events a search shows for a key, and for each place that has a type or an error.
	shownHits = 5
)

// searchPage has everything that a text can mean.
type searchPage struct {
	Text     string
	services []fleet.Service

	WithID    []*trail.Event
	OfKey     []*trail.Event // newest first
	Instances []instance
	Groups    []*status.Group // by their name, their topic, or the error of failing events
	Causes    []causeHit
	Events    []hit // by their type or error

	UnreadForType []string // tables that were not read to their end
}

// causeHit is a dead letter that stands for its cause.
type causeHit struct {
	Service string
	Error   string // the text that narrows the cause; empty if the search has found its type
	*inbox.Parked
}

// hit is an event in an outbox, or in a group's part of an inbox.
type hit struct {
	status.Place

	ID, Type, Key, State, Error string
}

// Found reports whether the search has any result.
func (p *searchPage) Found() bool {
	return p.foundExactly() || len(p.Groups)+len(p.Causes)+len(p.Events) > 0
}

func (p *searchPage) foundExactly() bool { return len(p.WithID)+len(p.OfKey)+len(p.Instances) > 0 }

// search looks for a text as an event's id, a key, a type, a part of an error, and a group's name.
func (c *console) search(q *request) error {
	p := &searchPage{Text: strings.TrimSpace(q.FormValue("q")), services: q.services()}
	err := p.find(q)
	// Ids and keys are exact, but some tools show a UUID in capitals.
	if lower := strings.ToLower(p.Text); err == nil && lower != p.Text && !p.foundExactly() && uuid.Validate(lower) == nil {
		p = &searchPage{Text: lower, services: p.services}
		err = p.find(q)
	}
	if err != nil {
		return err
	}
	return q.render(http.StatusOK, "search", "Search", p)
}

func (p *searchPage) find(q *request) error {
	if p.Text == "" {
		return nil
	}
	return errors.Join(p.findKey(q), p.findOthers(q))
}

func (p *searchPage) findKey(q *request) error {
	found, err := trail.ByKey(q.Context(), p.services, p.Text, "")
	if err != nil {
		return err
	}
	slices.Reverse(found.Events)
	p.OfKey = found.Events[:min(len(found.Events), shownHits)]
	p.Instances, err = q.instances(p.services, p.Text)
	return err
}

func (p *searchPage) findOthers(q *request) error {
	found, err := trail.ByID(q.Context(), p.services, p.Text, trail.Scope{Within: 1}) // the page shows no caused events
	if err != nil {
		return err
	}
	p.WithID = found.Events
	if report := q.c.watcher.Last(); report != nil {
		p.findGroups(report)
	}
	for i := range p.services {
		s := &p.services[i]
		if err := p.findInInbox(q.Context(), s); err != nil {
			return err
		}
		for _, box := range s.Outboxes {
			if err := p.findInOutbox(q.Context(), s.Name, box.Operator, q.scope().Whole); err != nil {
				return err
			}
		}
	}
	return nil
}

// matches reports whether the text is the name, or a part of the error.
func (p *searchPage) matches(name, failure string) bool {
	return strings.EqualFold(name, p.Text) || strings.Contains(strings.ToLower(failure), strings.ToLower(p.Text))
}

func (p *searchPage) findGroups(r *status.Report) {
	for _, g := range r.Groups {
		fails := slices.ContainsFunc(g.Failing.Causes, func(c status.Cause) bool { return p.matches("", c.Title) })
		if fails || p.matches(g.Group, "") || p.matches(g.Topic, "") {
			p.Groups = append(p.Groups, g)
		}
	}
}

// findInInbox adds each cause of matching dead letters once, and then other events that the inbox stores.
func (p *searchPage) findInInbox(ctx context.Context, s *fleet.Service) error {
	if s.Inbox == nil {
		return nil
	}
	letters, err := s.Inbox.LatestLetters(ctx, searchedLetters, searchedCauses)
	if err != nil {
		return err
	}
	waiting, err := trail.Ready(ctx, s.Inbox.Inbox, inbox.Filter{Limit: searchedLetters})
	if err != nil {
		return err
	}
	ofType, err := s.Inbox.Parked(ctx, inbox.Filter{Type: p.Text, Limit: shownHits, NoPayload: true})
	if err != nil {
		return err
	}
	all, causes, events := slices.Concat(letters, waiting, ofType), make(map[string]bool), make(map[int64]bool)
	for i := range all {
		switch e := &all[i]; {
		case !p.matches(e.Type, e.Reason):
		case e.State == inbox.StateDead && e.Cause != "":
			if !causes[e.Cause] {
				causes[e.Cause] = true
				found := causeHit{Service: s.Name, Parked: e}
				if !strings.EqualFold(e.Type, p.Text) {
					found.Error = p.Text
				}
				p.Causes = append(p.Causes, found)
			}
		case !events[e.Sequence] && len(events) < shownHits:
			events[e.Sequence] = true
			p.Events = append(p.Events, hit{status.Place{Service: s.Name, Topic: e.Topic, Group: e.Group}, e.ID, e.Type, e.Key, e.State, e.Reason})
		}
	}
	return nil
}

// findInOutbox adds the rows that the broker did not take, and the latest rows of a type.
func (p *searchPage) findInOutbox(ctx context.Context, service string, box *outbox.Operator, whole bool) error {
	at := status.Place{Service: service, Outbox: box.Name()}
	filters := []outbox.Filter{{State: outbox.StateFailed, Limit: searchedLetters}, {State: outbox.StateHeld, Limit: searchedLetters}}
	cut := false
	for _, state := range []string{"", outbox.StateScheduled} { // two tables
		last, err := box.Rows(ctx, outbox.Filter{State: state, Newest: true, Limit: 1})
		if err != nil && (state == "" || !dialect.TroubleOf(err).HidesTable()) {
			return err
		}
		if len(last) == 0 {
			continue
		}
		f := outbox.Filter{State: state, Type: p.Text, Newest: true, Limit: shownHits}
		if !whole && last[0].Sequence > searchedRows {
			f.After, cut = last[0].Sequence-searchedRows, true
		}
		filters = append(filters, f)
	}
	events := make(map[[2]string]bool)
	for _, f := range filters {
		rows, err := box.Rows(ctx, f)
		if err != nil {
			return err
		}
		for i := range rows {
			r := &rows[i]
			if name := [2]string{r.Topic, r.ID}; p.matches(r.Type, r.Error) && !events[name] && len(events) < shownHits {
				events[name] = true
				p.Events = append(p.Events, hit{at, r.ID, r.Type, r.Key, r.State, r.Error})
			}
		}
	}
	if cut && len(events) < shownHits {
		p.UnreadForType = append(p.UnreadForType, fmt.Sprintf("%s: only the latest %s rows were searched for the type", at.Where(), number(searchedRows)))
	}
	return nil
}
