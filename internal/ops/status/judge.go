package status

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/recurrence"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/transport"
)

// How long an event may wait in an outbox, and for a group. An alert adds a minute to groupLimit, and
// must fire within five.
const (
	outboxLimit = time.Minute
	groupLimit  = 3 * time.Minute
)

// Judge decides what is wrong. Only what was seen can be fine.
func Judge(services []Facts, now time.Time) *Report {
	r := new(Report)
	var groups []*Group
	for i := range services {
		f := &services[i]
		r.judgeService(f)
		subs := f.subscriptions()
		for sub := range f.Broker.Groups {
			subs[sub] = true
		}
		for sub := range subs {
			if !slices.Contains(f.Retired, sub) {
				groups = append(groups, judgeGroup(f, sub, now))
			}
		}
	}
	r.Groups = linesOf(groups)
	slices.SortStableFunc(r.Outboxes, func(a, b *Outbox) int { return cmp.Compare(b.Level, a.Level) })
	slices.SortStableFunc(r.Groups, func(a, b *Group) int {
		return cmp.Or(cmp.Compare(b.Level, a.Level), cmp.Compare(a.Where(), b.Where()))
	})
	for _, g := range r.Groups {
		r.Add(g.Problems...)
		r.unread = append(r.unread, g.unread...)
	}
	if len(r.Groups) == 0 {
		r.Add(noGroups)
	}
	return r
}

var noGroups = Problem{Place{}, Unknown, "unknown", "No consumer group is known, so it is unknown whether events are handled. Add the consumers' config files."}

func (r *Report) judgeService(f *Facts) {
	at := Place{Service: f.Service}
	for _, u := range []unread{{at, partInbox, f.InboxErr}, {at, partBroker, f.Broker.Err}} {
		if u.err != nil {
			r.Add(u.problem())
			r.unread = append(r.unread, u)
		}
	}
	if f.Broker.Pending {
		r.Add(Problem{at, Unknown, "unknown", "The broker has not answered yet."})
	}
	for i := range f.Outboxes {
		box := judgeOutbox(f.Service, &f.Outboxes[i])
		r.Outboxes = append(r.Outboxes, box)
		r.Add(box.Problems...)
		if box.Err != nil {
			r.unread = append(r.unread, unread{box.Place, partOutbox, box.Err})
		}
	}
}

func judgeOutbox(service string, f *OutboxFacts) *Outbox {
	o := &Outbox{Place: Place{Service: service, Outbox: f.Name}, OutboxFacts: *f}
	switch {
	case f.Err != nil:
		o.Add(unread{o.Place, partOutbox, f.Err}.problem())
	case f.Backlog:
		o.Add(Problem{o.Place, Warning, "backlog", "Events are waiting behind a backlog with the same key, which is published sequentially. Other keys are not affected."})
	case len(f.Refusals) > 0:
		for _, topic := range slices.Sorted(maps.Keys(f.Refusals)) {
			o.Add(Problem{o.Place, Critical, "unpublished", fmt.Sprintf("Events of topic %q are not being published. Check that a relay is running. Its last attempt: %s",
				topic, f.Refusals[topic])})
		}
	case f.Oldest > outboxLimit:
		o.Add(Problem{o.Place, Critical, "unpublished", "Events are not being published. Check that a relay is running, and see its logs: the broker may be down, or the " +
			"connection pool may be full (max_open). With relay: false, another process must relay the outbox."})
	case f.Untimed:
		o.Add(Problem{o.Place, Unknown, "unknown", "A row without a timestamp is waiting. Check that a relay is running."})
	}
	if f.Failed > 0 {
		o.Add(Problem{o.Place, Critical, "refused", "Events cannot be published. See seambus outbox list --state failed."})
	}
	if f.Err == nil && f.SchedulesErr != nil {
		o.Add(Problem{o.Place, Unknown, "unknown", "Its schedules cannot be read: " + errtext.Clean(f.SchedulesErr)})
	}
	for _, s := range f.Schedules {
		if f.Err == nil && s.Late > outboxLimit {
			o.Add(Problem{o.Place, Critical, "overdue", fmt.Sprintf("The schedule %q was due at %s, but recorded no event. Check that its service, %q, is "+
				"running. If the schedule was removed from that service, set off: true for it.", s.Name, s.Next.Format(time.RFC3339), s.Source)})
		}
	}
	for _, s := range f.Ahead {
		o.Add(Problem{o.Place, Warning, "ahead", fmt.Sprintf("The schedule %q records nothing until %s, because the database's clock has gone back; %s",
			s.Name, time.Unix(s.Done, 0).UTC().Format(time.RFC3339), recurrence.AheadRemedy(f.Prefix, s.Source, s.Name))})
	}
	return o
}

