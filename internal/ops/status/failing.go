package status

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/transport"
)

// Failing describes the events of a group whose latest attempt has failed, and that get another one.
// It leaves out dead letters, and events whose handler has asked for a later time.
type Failing struct {
	// Events is their number. If More is true, there are more than were counted.
	Events int  `json:"events"`
	More   bool `json:"more,omitempty"`
	// Unknown is true if no inbox shows the group's failures.
	Unknown bool `json:"unknown,omitempty"`
	// Since is when the earliest of them first failed.
	Since time.Time `json:"since,omitzero"`
	// Causes begin with the largest.
	Causes []Cause `json:"causes,omitempty"`
}

// Cause is an error that failing events share.
type Cause struct {
	// ID and Title are those of the inbox's causes.
	ID      string    `json:"id,omitempty"`
	Title   string    `json:"title"`
	Events  int       `json:"events"`
	Since   time.Time `json:"since,omitzero"`
	Example Example   `json:"example,omitzero"`
}

// Example names one event of a [Cause], and has its whole error. It is zero if no such event is known.
type Example = consume.Example

const (
	// failingFor is how long events must fail before this is a problem. Retries cure a short fault.
	failingFor = 5 * time.Second
	// severalEvents are enough to blame the group after one failure each, if it handles nothing.
	severalEvents = 3
	// curedAfter is how long after the latest failure a group that handles events counts as cured. Its
	// failed events may still wait for their next attempt.
	curedAfter = time.Minute
	// lastsFor is how long a weaker sign must last: a slow retry, or an outage that delays have caused.
	lastsFor = 30 * time.Second
)

// FailingFacts are what the inbox knows about the processes and the failing events of a subscription.
type FailingFacts struct {
	inboxstore.Failing

	Members []consume.Member
	Silent  []inboxstore.Silent

	// Denied is true if the user of the database may not read all of them.
	Denied bool
	// LastHandled is set if the ids of other groups hide it from the [inbox.Activity].
	LastHandled time.Time
}

// readFailing needs one statement, and more only for subscriptions with parked or failing events.
func (f *Facts) readFailing(ctx context.Context, in *inbox.Inbox) error {
	kind, err := dialect.For(in.DB())
	if err != nil {
		return err
	}
	inspector, err := inboxstore.NewInspector(in.DB())
	if err != nil {
		return err
	}
	subs := make([]inboxstore.Subscription, 0, len(f.Inbox)+len(f.Declared))
	for i := range f.Inbox {
		subs = append(subs, inboxstore.Subscription{Group: f.Inbox[i].Group, Topic: f.Inbox[i].Topic})
	}
	for _, sub := range f.Declared { // a new group is not in the inbox until a process has reached the broker
		if f.activity(sub) == nil {
			subs = append(subs, inboxstore.Subscription{Group: sub.Group, Topic: sub.Topic})
		}
	}
	reported, err := inboxstore.NewSummaries(in.DB(), kind).Reported(ctx, subs)
	denied := dialect.TroubleOf(err) == dialect.Denied
	if err != nil && !denied {
		return fmt.Errorf("inbox: read the failing events: %w", err)
	}
	f.Failing = make(map[transport.Subscription]FailingFacts)
	for _, sub := range subs {
		at := transport.Subscription{Topic: sub.Topic, Group: sub.Group}
		found := FailingFacts{Failing: reported[sub].Failing, Members: reported[sub].Members, Silent: reported[sub].Silent, Denied: denied}
		if err := found.read(ctx, inspector, sub, cmp.Or(f.activity(at), new(inbox.Activity))); dialect.TroubleOf(err) == dialect.Denied {
			found.Denied = true
		} else if err != nil {
			return fmt.Errorf("inbox: read the failing events of group %q: %w", sub.Group, err)
		}
		f.Failing[at] = found
	}
	return nil
}

func (f *FailingFacts) read(ctx context.Context, inspector *inboxstore.Inspector, sub inboxstore.Subscription, a *inbox.Activity) error {
	if a.Waiting > 0 {
		parked, err := inspector.FailingParked(ctx, sub)
		if err != nil {
			return err
		}
		f.Add(parked)
	}
	healthy := len(f.Causes) == 0 && !slices.ContainsFunc(f.Members, func(m consume.Member) bool { return !m.Healthy() })
	if healthy || !a.LastHandled.IsZero() {
		return nil
	}
	ago, found, err := inspector.LastHandled(ctx, sub)
	if found {
		f.LastHandled = time.Now().Add(-ago)
	}
	return err
}

