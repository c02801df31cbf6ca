package system

import (
	"fmt"
	"slices"
)

// dividedGroups finds services that divide the events of a topic between them, but do not share an inbox.
func dividedGroups(services []Service) (found []Finding) {
	readers := readersOf(services)
	for i, a := range readers {
		for _, b := range readers[i+1:] {
			if f, ok := divided(a, b); ok {
				found = append(found, f)
			}
		}
	}
	return found
}

func divided(a, b reader) (_ Finding, found bool) {
	one, other := a.service, b.service
	withoutInbox := one.Inbox == "" || other.Inbox == ""
	switch {
	case a.at == b.at, one.InboxUnknown, other.InboxUnknown: // Unread says why
		return Finding{}, false
	case !withoutInbox && one.Inbox == other.Inbox:
		return Finding{}, false
	case withoutInbox && one.Name == other.Name: // processes of one service
		return Finding{}, false
	}
	shared := compareEnds(a.Ends, b.Ends, func(a, b End) bool { return a.Group == b.Group })
	if shared == no || shared == maybe && a.name() != b.name() {
		return Finding{}, false
	}
	f := a.finding("divided", b.at)
	both := fmt.Sprintf("%s and %s both have the subscription %s", one.File, other.File, a.name())
	if a.name() != b.name() {
		both = fmt.Sprintf("%s of %s and %s of %s are one group on the broker", a.name(), one.File, b.name(), other.File)
	}
	const (
		rename = "give each service its own group; if the files belong to one service, give them one inbox"
		retire = "if the group has moved, list it under retired in the file of its old service"
	)
	f.Text, f.Remedy = both+" and do not share an inbox, so each receives only some of the events", rename
	switch {
	case shared == maybe:
		f.Text = both + ", and it is unknown whether they use one broker"
		f.Remedy = "if they do, " + rename
	case a.active() != b.active():
		if a.active() {
			a, b = b, a
		}
		f.Text = fmt.Sprintf("%s has the subscription %s, and the inbox of %s has a record of %s, although that file does not list it and no process reports it",
			b.service.File, b.name(), a.service.File, a.name())
		f.Remedy = "if the group has moved, list it under retired in " + a.service.File + ", and don't start it there; otherwise " + rename
	case !a.active():
		f.Text = fmt.Sprintf("the inboxes of %s and %s both have a record of %s, and it is unknown which service runs it", one.File, other.File, a.name())
		f.Remedy = retire + "; otherwise " + rename
	case one.Inbox == "" && other.Inbox == "":
		f.Text = both + ", and without inboxes it is unknown whether they are one service"
		f.Remedy = "if they are not, give each its own group"
	case withoutInbox:
		f.Level = Warning
	case a.Declared && b.Declared, a.countedWith(b):
		f.Level = Critical
	default: // an inbox keeps the report of a killed process until the group starts there again
		f.Level = Warning
		f.Remedy += "; " + retire
	}
	return f, true
}

// countedWith reports whether the broker counts the processes of both inboxes as members.
func (r reader) countedWith(other reader) bool {
	both := max(r.Processes, 1) + max(other.Processes, 1)
	return slices.ContainsFunc(slices.Concat(r.Ends, other.Ends), func(e End) bool { return e.Members >= both })
}