func judgeGroup(f *Facts, sub transport.Subscription, now time.Time) *Group {
	g := &Group{Place: Place{Service: f.Service, Topic: sub.Topic, Group: sub.Group}, Inbox: f.activity(sub), declared: slices.Contains(f.Declared, sub)}
	now = cmp.Or(f.InboxAsked, now) // a group must not look idle for the time that later reads took
	g.seenBy, g.Parked = f, f.Parked[sub]
	in := cmp.Or(g.Inbox, new(inbox.Activity))
	broker, asked := f.Broker.Groups[sub]
	if !asked || broker.Err != nil || broker.MovedTo != "" {
		broker.GroupState = unknownState
	}
	g.judgeBroker(&broker)
	g.measure(&broker, in)
	// With an inbox, only a handled event is progress. The lag also falls if an event is parked for a retry.
	failing := f.Failing[sub]
	progress := cmp.Or(in.LastHandled, failing.LastHandled)
	if g.Inbox == nil {
		progress = broker.Advanced
	}
	g.Processes, g.silent, g.work = failing.Members, failing.Silent, workOf(failing.Members)
	g.judgeOverdue(progress)
	g.judgeFlow(in, progress, now)
	g.addInbox(in)
	g.judgeFailing(failing, in, progress, now)
	g.judgeTroubles(in, progress, now)
	g.judgeSilence(progress, now)
	g.judgeBacklog(f.Busiest[sub])
	if f.InboxErr != nil {
		g.Lag, g.Oldest = -1, -1
	}
	if g.Level < Unknown {
		g.judgeGaps(in)
	}
	g.judgeTransaction(broker.GroupState)
	g.judgeCopies(broker.Copies)
	g.judgeSilent()
	g.judgeEncryption()
	// This is only a warning, because the user of a healthy service may lack the right for the search.
	if broker.MissingErr != nil && broker.Err == nil {
		g.note(Warning, "unchecked", "Could not check whether the group's topic, queue and binding exist: "+errtext.Clean(broker.MissingErr))
	}
	return g
}

func (g *Group) judgeBroker(broker *GroupFacts) {
	// Nothing shows that such a group has ever run, and judgeFlow says that it is stopped.
	mayBeNew := g.Inbox == nil && broker.Members == 0
	switch {
	case broker.MovedTo != "":
		g.note(Unknown, "unknown", "The group has moved to transport "+broker.MovedTo+", which this config file does not list for the topic. Use the service's current config file.")
	case broker.Unprepared:
		g.note(Unknown, "unknown", "The group's new broker is missing "+broker.Missing+". Run seambus create with the config files of all services before you deploy them.")
	case broker.Missing != "" && g.isNew() && broker.Members <= 0:
		broker.Members = 0 // a broker cannot count the members of a missing queue
	case broker.Missing != "" && !mayBeNew:
		g.note(Critical, "unreachable", "The broker is missing "+broker.Missing+", so the group misses events. If it was deleted, events may be lost: "+
			"see docs/operations/restore.md#the-broker-has-lost-its-data. Otherwise run seambus create.")
	case broker.Err != nil:
		g.unread = []unread{{g.Place, partBroker, broker.Err}}
		g.Add(g.unread[0].problem())
	case broker.Skipped != nil:
		g.note(Unknown, "unknown", "Events may be waiting on another broker: "+errtext.Clean(broker.Skipped))
	}
}

// lacksDatabase reports whether the inbox has a problem that may also stop the service's processes. The command
// may read a replica on purpose, so a read-only server counts only for a group whose processes have not signed off.
func (f *Facts) lacksDatabase(sub transport.Subscription) bool {
	return f.InboxErr != nil && !dialect.TroubleOf(f.InboxErr).HidesTable() || f.InboxReadOnly && len(f.Failing[sub].Members) > 0
}

// isNew reports whether the service's file lists the group, and its inbox has no record of it.
func (g *Group) isNew() bool {
	return g.declared && g.Inbox == nil && g.seenBy.HasInbox && g.seenBy.InboxErr == nil
}

