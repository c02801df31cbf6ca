package console

import (
	"cmp"
	"context"
	"html/template"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/ops/fleet"
)

// maxTicked is how many letters a user may tick. Their numbers are in the address.
const maxTicked = 1000

// eventKind is the state of the events in a list, and what a page calls them.
type eventKind struct {
	Title, Noun string
	Decided     bool // by a redrive or a discard
}

var kinds = map[string]eventKind{
	inbox.StateDead:      {"Dead letters", "dead letter", true},
	inbox.StateStale:     {"Stale events", "stale event", true},
	inbox.StateDiscarded: {"Discarded dead letters", "discarded dead letter", false},
	inbox.StateHeld:      {"Blocked events", "blocked event", false},
	inbox.StateWaiting:   {"Waiting events", "waiting event", false},
}

// Amount writes a number of such events.
func (k eventKind) Amount(n int) string { return plural(n, k.Noun) }

// selection is an [inbox.Filter] as addresses and forms have it. Lists, exports, confirmations and orders
// all read it with [request.selection].
type selection struct {
	eventKind

	Service *fleet.Service
	Filter  inbox.Filter // without First and Ticked, so that a list can show the other letters too
	// AsOf and Filter.UpTo exclude the events that were stored after the list was shown.
	AsOf time.Time
	// Edited is true if the user has changed the filter since the list was shown.
	Edited bool

	// A redrive or discard requires exactly one of these.
	All    bool
	First  int
	Ticked []int64
}

var (
	// filterFields are the fields that a user can edit above a list.
	filterFields = []string{"error", "group", "topic", "type", "key", "since", "until"}
	// choiceFields choose events from a list, and boundFields freeze the list.
	choiceFields = []string{"all", "first", "n"}
	boundFields  = []string{"upto", "asof"}
)

// checkboxPrefix begins the name of each row's checkbox. The names are unique, because after Back a
// browser restores checkboxes with the same name by their position, which may be another row now.
const checkboxPrefix = "n:"

// texts returns the filter's texts by the names of their fields.
func (sel *selection) texts() map[string]*string {
	f := &sel.Filter
	return map[string]*string{
		"state": &f.State, "cause": &f.Cause, "error": &f.Error, "group": &f.Group, "topic": &f.Topic, "type": &f.Type, "key": &f.Key,
		"reason": &f.Reason,
	}
}

func (sel *selection) times() map[string]*time.Time {
	return map[string]*time.Time{"since": &sel.Filter.Since, "until": &sel.Filter.Until, "asof": &sel.AsOf}
}

func (q *request) selection() (sel selection, err error) {
	if err := q.readFilter(&sel); err != nil {
		return sel, err
	}
	f := &sel.Filter
	f.State, f.Cause, f.NoPayload = cmp.Or(f.State, inbox.StateDead), cmp.Or(f.Cause, q.FormValue("id")), true
	if sel.eventKind = kinds[f.State]; sel.Noun == "" {
		return sel, wrong("state is %.40q, want dead, stale, discarded, held or waiting.", f.State)
	}
	if sel.Edited = q.Form.Has("shown") && q.FormValue("shown") != sel.Shown(); sel.Edited {
		f.After, f.UpTo, sel.AsOf = 0, 0, time.Time{} // they belong to the previous list
	}
	return sel, q.readChoice(&sel)
}

func (q *request) readFilter(sel *selection) (err error) {
	for name, text := range sel.texts() {
		if *text, err = q.text(name); err != nil {
			return err
		}
	}
	for name, at := range sel.times() {
		if *at, err = q.time(name); err != nil {
			return err
		}
	}
	if sel.Filter.After, err = q.whole("after"); err != nil {
		return err
	}
	sel.Filter.UpTo, err = q.whole("upto")
	return err
}

func (q *request) readChoice(sel *selection) (err error) {
	sel.All = q.FormValue("all") != ""
	if text := strings.TrimSpace(q.FormValue("first")); text != "" {
		if sel.First, err = strconv.Atoi(text); err != nil || sel.First < 1 {
			return wrong("first is %.40q, want a number from 1.", text)
		}
	}
	sel.Ticked, err = q.ticked(checkboxPrefix)
	return err
}

// ticked returns the sequence numbers in the checkboxes whose names have this prefix, and in the fields
// whose name is the prefix without its colon.
func (q *request) ticked(prefix string) (all []int64, _ error) {
	for name, values := range q.Form {
		if !strings.HasPrefix(name+":", prefix) {
			continue
		}
		for _, text := range values {
			n, err := strconv.ParseInt(text, 10, 64)
			if err != nil || n <= 0 {
				return nil, wrong("%.40q is not the number of a dead letter.", text)
			}
			all = append(all, n)
		}
	}
	if all = slices.Compact(slices.Sorted(slices.Values(all))); len(all) > maxTicked {
		return nil, wrong("You have selected %d events, but the limit is %d. Filter the list instead.", len(all), maxTicked)
	}
	return all, nil
}

// choices returns in how many ways the user has chosen events.
func (sel *selection) choices() (n int) {
	for _, chosen := range []bool{sel.All, sel.First > 0, len(sel.Ticked) > 0} {
		if chosen {
			n++
		}
	}
	return n
}

// errEdited has the status of a list, because the user did nothing wrong.
var errEdited = refusal{http.StatusOK, "Nothing was done, because you changed the filter. Check the new list, and select again."}

