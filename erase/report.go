package erase

import (
	"context"
	"fmt"
	"slices"

	"github.com/seambus/seambus/internal/safetext/errtext"
)

// Report is the result of an erasure. It contains no event content.
type Report struct {
	// Complete is true if the last search found no content in the given tables, and there are no Doubts.
	Complete bool   `json:"complete"`
	Items    []Item `json:"items"`
	// Brokers contains human-readable descriptions of what the brokers still store, and for how
	// long.
	Brokers []string `json:"brokers,omitempty"`
	// Doubts are human-readable descriptions of what could not be checked, and what to do about it.
	Doubts []string `json:"doubts,omitempty"`
}

// Item is an event or, if Saga is set, a saga instance.
type Item struct {
	Saga   string `json:"saga,omitempty"`
	Topic  string `json:"topic,omitempty"`
	Source string `json:"source,omitempty"`
	ID     string `json:"id"`
	Key    string `json:"key,omitempty"`
	Type   string `json:"type,omitempty"`
	Result Result `json:"result"`
	// Places contains the states before the erasure.
	Places []Place `json:"places"`
}

// Result is the outcome of an erasure for an [Item].
type Result string

// The results.
const (
	Erased     Result = "erased"      // by this order or an earlier one
	WouldErase Result = "would erase" // in a dry run
	Kept       Result = "kept"        // it needs Order.Unhandled, or has appeared in the last search
)

// Place is an outbox, log, group or saga that has an item or expects it.
type Place struct {
	Service string `json:"service"`
	Name    string `json:"name"` // for example "outbox" or "group shipping"
	State   string `json:"state"`
	// Unhandled is true if erasing the item here needs Order.Unhandled.
	Unhandled bool `json:"unhandled,omitempty"`
}

func (s *search) report(ctx context.Context) *Report {
	r := &Report{Complete: true, Items: []Item{}, Brokers: s.describeBrokers(ctx)}
	for _, it := range s.selected() {
		places := it.places
		switch {
		case it.left() == nil:
			if it.Result = Erased; it.before != nil {
				places = it.before
			}
		case !s.mayErase(it):
			it.Result = Kept
		case s.DryRun:
			it.Result = WouldErase
		default:
			it.Result = Kept
			s.doubtf("new events or copies are still arriving: stop their producer and run the erasure again")
		}
		for _, p := range places {
			if !slices.Contains(it.Places, p.Place) {
				it.Places = append(it.Places, p.Place)
			}
		}
		r.Items, r.Complete = append(r.Items, it.Item), r.Complete && it.Result == Erased
	}
	r.Doubts, r.Complete = s.doubts, r.Complete && s.doubts == nil
	return r
}

func (s *search) doubtf(format string, args ...any) {
	if text := errtext.Clean(fmt.Errorf(format, args...)); !slices.Contains(s.doubts, text) {
		s.doubts = append(s.doubts, text)
	}
}