// measure takes each figure from the best source: the broker, the reports of processes, or outboxes and inbox.
func (g *Group) measure(broker *GroupFacts, in *inbox.Activity) {
	g.GroupState = broker.GroupState
	if r := in.Reported; r != nil && g.Members < 0 && broker.MovedTo == "" {
		if g.Members = r.Members; g.Lag < 0 && r.Members > 0 {
			g.GroupState = *r
		}
	}
	g.waited = g.Oldest - g.InTransaction
	if broker.Copies != noCopies { // the messages that were left out may be more than copies
		g.Lag, g.Oldest, g.ageDoubt = cmp.Or(g.Lag, -1), -1, mayBeCopies
	}
	if g.Oldest >= 0 {
		return
	}
	if age := broker.Age; age != nil {
		g.waited = max(g.waited, age.Oldest)
		g.repaired = age.Repaired
		g.ageDoubt = age.Doubt
		if g.Estimated = age.Doubt == ""; g.Estimated {
			g.Oldest = max(g.waited, age.Repaired)
			if g.uncounted = g.Lag < 0; g.uncounted {
				g.Lag = age.Lacking
			}
			return
		}
	}
	if broker.Lag > 0 { // a lag that stands still gives no age, but it shows a stall
		moved := slices.MaxFunc([]time.Time{broker.Since, broker.Advanced, in.LastHandled}, time.Time.Compare)
		g.waited = max(g.waited, broker.At.Sub(moved))
	}
}

func (g *Group) note(level Level, kind, text string) { g.Add(Problem{g.Place, level, kind, text}) }

func (g *Group) has(kind string) bool {
	return slices.ContainsFunc(g.Problems, func(p Problem) bool { return p.Kind == kind })
}

func (g *Group) judgeFlow(in *inbox.Activity, progress, now time.Time) {
	progresses, works := now.Sub(progress) <= groupLimit, g.work.events > 0
	orLost := ""
	if g.Estimated {
		orLost = " They may also be lost: see seambus verify."
	}
	switch {
	case in.Pause != nil:
		g.note(Warning, "paused", "An operator has paused the group.")
	case g.Members == 0:
		g.judgeNoMembers(in)
	case g.has("stalled"), g.has("hung") && g.Lag+int64(in.Waiting) <= int64(g.work.overdue): // a process has said why
	case g.Parked.ForBackfill:
		g.note(Critical, "stalled", "Events have waited in the inbox for more than 3 minutes for a backfill or a repair, "+
			"and no progress was seen. If that command was interrupted, run it again.")
	case g.Parked.Stuck && !works:
		g.note(Critical, "stalled", "Events have waited in the inbox for more than 3 minutes, and no progress was "+
			"seen. Check seambus waiting list, and the service's /readyz and logs.")
	case g.waited > groupLimit && works:
		g.judgeLongCalls(now)
	case g.waited > groupLimit && progresses:
		g.note(Warning, "behind", "The group is handling events, but some have waited for more than 3 minutes."+orLost)
	case g.waited > groupLimit && !g.owned(): // a broker knows neither pauses nor long calls
		g.note(Unknown, "unknown", "Events have waited for more than 3 minutes, and it is unknown whether the group is paused, stalled or in a long "+
			"handler call. Add its service's config file. If the service has no inbox, list the group under subscriptions.")
	case g.waited > groupLimit:
		g.note(Critical, "stalled", "Events have waited for more than 3 minutes, and no progress was seen. Check the service's /readyz and logs."+orLost)
	case g.Parked.Draining && in.Dead == 0:
		g.note(Warning, "behind", "The group is working through a backlog in its inbox, such as that of a slow key. Some events have waited for more than 3 minutes.")
	case in.Oldest > groupLimit && in.Dead == 0 && g.Parked.Blocked == 0:
		g.note(Warning, "retrying", "Events have waited in the inbox for more than 3 minutes for a retry, a delay or a backfill.")
	case g.repaired > groupLimit && in.Dead == 0:
		g.note(Warning, "retrying", "Events stored by a repair were published more than 3 minutes ago, and have not been handled yet. See seambus waiting list.")
	}
}