// chosen returns the selection of an export, a redrive or a discard, which is about one service.
func (q *request) chosen() (sel selection, err error) {
	switch sel, err = q.selection(); {
	case err != nil:
	case sel.Edited && len(sel.Ticked) > 0:
		err = errEdited
	case sel.choices() > 1:
		err = wrong("Choose only one: individual %[1]ss, all %[1]ss, or the first ones.", sel.Noun)
	case sel.First > 0 && sel.Filter.State == inbox.StateStale:
		err = wrong("The first stale events may not be those with the lowest versions. Filter the list by key instead.")
	default:
		sel.Service, err = q.inbox()
	}
	return sel, err
}

// listFilter returns the filter for all events of the list.
func (sel *selection) listFilter() inbox.Filter {
	f := sel.Filter
	if f.State == inbox.StateDiscarded {
		f.DiscardedSince, f.DiscardedUntil, f.Since, f.Until = f.Since, f.Until, time.Time{}, time.Time{}
	}
	if f.Until.IsZero() || !sel.AsOf.IsZero() && sel.AsOf.Before(f.Until) {
		f.Until = sel.AsOf
	}
	return f
}

// read returns the first or the ticked events, or otherwise the whole list. See [inbox.Operator.Select]
// for seal.
func (sel *selection) read(ctx context.Context, seal string) (inbox.Selection, error) {
	f := sel.listFilter()
	if f.Limit = sel.First; len(sel.Ticked) > 0 {
		f = f.Only(sel.Ticked...)
	}
	return sel.Service.Inbox.Select(ctx, f, seal)
}

// Fields returns the fields from which [request.selection] reads the selection again, except the named ones.
func (sel *selection) Fields(except ...string) url.Values {
	v := url.Values{}
	if sel.Service != nil {
		v.Set("s", sel.Service.Name)
	}
	for name, text := range sel.texts() {
		if *text != "" {
			v.Set(name, *text)
		}
	}
	if sel.Filter.Key != "" {
		v.Set("key", keyField(sel.Filter.Key))
	}
	if sel.All {
		v.Set("all", "1")
	}
	for name, at := range sel.times() {
		if !at.IsZero() {
			v.Set(name, at.UTC().Format(time.RFC3339Nano)) // a duration would select other letters on the next page
		}
	}
	for name, numbers := range map[string][]int64{"after": {sel.Filter.After}, "upto": {sel.Filter.UpTo}, "first": {int64(sel.First)}, "n": sel.Ticked} {
		for _, n := range numbers {
			if n != 0 {
				v.Add(name, strconv.FormatInt(n, 10))
			}
		}
	}
	for _, name := range except {
		v.Del(name)
	}
	return v
}

// Link returns the address of the list, without the named fields.
func (sel *selection) Link(except ...string) template.URL {
	return template.URL("letters?" + sel.Fields(except...).Encode()) //nolint:gosec // Encode has escaped all values
}

// FilterValues returns the values of the [filterFields].
func (sel *selection) FilterValues() url.Values {
	v := sel.Fields()
	maps.DeleteFunc(v, func(name string, _ []string) bool { return !slices.Contains(filterFields, name) })
	return v
}

// Shown identifies the filter. A list's form contains it, which reveals an edit of the filter.
func (sel *selection) Shown() string { return sel.FilterValues().Encode() }

// HiddenFields returns the fields of a list's form that the user cannot edit.
func (sel *selection) HiddenFields() url.Values {
	return sel.Fields(slices.Concat(filterFields, choiceFields)...)
}

// ListLink returns the address of the current list, with nothing selected.
func (sel *selection) ListLink() template.URL {
	return sel.Link(slices.Concat(choiceFields, boundFields)...)
}

// UnfilteredLink is like ListLink, but also clears the filter.
func (sel *selection) UnfilteredLink() template.URL {
	return sel.Link(slices.Concat(filterFields, choiceFields, boundFields, []string{"reason", "after"})...)
}

// maxLinkedError is the length of the longest error that is put into an address.
const maxLinkedError = 1000

// WithError returns the address of the list's events that have exactly this error. It returns nothing
// if a form cannot contain the error.
func (sel *selection) WithError(text string) template.URL {
	if text == "" || len(text) > maxLinkedError || strings.ContainsAny(text, "\r\n") {
		return ""
	}
	narrowed := *sel
	narrowed.Filter.Reason = text
	return narrowed.Link(choiceFields...)
}

// WithCause returns the address of the list's events that have this cause, or nothing for an empty ID.
func (sel *selection) WithCause(id string) template.URL {
	if id == "" {
		return ""
	}
	narrowed := *sel
	narrowed.Filter.Cause = id
	return narrowed.Link(choiceFields...)
}

// shownTallies is how many distinct values a page shows.
const shownTallies = 10

// tallies are the largest counts of a selection.
type tallies struct {
	Shown []inbox.Tally
	Rest  int // events
	// ByCause is true if Shown counts causes instead of distinct errors.
	ByCause bool
}

// errorTallies counts the distinct errors of a selection. If they do not all fit, it counts causes,
// because errors that contain an ID occur once each, however large their problem is.
func errorTallies(found *inbox.Selection) tallies {
	t := largest(found.Errors, len(found.Sequences))
	if t.Rest > 0 && len(found.Causes) > 1 {
		t = largest(found.Causes, len(found.Sequences))
		t.ByCause = true
	}
	return t
}

func largest(all []inbox.Tally, events int) tallies {
	t := tallies{Shown: all[:min(len(all), shownTallies)], Rest: events}
	for _, shown := range t.Shown {
		t.Rest -= shown.Count
	}
	return t
}
