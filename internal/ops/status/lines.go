package status

import (
	"cmp"
	"errors"
	"net"
	"slices"
	"strings"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/internal/store/inboxstore"
)

// JSON and metrics have a problem for each place, because alerts select them by their labels. People need the
// cause: one database that is down gives one line, however many services, outboxes and groups use it.

// part is something of a service that a reading asks.
type part string

const (
	partInbox  part = "inbox"
	partOutbox part = "outbox"
	partBroker part = "broker"
)

// unread is a part that cannot be read.
type unread struct {
	Place

	part part
	err  error
}

func (u unread) problem() Problem {
	return Problem{u.Place, Critical, "unreachable", "The " + string(u.part) + " cannot be read: " + errtext.Clean(u.err)}
}

// cause returns a value that is equal for parts that fail for one reason.
func (u unread) cause() any {
	if lookup, ok := errors.AsType[*net.DNSError](u.err); ok {
		return lookup.Name
	}
	if call, ok := errors.AsType[*net.OpError](u.err); ok && call.Addr != nil {
		return call.Addr.String()
	}
	if trouble := dialect.TroubleOf(u.err); trouble == dialect.Unanswered || trouble == dialect.NotYet { // these name no server
		return trouble
	}
	root := u.err
	for errors.Unwrap(root) != nil {
		root = errors.Unwrap(root)
	}
	return [2]string{u.Service, root.Error()}
}

// cannotRead reports whether a part of a service cannot be read.
func (r *Report) cannotRead(service string) bool {
	return slices.ContainsFunc(r.unread, func(u unread) bool { return u.Service == service })
}

// Lines returns the problems for people, worst first. Parts that cannot be read for one reason share a line, and so
// do the silent processes of a service. Problems that only follow from another one are left out.
func (r *Report) Lines() (lines []Problem) {
	told := map[Problem]bool{noGroups: len(r.unread) > 0}
	byCause := make(map[any][]unread)
	var causes []any
	for _, u := range r.unread {
		cause := u.cause()
		if byCause[cause] == nil {
			causes = append(causes, cause)
		}
		byCause[cause] = append(byCause[cause], u)
		told[u.problem()] = true
	}
	for _, cause := range causes {
		lines = append(lines, lineOf(byCause[cause]))
	}
	for _, g := range r.Groups {
		for _, p := range g.Problems {
			told[p] = told[p] || g.follows(p)
		}
	}
	for _, p := range r.Problems {
		if p.Kind == "silent" {
			p = r.silentLine(p)
		}
		if !told[p] {
			lines = append(lines, p)
		}
		told[p] = told[p] || p.Kind == "silent"
	}
	return lines
}

// silentLine returns one line for the silent processes of all groups of p's service.
func (r *Report) silentLine(p Problem) Problem {
	var all []inboxstore.Silent
	for _, g := range r.Groups {
		if g.Service != p.Service {
			continue
		}
		for _, process := range g.silent {
			if !slices.Contains(all, process) {
				all = append(all, process)
			}
		}
		if len(g.silent) > 0 && g.Place != p.Place {
			p.Place = Place{Service: p.Service}
		}
	}
	slices.SortFunc(all, func(a, b inboxstore.Silent) int { return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Host, b.Host)) })
	p.Text = silentText(all)
	return p
}

// follows reports whether another line has the cause of a problem of g.
func (g *Group) follows(p Problem) bool {
	switch f := g.seenBy; p.Kind {
	case "unknown":
		return f.InboxErr != nil || f.Broker.Err != nil || f.Broker.Pending
	case "stalled":
		return f.InboxErr != nil
	case "stopped": // the runbook for a deleted queue begins with a stop
		return g.has("unreachable") && g.unread == nil
	}
	return false
}

// lineOf joins parts that have one cause.
func lineOf(all []unread) Problem {
	if len(all) == 1 {
		return all[0].problem()
	}
	var services, parts []string
	for _, u := range all {
		services, parts = append(services, u.Service), append(parts, string(u.part))
	}
	return unread{Place{Service: listOf(services)}, part(listOf(parts)), all[0].err}.problem()
}

// listOf returns each name once, as in "a, b and c".
func listOf(names []string) string {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	last := len(names) - 1
	if last == 0 {
		return names[0]
	}
	return strings.Join(names[:last], ", ") + " and " + names[last]
}
