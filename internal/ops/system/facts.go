// Package system finds the mistakes that no single configuration shows. [Collect] reads a [Service] from
// each [Source] (collect.go, brokers.go), and the pure function [Compare] judges them. The commands and
// the console only describe the sources, and show the findings. [Losses] finds deleted parts of brokers.
//
// There are four rules:
//
//  1. A topic and group have one inbox (inboxes.go).
//  2. Each subscription can get what the given producers publish (feeds.go).
//  3. All pools on one server fit into its limits (pools.go).
//  4. A retired subscription has no pending event in its inbox (retired.go).
//
// The facts have no URLs, because two URLs can name one database or broker. They have ids that the
// servers have given.
//
// The given files may be only a part of a system, or may belong to several systems that use the same
// names. So a rule reports a mistake only if no such explanation is likely, and otherwise [Unknown].
package system

import (
	"slices"

	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/transport"
)

// Service has the facts about one configuration file.
type Service struct {
	// Name is the key service. Several files may have the same one, or none.
	Name string
	File string
	// Unread says why some of the facts are missing.
	Unread []Unread

	// Inbox identifies the tables of the inbox. It is empty if there is none, or if InboxUnknown is true.
	Inbox         string
	InboxUnknown  bool
	Subscriptions []Subscription
	// Stranded are the retired subscriptions that have pending events in the inbox.
	Stranded []Stranded

	Outboxes []Outbox
	// Sends says where a relay with this file publishes a topic. It has the topics of Outboxes, and those
	// of all starved subscriptions. A topic has no end if the transport has no queue for it.
	Sends map[string][]End

	Pools []dbschema.Pool
}

// Unread is a part of a service that could not be read.
type Unread struct {
	Part string
	Err  error
}

// Subscription is one that the file or the inbox names.
type Subscription struct {
	transport.Subscription
	// Ends has two entries during a change of broker.
	Ends []End
	// Declared is true if the file lists it. Otherwise it may have moved to another service.
	Declared bool
	// Known is true if the inbox has a record of it. InMemory is true if it runs now, on a broker in its process.
	Known, InMemory bool
	// Processes is the number of processes that report to the inbox.
	Processes int
	// Starved is true if neither its inbox nor its broker has any event for it.
	Starved bool
}

func (s *Subscription) active() bool { return s.Declared || s.Processes > 0 }

func (s *Subscription) name() string { return s.Topic + "/" + s.Group }

// Outbox is an outbox of a service.
type Outbox struct {
	ID     string // of its tables
	Relays bool
	Topics []string // of its latest rows
}

// End is the place on one broker to which a relay publishes, or from which a group reads.
type End struct {
	// Identity is zero if the broker has not told it.
	transport.Identity
	// Transport is the broker's name in the service, and Kind its scheme.
	Transport, Kind string
	// Name describes the place for people.
	Name string
	// Members is the broker's count for the group, or less than 1.
	Members int
	// Groups has the number of members of each group of the topic. It is nil if the broker lists no groups.
	Groups map[string]int
}

func (e End) known() bool { return e.Topic != "" }

// withoutSNS reports whether e is a queue of SQS to which producers send directly.
func (e End) withoutSNS() bool { return e.Kind == "sqs" && e.known() && e.Topic == e.Group }

// Level says how certain and how bad a finding is.
type Level int

// The levels.
const (
	// Unknown is not a mistake. It must not change an exit code, because a right system can cause it.
	Unknown Level = iota
	Warning
	Critical
)

// Finding is a mistake, or something that could not be compared.
type Finding struct {
	Level Level
	// Kind is a problem of docs/tables/problems.md.
	Kind string
	// Services are the positions of the services that the finding is about.
	Services []int
	// Subscription is zero if the finding is not about one.
	transport.Subscription
	// Transport is the name of the broker in the first of the services. It is empty if the finding is about none.
	Transport string
	// Text names the files.
	Text, Remedy string
	// Unsubscribed is set by [Losses] if the group's queue exists, but is not subscribed to its SNS topic.
	// A switch from direct sending looks the same as a deleted subscription.
	Unsubscribed bool
}

func (f Finding) String() string { return f.Text + ": " + f.Remedy }

// Compare returns the findings about the services, worst first.
func Compare(services []Service) []Finding {
	var all []Finding
	for i := range services {
		for _, u := range services[i].Unread {
			why := u.Part + ": " + errtext.Clean(u.Err)
			all = append(all, Finding{Services: []int{i}, Text: services[i].File + " was not fully compared with the other services", Remedy: why})
		}
	}
	all = slices.Concat(all, strandedEvents(services), dividedGroups(services), unfedSubscriptions(services), fullServers(services))
	slices.SortStableFunc(all, func(a, b Finding) int { return int(b.Level - a.Level) })
	return all
}

// answer is the result of a comparison of two identities.
type answer int

const (
	no answer = iota
	maybe
	yes
)

// compareEnds returns the best answer for any pair of ends. same compares two known ones.
func compareEnds(these, those []End, same func(a, b End) bool) (best answer) {
	for _, a := range these {
		for _, b := range those {
			switch {
			case !a.known() || !b.known():
				best = max(best, maybe)
			case !same(a, b):
			case a.Address != b.Address:
				best = max(best, maybe)
			default:
				return yes
			}
		}
	}
	return best
}

// reader is a subscription with its service.
type reader struct {
	*Subscription
	service *Service
	at      int
}

// readersOf returns the subscriptions of all services. If services share an inbox, each finds the groups of
// the others there. Such a group belongs to the files that list it, if there are any.
func readersOf(services []Service) []reader {
	var all []reader
	for i := range services {
		for j := range services[i].Subscriptions {
			all = append(all, reader{&services[i].Subscriptions[j], &services[i], i})
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(r reader) bool {
		return !r.Declared && slices.ContainsFunc(all, func(other reader) bool { return other.Declared && other.sameAs(r) })
	})
}

// finding returns an unknown finding about r and these other services.
func (r reader) finding(kind string, others ...int) Finding {
	f := Finding{Kind: kind, Services: append([]int{r.at}, others...), Subscription: r.Subscription.Subscription}
	if len(r.Ends) > 0 {
		f.Transport = r.Ends[len(r.Ends)-1].Transport
	}
	return f
}

// sameAs reports whether both are one subscription of one inbox.
func (r reader) sameAs(other reader) bool {
	return r.Subscription.Subscription == other.Subscription.Subscription && r.service.Inbox != "" && r.service.Inbox == other.service.Inbox
}
