// Package label has the words that the console and `seambus trace` show for states. JSON and metrics
// have shorter names, which are API and cannot change.
//
// A reader takes a word beside a group as the state of that group: "dead" would mean a dead consumer.
// So a word is either true of the group, or it names the events. A name that is clear has no entry.
package label

import (
	"cmp"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/events/fate"
	"github.com/seambus/seambus/internal/ops/trail"
	"github.com/seambus/seambus/internal/store/sagastore"
)

var (
	problems = map[string]string{
		"dead":        "has dead letters",
		"hung":        "handler hangs",
		"silent":      "a process is silent",
		"stale":       "has stale events",
		"missing":     "events missing",
		"refused":     "events refused",
		"unpublished": "events not published",
		"overdue":     "schedule overdue",
		"ahead":       "schedule suspended",
		"unchecked":   "not fully checked",
		"retrying":    "events waiting in the inbox",
		"blocked":     "saga deadlines blocked",
		"hooks":       "dead-letter hooks failed",
		"unreachable": "cannot be checked",
		"unverified":  "losses unknown",
		"divided":     "shares its events with another service",
		"unfed":       "cut off from its producer",
		"connections": "too many connections",
		"unencrypted": "receives unencrypted events",
		"leftover":    "left on another broker",
	}
	answers = map[fate.State]string{
		fate.Applied:   "handled",
		fate.IDDeleted: "too old to tell",
	}
	// stored has the answers for [fate.Stored], by the event's state in the inbox.
	stored = map[string]struct{ word, text string }{
		inbox.StateDead:  {"dead letter", "not handled: redrive or discard it"},
		inbox.StateHeld:  {"blocked event", "not handled: it is waiting behind other events"},
		inbox.StateStale: {"stale event", "not handled: it arrived after a later version of its key"},
	}
	steps = map[string]string{
		trail.Dead:    "dead letter",
		trail.Stale:   "stale event",
		trail.Stopped: "attempts ended",
		trail.Dropped: "duplicate dropped",
	}
	instances = map[sagastore.Status]string{
		sagastore.Waiting: "not started",
	}
)

// Problem returns the words for a kind of problem of a group or an outbox, or for a status of verify.
func Problem(kind string) string { return cmp.Or(problems[kind], kind) }

// Answer returns the words for what became of an event in a group.
func Answer(a trail.Answer) string {
	if s, ok := stored[a.Kind]; ok && a.State == fate.Stored {
		return s.word
	}
	return cmp.Or(answers[a.State], string(a.State))
}

// Reason returns the text that follows the words of [Answer]. It may be empty.
func Reason(a trail.Answer) string {
	if s, ok := stored[a.Kind]; ok && a.State == fate.Stored {
		return s.text
	}
	return a.Text
}

// Step returns the words for a kind of step in an event's history.
func Step(what string) string { return cmp.Or(steps[what], what) }

// Instance returns the words for the status of a saga's instance.
func Instance(status string) string { return cmp.Or(instances[sagastore.Status(status)], status) }
