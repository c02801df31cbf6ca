package console

import (
	"cmp"
	"context"
	"html/template"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/safetext/input"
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
	First   int          // letters; zero means all
	Ticked  []int64
}

// texts returns the filter's texts by the names of their fields.
func (sel *selection) texts() map[string]*string {
	f := &sel.Filter
	return map[string]*string{
		"state": &f.State, "cause": &f.Cause, "error": &f.Error, "group": &f.Group, "topic": &f.Topic, "type": &f.Type, "key": &f.Key,
	}
}

func (sel *selection) times() map[string]*time.Time {
	return map[string]*time.Time{"since": &sel.Filter.Since, "until": &sel.Filter.Until}
}

func (q *request) selection() (sel selection, err error) {
	for name, text := range sel.texts() {
		if *text = q.FormValue(name); !utf8.ValidString(*text) || strings.ContainsRune(*text, 0) {
			return sel, wrong("%s is %.40q, want text in UTF-8 without a zero byte.", name, *text)
		}
	}
	for name, at := range sel.times() {
		if *at, err = input.Time(strings.TrimSpace(q.FormValue(name)), time.Now().Truncate(time.Second)); err != nil {
			return sel, wrong("%s: %v.", name, err)
		}
	}
	f := &sel.Filter
	f.State, f.Cause, f.NoPayload = cmp.Or(f.State, inbox.StateDead), cmp.Or(f.Cause, q.FormValue("id")), true
	if sel.eventKind = kinds[f.State]; sel.Noun == "" {
		return sel, wrong("state is %.40q, want dead, stale, discarded, held or waiting.", f.State)
	}
	if f.After, err = q.whole("after"); err != nil {
		return sel, err
	}
	if f.UpTo, err = q.whole("upto"); err != nil {
		return sel, err
	}
	if text := strings.TrimSpace(q.FormValue("first")); text != "" {
		if sel.First, err = strconv.Atoi(text); err != nil || sel.First < 1 {
			return sel, wrong("first is %.40q, want a number from 1. Leave it empty for all dead letters.", text)
		}
	}
	for _, text := range q.Form["n"] {
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil || n <= 0 {
			return sel, wrong("%.40q is not the number of a dead letter.", text)
		}
		sel.Ticked = append(sel.Ticked, n)
	}
	if sel.Ticked = slices.Compact(slices.Sorted(slices.Values(sel.Ticked))); len(sel.Ticked) > maxTicked {
		return sel, wrong("You have selected %d dead letters, but the limit is %d. Filter the list instead.", len(sel.Ticked), maxTicked)
	}
	return sel, nil
}

// chosen returns the selection of an export or an order, which is about one service.
func (q *request) chosen() (sel selection, err error) {
	if sel, err = q.selection(); err != nil {
		return sel, err
	}
	if sel.First > 0 && len(sel.Ticked) > 0 {
		return sel, wrong("You have selected dead letters, and also entered how many to take from the top. Choose one of the two.")
	}
	if sel.First > 0 && sel.Filter.State == inbox.StateStale {
		return sel, wrong("The first stale events may not be those with the lowest versions. Filter the list by key instead.")
	}
	sel.Service, err = q.inbox()
	return sel, err
}

// read returns the first or the ticked letters, or otherwise all of the list. See [inbox.Operator.Select]
// for seal.
func (sel *selection) read(ctx context.Context, seal string) (inbox.Selection, error) {
	f := sel.Filter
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

// maxErrorField is the longest error that fits the field for it.
const maxErrorField = 500

// WithError returns the address of the list narrowed to an error, or nothing if a form cannot hold the error.
func (sel *selection) WithError(text string) template.URL {
	if text == "" || len(text) > maxErrorField || strings.ContainsAny(text, "\r\n") {
		return ""
	}
	narrowed := *sel
	narrowed.Filter.Error = text
	return narrowed.Link("n", "first")
}

// shownTallies is how many distinct values a page shows.
const shownTallies = 10

// tallies are the largest counts of a selection.
type tallies struct {
	Shown []inbox.Tally
	Rest  int // events
}

func largest(all []inbox.Tally, events int) tallies {
	t := tallies{Shown: all[:min(len(all), shownTallies)], Rest: events}
	for _, shown := range t.Shown {
		t.Rest -= shown.Count
	}
	return t
}

// whole returns a number that is not negative, or zero if the field is empty.
func (q *request) whole(name string) (int64, error) {
	text := strings.TrimSpace(q.FormValue(name))
	if text == "" {
		return 0, nil
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 0 {
		return 0, wrong("%s is %.40q, want a whole number.", name, text)
	}
	return n, nil
}
