package system

import (
	"fmt"
	"slices"
	"strings"

	"github.com/seambus/seambus/internal/safetext/spelling"
)

// writer is a topic that a service's relay has in its outbox.
type writer struct {
	service *Service
	at      int
	topic   string
}

func (w writer) ends() []End { return w.service.Sends[w.topic] }

// flow has both sides of the given services.
type flow struct {
	readers []reader
	writers []writer
	relays  []writer // one for each service that publishes, without a topic
}

// unfedSubscriptions finds subscriptions that do not get what a given service publishes to their topic.
func unfedSubscriptions(services []Service) (found []Finding) {
	all := flow{readers: readersOf(services)}
	for i := range services {
		all.addRelay(services, i)
	}
	for _, r := range all.readers {
		published := false
		for _, w := range all.writers {
			if w.topic != r.Topic {
				continue
			}
			published = true
			if f, ok := all.judge(w, r); ok {
				found = append(found, f)
			}
		}
		if published {
			continue
		}
		if f, ok := all.secondGroup(r); ok {
			found = append(found, f)
		} else if f, ok := all.misspelt(r); ok {
			found = append(found, f)
		} else if f, ok := all.outOfReach(r); ok {
			found = append(found, f)
		}
	}
	unread := func(at int) bool { return len(services[at].Unread) > 0 } // its own finding has the cause
	return slices.DeleteFunc(found, func(f Finding) bool { return f.Level == Unknown && slices.ContainsFunc(f.Services, unread) })
}

// addRelay adds what a service publishes. A file with relay: false counts only if no other file relays its
// outbox, because `seambus relay` may run with it.
func (all *flow) addRelay(services []Service, at int) {
	s := &services[at]
	var topics []string
	publishes := false
	for _, box := range s.Outboxes {
		relays := func(other Outbox) bool { return other.Relays && other.ID == box.ID }
		if box.Relays || !slices.ContainsFunc(services, func(other Service) bool { return slices.ContainsFunc(other.Outboxes, relays) }) {
			publishes = true
			topics = append(topics, box.Topics...)
		}
	}
	if publishes {
		all.relays = append(all.relays, writer{service: s, at: at})
	}
	slices.Sort(topics)
	for _, topic := range slices.Compact(topics) {
		all.writers = append(all.writers, writer{s, at, topic})
	}
}

// reaches says whether what is published to these ends arrives at r. A queue gets messages from its topic,
// and on SQS also directly.
func reaches(ends []End, r reader) answer {
	return compareEnds(ends, r.Ends, func(to, from End) bool { return to.Topic == from.Topic || to.Topic == from.Group })
}

const useSNS = "without SNS a topic has only one group: set fanout: sns in the files of its producers and consumers, and run `seambus create`"

// remedyFor says how events that are published to these ends can reach r.
func remedyFor(to []End, r reader) string {
	const same = "give both files the same broker, prefix and names"
	switch {
	case slices.ContainsFunc(to, End.withoutSNS) && slices.ContainsFunc(r.Ends, func(e End) bool { return e.Kind == "sqs" }):
		return same + "; " + useSNS
	case slices.ContainsFunc(slices.Concat(to, r.Ends), func(e End) bool { return e.Kind == "sql" }):
		return same + "; the sql transport requires one database and schema for all services"
	}
	return same
}

// judge compares a producer and a subscription that use the same name for a topic.
func (all *flow) judge(w writer, r reader) (_ Finding, found bool) {
	// If no file lists a group, it is not known which of the services that share its inbox runs it.
	fedThroughInbox := func(other reader) bool { return !r.Declared && other.sameAs(r) && reaches(w.ends(), other) == yes }
	reached := reaches(w.ends(), r)
	if reached == yes || slices.ContainsFunc(all.readers, fedThroughInbox) {
		return Finding{}, false
	}
	groups, listed := all.groupsOf(w, r)
	read := len(groups) > 0
	fed := slices.ContainsFunc(all.writers, func(other writer) bool { return reaches(other.ends(), r) == yes })
	if reached == no && read && fed { // two systems use the same names
		return Finding{}, false
	}
	f := r.finding("unfed", w.at)
	f.Remedy = remedyFor(w.ends(), r)
	to, from := namesOf(w.ends()), namesOf(r.Ends)
	if reached == no && to == from {
		from = "another destination with that name"
	}
	f.Text = fmt.Sprintf("%s publishes %s to %s, and %s of %s reads %s", w.service.File, w.topic, to, r.name(), r.service.File, from)
	if len(w.ends()) == 0 {
		f.Remedy = fmt.Sprintf("add %s to the queues of the transport in %s, or set fanout in both files", r.name(), w.service.File)
	}
	// The subscription may belong to a second system, whose producer has not published yet. That may be
	// its own service.
	secondSystem := read && (slices.Contains(groups, r.Group) || slices.ContainsFunc(all.relays, func(other writer) bool {
		return reaches(other.service.Sends[r.Topic], r) != no
	}))
	second, lacksSNS := all.secondGroup(r)
	switch {
	case reached == maybe:
		f.Text += "; it is unknown whether these are the same"
		f.Remedy = "if events do not arrive, " + f.Remedy
	case r.active() && r.Starved && !fed && !secondSystem:
		f.Level = Critical
		f.Text += "; so the group cannot receive these events, and it has no others"
	case lacksSNS:
		return second, true
	case r.active() && listed && !read:
		f.Level = Warning
		f.Text += "; so neither this group nor another one receives these events"
	default:
		f.Text += "; it is unknown whether the group needs these events"
		f.Remedy = "if it does, " + f.Remedy
	}
	return f, true
}

