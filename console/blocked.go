package console

import (
	"context"
	"slices"

	"github.com/seambus/seambus/inbox"
)

// blockedPrefix is like [checkboxPrefix], for the blocked events on a confirmation page.
const blockedPrefix = "blocked:"

// blockedEvents are the events that a discard releases, unless the user discards them too.
type blockedEvents struct {
	Count int
	Seal  string
	Rows  []letterRow // the first ones
}

func (ch *choice) blockedEvents(ctx context.Context) (b blockedEvents, _ error) {
	found, err := ch.Service.Inbox.SelectBlocked(ctx, ch.Found.Sequences, inbox.Filter{NoPayload: true}, "")
	if b.Count, b.Seal = len(found.Sequences), found.Seal; err != nil || b.Count == 0 {
		return b, err
	}
	b.Rows, err = ch.rows(ctx, found.Filter, lettersPerPage)
	return b, err
}

// chosenBlocked returns the filter for the blocked events that the user has selected on the
// confirmation page, or nil if there are none.
func (q *request) chosenBlocked(ch *choice) (*inbox.Filter, error) {
	ticked, err := q.ticked(blockedPrefix)
	all, seal := q.PostFormValue("all-blocked") != "", q.PostFormValue("blocked-seal")
	switch {
	case err != nil, !all && len(ticked) == 0:
		return nil, err
	case all && len(ticked) > 0:
		return nil, wrong("Choose only one: individual blocked events, or all of them.")
	case seal == "" || ch.Action != "discard":
		return nil, wrong("The confirmation form is invalid. Select the dead letters in a list first.")
	}
	found, err := ch.Service.Inbox.SelectBlocked(q.Context(), ch.Found.Sequences, inbox.Filter{}, seal)
	if !all {
		found.Filter = found.Filter.Only(slices.DeleteFunc(ticked, func(n int64) bool { return !slices.Contains(found.Sequences, n) })...)
	}
	return &found.Filter, err
}
