package console

import (
	"net/http"

	"github.com/seambus/seambus/inbox"
)

// stalePage lists the stale events of a service, or of one of its groups.
type stalePage struct {
	Service, Group string
	Events         []inbox.Parked
	Next           int64
}

func (c *console) stale(q *request) error {
	after, err := q.whole("after", 0)
	if err != nil {
		return err
	}
	var lists []stalePage
	for _, s := range c.services {
		if s.Inbox == nil || q.Form.Has("s") && s.Name != q.FormValue("s") {
			continue
		}
		p := stalePage{Service: s.Name, Group: q.FormValue("group")}
		p.Events, err = s.Inbox.Parked(q.Context(), inbox.Filter{Group: p.Group, State: inbox.StateStale, After: after, Limit: lettersPerPage, NoPayload: true})
		if err != nil {
			return err
		}
		if len(p.Events) == lettersPerPage {
			p.Next = p.Events[len(p.Events)-1].Sequence
		}
		lists = append(lists, p)
	}
	return q.render(http.StatusOK, "stale", "Stale events", lists)
}
