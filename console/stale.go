package console

import (
	"net/http"

	"github.com/seambus/seambus/inbox"
)

// stalePage lists the stale events of a group.
type stalePage struct {
	Service, Group string
	Events         []inbox.Parked
	Next           int64
}

func (c *console) stale(q *request) error {
	s, err := q.inbox()
	if err != nil {
		return err
	}
	after, err := q.whole("after", 0)
	if err != nil {
		return err
	}
	p := stalePage{Service: s.Name, Group: q.FormValue("group")}
	p.Events, err = s.Inbox.Parked(q.Context(), inbox.Filter{Group: p.Group, State: inbox.StateStale, After: after, Limit: lettersPerPage, NoPayload: true})
	if err != nil {
		return err
	}
	if len(p.Events) == lettersPerPage {
		p.Next = p.Events[len(p.Events)-1].Sequence
	}
	return q.render(http.StatusOK, "stale", "Stale events", p)
}
