package console

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/ops/fleet"
)

const causesPerPage = 20

// causeList is one service's causes.
type causeList struct {
	Service *fleet.Service
	Causes  []inbox.Cause
	Later   bool   // this is not the first page
	Next    string // the cause after which the next page begins
}

// dead shows the dead letters grouped by cause, the largest cause first.
func (c *console) dead(q *request) error {
	services, err := q.listed()
	if err != nil {
		return err
	}
	var lists []causeList
	for i := range services {
		s := &services[i]
		if s.Inbox == nil {
			continue
		}
		list := causeList{Service: s, Later: q.FormValue("after") != ""}
		if err := list.read(q.Context(), q.FormValue("after")); err != nil {
			return err
		}
		lists = append(lists, list)
	}
	slices.SortStableFunc(lists, func(a, b causeList) int { return b.largest() - a.largest() })
	return q.render(http.StatusOK, "dead", "Dead letters", lists)
}

// read reads one page. The first page has the largest causes. The others follow in the order of their ids.
func (l *causeList) read(ctx context.Context, after string) error {
	in, since := l.Service.Inbox.Inbox, time.Now().Add(-time.Hour)
	largest, err := in.LargestCauses(ctx, since, causesPerPage)
	if err != nil {
		return err
	}
	if after == "" {
		if l.Causes = largest; len(largest) == causesPerPage {
			l.Next = "0" // before all ids
			return nil
		}
	}
	others, err := in.Causes(ctx, after, since, causesPerPage)
	if len(others) == causesPerPage {
		l.Next = others[len(others)-1].ID
	}
	l.Causes = append(l.Causes, slices.DeleteFunc(others, func(c inbox.Cause) bool {
		return slices.ContainsFunc(largest, func(shown inbox.Cause) bool { return shown.ID == c.ID })
	})...)
	slices.SortStableFunc(l.Causes, func(a, b inbox.Cause) int { return cmp.Compare(b.Count, a.Count) })
	return err
}

// largest returns the number of letters of the first cause.
func (l *causeList) largest() int {
	if len(l.Causes) == 0 {
		return 0
	}
	return l.Causes[0].Count
}

// note saves a user's note about a cause.
func (c *console) note(q *request) error {
	s, err := q.inbox()
	if err != nil {
		return err
	}
	id, link := q.PostFormValue("id"), strings.TrimSpace(q.PostFormValue("link"))
	note := inbox.CauseNote{By: q.user.Name, Text: strings.TrimSpace(q.PostFormValue("note")), Link: link}
	if link != "" && !strings.HasPrefix(link, "https://") && !strings.HasPrefix(link, "http://") {
		return wrong("The link must begin with https:// or http://.")
	}
	if link != "" && note.Text == "" {
		return wrong("Enter a note for the link. To remove the note, empty both fields.")
	}
	if err := s.Inbox.NoteCause(q.Context(), id, note); err != nil {
		return err
	}
	return q.redirect("cause?" + url.Values{"s": {s.Name}, "id": {id}}.Encode())
}