// judgeFailing sets g.Failing, and adds a problem if the failures last.
func (g *Group) judgeFailing(f FailingFacts, in *inbox.Activity, handled, now time.Time) {
	var all inboxstore.Failure
	g.Failing = Failing{More: f.More && len(f.Causes) > 0, Unknown: g.Inbox == nil || f.Denied}
	for i := range f.Causes {
		c := &f.Causes[i]
		all.Add(c)
		g.Failing.Causes = append(g.Failing.Causes, Cause{c.Cause, c.Title, c.Events, c.First.UTC(), c.Example})
	}
	g.Failing.Events, g.Failing.Since = all.Events, all.First.UTC()

	// The delays of an event grow, so its next failure may come after twice the time of all earlier ones.
	cured := handled.After(all.Last) && now.Sub(all.Last) > curedAfter && now.Sub(all.Last) > 2*all.Last.Sub(all.First)
	if f.Denied && all.Events == 0 && g.waited > backlogLimit {
		g.note(Warning, "unchecked", "Events are waiting, but their failures could not be read. Grant this user SELECT on seambus_rates and seambus_parked.")
	}
	if all.Events == 0 || now.Sub(all.First) < failingFor || cured || in.Pause != nil {
		return
	}
	repeats := !all.Repeated.IsZero() && now.Sub(all.Repeated) >= failingFor
	// During a rollout the old release still handles events, so only the newest failing event counts.
	handlesNothing := handled.Before(all.Newest) && now.Sub(handled) >= failingFor
	// Erased events look like handled ones, but they end no outage.
	works := func(m consume.Member) bool { return m.Outage == nil }
	handlesNothing = handlesNothing || len(f.Members) > 0 && !slices.ContainsFunc(f.Members, works)
	othersWait := all.Events > 1 || g.Lag > 1 // a single event says nothing about its group
	switch {
	case handlesNothing && (repeats && othersWait || all.Events >= severalEvents):
		g.note(Critical, "failing", "The group is failing, and handles no events. "+g.Failing.text()+" "+advice(f.Causes[0].Class, f.Causes[0].Unavailable))
	case repeats, handlesNothing && g.work.events > 0 && now.Sub(all.Newest) >= lastsFor: // a slow retry may fail only much later
		g.note(Warning, "failing", g.Failing.text())
	}
}

// advice says what to do about a group that handles nothing, by the kind of its errors.
func advice(class string, unavailable bool) string {
	const pause = "Pause the group, so that its events do not become dead letters. "
	switch {
	case unavailable:
		return "The handler reports that a dependency is unavailable. Restore the dependency; the events wait until then."
	case class == event.ClassTimeout:
		return pause + "Then check what the handler is waiting for, or raise its timeout."
	default:
		return pause + "Then fix the cause, or roll back the release that introduced it."
	}
}

// judgeTroubles adds a warning for what a process reports, and no failing event shows: failures of watchers,
// and an outage that began with delays or with errors of the inbox's database.
func (g *Group) judgeTroubles(in *inbox.Activity, handled, now time.Time) {
	for i := range g.Processes {
		if g.has("failing") {
			return
		}
		m := &g.Processes[i]
		if t := m.Watchers; t != nil && t.Gap {
			g.noteTrouble(t, 1, "Watchers in "+m.Host+" may have missed events", consume.GapRemedy)
			return
		} else if t != nil {
			g.noteTrouble(t, 1, "Events have not reached a watcher in "+m.Host, "Fix the watcher; these events are not redelivered to it.")
			return
		}
		t := m.Outage
		nothingWaits := g.Lag == 0 && !g.uncounted
		if t == nil || in.Pause != nil || nothingWaits || now.Sub(t.Since) < lastsFor || handled.After(t.Last) && now.Sub(t.Last) > curedAfter {
			continue
		}
		remedy := "Fix the cause; the events wait until then."
		if t.Unavailable {
			remedy = advice("", true)
		}
		g.noteTrouble(t, int(max(g.Lag, 1)), "Every attempt in "+m.Host+" has failed", remedy)
	}
}

// judgeSilent names the processes that no longer reach the inbox's database.
func (g *Group) judgeSilent() {
	if len(g.silent) > 0 {
		g.note(Warning, "silent", silentText(g.silent))
	}
}

func silentText(all []inboxstore.Silent) string {
	const mostNamed = 5
	var names []string
	for _, p := range all[:min(len(all), mostNamed)] {
		names = append(names, p.Host+" since "+p.Since.UTC().Format(time.RFC3339))
	}
	text := "A process has lost its database connection, or was killed: " + names[0] + ". If it is still running, check its /readyz and logs."
	if len(all) > 1 {
		text = fmt.Sprintf("%d processes have lost their database connection, or were killed, including "+
			"%s. If they are still running, check their /readyz and logs.",
			len(all), strings.Join(names, ", "))
	}
	return text
}

func (g *Group) noteTrouble(t *consume.Trouble, events int, what, remedy string) {
	g.Trouble = &Cause{Title: inboxstore.CauseTitle(t.Example.Error), Events: events, Since: t.Since.UTC(), Example: t.Example}
	if t.Example.Error == "" {
		g.Trouble.Title = "see the service's logs"
	}
	g.note(Warning, "failing", fmt.Sprintf("%s since %s. The cause: %s. %s", what, g.Trouble.Since.Format(time.RFC3339), g.Trouble.Title, remedy))
}

// Causes returns the causes of the failing events, after that of the group's trouble if it has one.
func (g *Group) Causes() []Cause {
	if g.Trouble == nil {
		return g.Failing.Causes
	}
	return append([]Cause{*g.Trouble}, g.Failing.Causes...)
}

func (f *Failing) text() string {
	count := fmt.Sprintf("%d events have", f.Events)
	switch {
	case f.More:
		count = fmt.Sprintf("%d or more events have", f.Events)
	case f.Events == 1:
		count = "1 event has"
	}
	text, largest := count+" failed since "+f.Since.Format(time.RFC3339)+".", f.Causes[0]
	if len(f.Causes) == 1 {
		return text + " The cause: " + largest.Title + "."
	}
	return text + fmt.Sprintf(" The most common cause accounts for %d of them: %s.", largest.Events, largest.Title)
}