// groupsOf returns the groups that get the events of w. listed is true if there can be no others.
func (all *flow) groupsOf(w writer, r reader) (groups []string, listed bool) {
	for _, other := range all.readers {
		if reaches(w.ends(), other) != no {
			groups = append(groups, other.Group)
		}
	}
	listed = true
	for _, e := range w.ends() {
		listed = listed && e.Groups != nil
		for group, members := range e.Groups {
			if leftBehind := group == r.Group && members == 0; !leftBehind {
				groups = append(groups, group)
			}
		}
	}
	return groups, listed
}

// secondGroup reports a queue of SQS without events and without a producer, whose topic has another group.
// A relay can always send to the queues of its own service, so that relay does not count.
func (all *flow) secondGroup(r reader) (_ Finding, found bool) {
	direct := func(one reader) bool { return one.active() && slices.ContainsFunc(one.Ends, End.withoutSNS) }
	feeds := func(w writer) bool { return w.at != r.at && reaches(w.service.Sends[r.Topic], r) != no }
	if !direct(r) || !r.Starved || slices.ContainsFunc(all.relays, feeds) {
		return Finding{}, false
	}
	for _, other := range all.readers {
		if other.Topic == r.Topic && other.Group != r.Group && direct(other) {
			f := r.finding("unfed", other.at)
			f.Level, f.Remedy = Warning, useSNS
			f.Text = fmt.Sprintf("%s of %s has no events, and %s of %s reads the same topic on SQS", r.name(), r.service.File, other.name(), other.service.File)
			return f, true
		}
	}
	return Finding{}, false
}

// misspelt reports a subscription without events whose topic is similar to a published one that its group does not read.
func (all *flow) misspelt(r reader) (_ Finding, found bool) {
	for _, w := range all.writers {
		read := slices.ContainsFunc(all.readers, func(other reader) bool { return other.Topic == w.topic && other.Group == r.Group })
		if read || spelling.Nearest(r.Topic, []string{w.topic}) == "" {
			continue
		}
		f := r.finding("unfed", w.at)
		f.Text = fmt.Sprintf("it is unknown who publishes to %s of %s: it has no events, and %s publishes %s", r.name(), r.service.File, w.service.File, w.topic)
		f.Remedy = "if one of the names is misspelled, correct it; otherwise add the file of its producer"
		return f, r.active() && r.Starved
	}
	return Finding{}, false
}

// outOfReach reports a subscription that no other given service could feed. Before the first event, the
// files do not tell which of them is its producer, if any.
func (all *flow) outOfReach(r reader) (_ Finding, found bool) {
	var files []string
	var to []End
	for _, w := range all.relays {
		if w.at == r.at {
			continue
		}
		if reaches(w.service.Sends[r.Topic], r) != no {
			return Finding{}, false
		}
		files = append(files, w.service.File)
		to = append(to, w.service.Sends[r.Topic]...)
	}
	f := r.finding("unfed")
	f.Text = fmt.Sprintf("it is unknown who publishes to %s of %s: it reads %s, and events of %s cannot reach it",
		r.name(), r.service.File, namesOf(r.Ends), strings.Join(files, " and "))
	f.Remedy = "add the file of its producer; if that is among these, " + remedyFor(to, r)
	if reaches(r.service.Sends[r.Topic], r) != no && len(r.service.Outboxes) > 0 {
		f.Remedy = "if the service records these events itself, such as the deadlines of a saga, nothing is wrong; otherwise " + f.Remedy
	}
	return f, r.active() && r.Starved && len(files) > 0
}

func namesOf(ends []End) string {
	if len(ends) == 0 {
		return "no queue"
	}
	names := make([]string, len(ends))
	for i, e := range ends {
		names[i] = e.Name
	}
	return strings.Join(names, " and ")
}
