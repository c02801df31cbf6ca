package system

import (
	"fmt"
	"slices"

	"github.com/seambus/seambus/transport"
)

// KindStranded is the kind of a finding about [Stranded] events. Until they are gone, the subscription
// counts as a stopped group, so that the alert for such groups fires.
const KindStranded = "stopped"

// Stranded is a retired subscription whose inbox has pending events. The broker will not deliver them again.
// Stale events are not pending, because the group has decided against handling them.
type Stranded struct {
	transport.Subscription

	Waiting, Dead int
	// Runs is true if a process of the subscription still reports to the inbox.
	Runs bool
}

// strandedEvents reports each [Stranded] subscription once per inbox, unless it has moved to a service with the same inbox.
func strandedEvents(services []Service) (found []Finding) {
	readers := readersOf(services)
	for i := range services {
		s := &services[i]
		for _, left := range s.Stranded {
			r := reader{&Subscription{Subscription: left.Subscription}, s, i}
			if slices.ContainsFunc(readers, func(other reader) bool { return other.Declared && other.sameAs(r) }) ||
				slices.ContainsFunc(found, func(f Finding) bool {
					return f.Subscription == left.Subscription && services[f.Services[0]].Inbox == s.Inbox
				}) {
				continue
			}
			f := r.finding(KindStranded)
			f.Text = fmt.Sprintf("%s is retired, but the inbox of %s still contains its events (dead letters: %d, retrying or blocked: %d)",
				r.name(), s.File, left.Dead, left.Waiting)
			if left.Runs {
				f.Text += ", and a process still runs it"
				f.Remedy = "if that process belongs to another service, add its config file; otherwise let it finish these events before you stop it"
			} else {
				f.Level = Critical
				f.Text += ", and nothing will handle them"
				f.Remedy = "to handle them, stop the group in any other service, run it in this one again, and redrive the dead letters; " +
					"to drop them, run `seambus waiting give-up` and then `seambus deadletter discard --with-blocked`; " +
					"see docs/operations/groups.md#empty-the-inbox-of-a-retired-group"
			}
			found = append(found, f)
		}
	}
	return found
}
