// Package promises says which promises of Seambus a transport lacks, and what depends on them. The
// start of a bus and `seambus check` show the same findings.
package promises

import (
	"fmt"
	"slices"
	"strings"

	"github.com/seambus/seambus/transport"
)

// Subscription says what a subscription needs from its transport.
type Subscription struct {
	Topic, Group string
	Inbox        bool
	Holds        bool // on_dead: hold
	Watches      bool // it copies the topic for bus.Watch
	Saga         bool // Group is the name of a saga
	Deadlines    bool // that saga has deadlines
}

// Finding describes one subject: the transport, a saga, a subscription, or the watchers of a topic.
type Finding struct{ Subject, Problem, Remedy string }

func (f Finding) String() string { return f.Subject + ": " + f.Problem + ": " + f.Remedy }

// Lacking returns a finding about the transport, and then those about subs. It returns none for a
// transport that keeps the order and knows its broker.
func Lacking(caps transport.Capabilities, subs ...Subscription) []Finding {
	var lacks []string
	if caps.Unordered {
		lacks = append(lacks, "events with the same key may be handled out of order, and a late versioned event is skipped as stale")
	}
	if caps.PlainPubSub {
		lacks = append(lacks, "a slow event may delay other keys", "the broker's lag and losses are unknown")
		if !caps.Durable {
			lacks = append(lacks, "events published without an outbox are lost when the process exits")
		}
	}
	if lacks == nil {
		return nil
	}
	found := []Finding{{fmt.Sprintf("transport %q", caps.Name), strings.Join(lacks, "; "), "see docs/reference/watermill.md"}}
	for _, s := range subs {
		for _, f := range s.findings(caps) {
			if !slices.Contains(found, f) { // a saga has several subscriptions
				found = append(found, f)
			}
		}
	}
	return found
}

func (s Subscription) findings(caps transport.Capabilities) (found []Finding) {
	add := func(applies bool, subject, problem, remedy string) {
		if applies {
			found = append(found, Finding{subject, problem, remedy})
		}
	}
	name := "subscription " + s.Topic + "/" + s.Group
	saga, watchers := fmt.Sprintf("saga %q", s.Group), fmt.Sprintf("watchers of topic %q", s.Topic)
	if caps.Unordered {
		add(s.Holds, name, "on_dead: hold cannot keep later events behind a dead letter", "use an ordered transport, or on_dead: pass")
		add(s.Saga, saga, "its steps may run out of order", "use an ordered transport, or make each step accept any order")
		add(s.Watches, watchers, "an older event may arrive last", "read the current state in the watcher, or use an ordered transport")
	}
	if caps.PlainPubSub {
		add(s.Deadlines, saga, "a deadline may pass while an earlier event waits on the broker", "use a transport that reports its lag, or handle late events")
		add(s.Watches, watchers, "bus.OnMissed is not called if the broker loses events", "let cached values expire")
		add(!s.Inbox, name, "a failing event may block all other keys until it is dead-lettered", "add an inbox")
	}
	return found
}