// judgeNoMembers explains why the broker reports no live members.
func (g *Group) judgeNoMembers(in *inbox.Activity) {
	switch {
	case g.seenBy.lacksDatabase(transport.Subscription{Topic: g.Topic, Group: g.Group}):
		g.note(Unknown, "unknown", "It is unknown whether the group has live members, because a process that loses its database may disconnect from the broker.")
	case !g.owned():
		g.note(Critical, "stopped", "The group has no live members on this service's broker. If it belongs to another service, add that service's "+
			"config file, which shows whether the group is paused or retired. Otherwise start the service. If the topic has "+
			"moved to another broker, check that all producers have moved, and see seambus log remove.")
	case g.runningHost(in) != "":
		g.note(Critical, "stopped", "The group has no live members on the broker, but "+g.runningHost(in)+" has just reported to the inbox. "+
			"Unless that process was killed in the last 90 seconds, it is running and cannot reach the broker or join the group. "+
			"Check its /readyz and logs, and its broker address, credentials and network. "+
			"If its database was restored, that report may be from the backup: run seambus verify --repair first.")
	case g.isNew():
		g.note(Critical, "stopped", "The group has no live members, and its inbox has no record of it. If the group is new, "+
			"start its service after seambus create, and after its backfill if it needs one.")
	case !g.declared: // an inbox also remembers the groups that have left its service
		g.note(Critical, "stopped", "The group has no live members. If it was removed or has moved to another service, don't start it here: "+
			"list it under retired in this service's config file. Otherwise start its service. If its database was restored "+
			"or the broker has lost data, run seambus verify --repair first.")
	default:
		g.note(Critical, "stopped", "The group has no live members. Start its service. If its database was restored "+
			"or the broker has lost data, run seambus verify --repair first.")
	}
}

// runningHost returns a process that still reports to the inbox, or an empty string.
func (g *Group) runningHost(in *inbox.Activity) string {
	if in.Reported != nil && in.Reported.Members <= 0 {
		return ""
	}
	for i := range g.Processes {
		if host := g.Processes[i].Host; !slices.ContainsFunc(g.silent, func(s inboxstore.Silent) bool { return s.Host == host }) {
			return host
		}
	}
	return ""
}

// judgeTransaction is about events that the group cannot read. The other rules leave their age out.
func (g *Group) judgeTransaction(broker transport.GroupState) {
	if broker.InTransaction > 0 && broker.Oldest > groupLimit {
		g.note(Warning, "behind", "An external producer's open transaction is blocking events, some of them older than 3 minutes. The "+
			"group receives them when that transaction ends. Check the topic's transactional producers.")
	}
}

func (g *Group) addInbox(in *inbox.Activity) {
	if g.Lag >= 0 {
		g.Lag += int64(in.Waiting)
	}
	if g.Oldest >= 0 {
		g.Oldest = max(g.Oldest, in.Oldest)
	}
	if in.Dead > 0 {
		g.note(Critical, "dead", deadText(in, g.Parked))
	}
	if g.Parked.FailedHooks > 0 {
		g.note(Warning, "hooks", hooksText(in, g.Parked.FailedHooks))
	}
	if g.Parked.Blocked > 0 {
		g.note(Warning, "blocked", blockedText(&g.Parked))
	}
	if in.Stale > 0 {
		g.note(Warning, "stale", "The group has stale events that were not handled. Redrive or discard them.")
	}
}

func (g *Group) judgeGaps(in *inbox.Activity) {
	switch {
	case g.Lag < 0 && g.ageDoubt != "":
		g.note(Unknown, "unknown", "The group's lag is unknown. "+g.ageDoubt)
	case g.Lag < 0:
		g.note(Unknown, "unknown", "The group's lag is unknown: the transport does not report lag, or the broker or the inbox was not read.")
	case g.Members < 0:
		g.note(Unknown, "unknown", "The group's members are unknown. On this broker, tracking them requires a bus with an inbox, and privileges on seambus_rates.")
	case g.Oldest < 0:
		g.note(Unknown, "unknown", strings.TrimSpace("The age of the group's events is unknown. "+g.ageDoubt))
	case in.Partial && g.Level == Fine:
		g.note(Unknown, "unknown", "The group has too many events in the inbox to check them all.")
	}
}

// withoutRepeats drops a group that a service only sees because it shares tables or a broker with the
// group's own service. A group with a problem that the other line lacks stays.
func withoutRepeats(all []*Group) (kept []*Group) {
	rank := func(g *Group) int { return slices.Index([]bool{g.declared, g.Inbox != nil, true}, true) }
	slices.SortStableFunc(all, func(a, b *Group) int { return rank(a) - rank(b) })
	for _, g := range all {
		if g.declared || !slices.ContainsFunc(kept, g.repeats) {
			kept = append(kept, g)
		}
	}
	return kept
}

func (g *Group) repeats(other *Group) bool {
	if g.Topic != other.Topic || g.Group != other.Group {
		return false
	}
	if g.Inbox == nil { // only the broker names it, and a broker knows neither pauses nor long calls
		works := g.Members > 0 && other.work.events > 0
		return g.Level == Fine || other.Level != Fine || works || g.Level < Critical && g.inChangeOf(other)
	}
	return slices.EqualFunc(g.Problems, other.Problems, func(a, b Problem) bool { return a.Kind == b.Kind })
}
