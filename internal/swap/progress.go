package swap

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/broker"
)

// Progress is where a group reads a topic, and how far it is in its latest change. The Route stays
// after the change, because members with different configurations run together during a rollout.
// Times are in microseconds since 1970.
type Progress struct {
	broker.Route
	// Since is when the group began. Earlier changes do not concern it.
	Since int64 `json:"since"`
	// Arrived is when the group had passed the change before this one.
	Arrived int64 `json:"arrived,omitempty"`
	// Entered is when a member had first subscribed to both transports, or had returned to the new one.
	Entered int64 `json:"entered,omitempty"`
	// Resumed is when a member last subscribed to both transports again. Until then the group may have
	// read only the old one. It is [math.MaxInt64] if the member that started last does so.
	Resumed int64 `json:"resumed,omitempty"`
	// Left is true if a member reads only the new transport, and LeftUntil is when its lease ends; see
	// source.go. Left without a lease lasts.
	Left      bool  `json:"left,omitempty"`
	LeftUntil int64 `json:"left_until,omitempty"`
	// Passed is when the gate of a producer last opened in this change.
	Passed int64 `json:"passed,omitempty"`
	// OldOnly is the source of an event that came after that, and only on the old transport.
	OldOnly string `json:"old_only,omitempty"`
	// Dropped is true if an event came only on the new transport.
	Dropped bool `json:"dropped,omitempty"`
	// Open and Closed are the gates that the group has met.
	Open   []Change `json:"open,omitempty"`
	Closed []Change `json:"closed,omitempty"`
	// Ended has the changes whose last copies the group has read only on the new transport.
	Ended []Ending `json:"ended,omitempty"`

	handled bool // nothing is stored yet, and the group is known to have handled events of the topic
}

// maxGates limits each list of gates, because producers choose the marks.
const maxGates = 500

// enter applies the configuration of a member that has subscribed.
func (p *Progress) enter(want broker.Route) {
	now := time.Now().UnixMicro()
	switch {
	case want.Force:
		*p = Progress{Route: broker.Route{Transport: want.Transport}, Since: now}
	case want == broker.Route{Transport: p.From}:
		p.Resumed, p.Left, p.LeftUntil = math.MaxInt64, false, 0
	case want.From == "":
		p.Resumed = min(p.Resumed, now)
	case want == p.Route: // a producer may have taken both steps while the group was down
		p.Open, p.Resumed = without(p.Open, Change{}), now
		p.Left = p.Left && (p.LeftUntil != 0 || p.dropped()) // otherwise nothing shows that such a member still runs
	case p.Lacks(want.From) == nil, p.Route == broker.Route{Transport: want.Transport}: // or it has begun on the new one by mistake
		if want.From == p.Transport {
			p.Arrived = max(p.Arrived, p.Passed)
		}
		open := slices.DeleteFunc(p.Open, func(c Change) bool { return !c.Follows })
		*p = Progress{Route: want, Since: p.Since, Arrived: p.Arrived, Entered: now, Open: open}
	}
}

// Lacks says why the group would miss events if it read only this transport, or returns nil.
func (p *Progress) Lacks(name string) error {
	switch {
	case !p.Uses(name):
		return fmt.Errorf("the group has read the topic from %s, and may not have finished it there: %s", p.Transport, remedy(p.Transport, name))
	case name == p.From && p.dropped():
		return fmt.Errorf("a producer no longer publishes to %s: %s", p.From, remedy(p.From, p.Transport))
	case name == p.Transport && p.From != "" && (p.Passed == 0 || p.OldOnly != ""):
		return fmt.Errorf("%w: %s", p.Waits(), remedy(p.From, name))
	}
	return nil
}

// AfterRestore ends each advice to add from. A restored database looks like one that has skipped a step.
const AfterRestore = "; but if this database was restored from a backup older than a finished change of broker, " +
	"keep the transport, run seambus verify --repair, and deploy the topic once with force: true"

func remedy(from, to string) string {
	return fmt.Sprintf("configure the topic with transport: %s, from: %s", to, from) + AfterRestore
}

// Waits says why the group still needs the old transport, or returns nil.
func (p *Progress) Waits() error {
	switch {
	case p.From == "":
		return nil
	case len(p.Closed) > 0:
		return fmt.Errorf("the group is not known to have finished the earlier events on %s", p.From)
	case p.OldOnly != "":
		return fmt.Errorf("events from %q arrived only on %s", p.OldOnly, p.From)
	case p.Passed == 0:
		return fmt.Errorf("no producer is known to publish to %s yet", p.Transport)
	}
	return nil
}

// Misses says why a group that reads only c.To must not handle the messages of c, or returns nil.
//
// An outbox that has not found earlier events of a quiet topic may still have published some. So only
// a group that has passed a change believes it.
func (p *Progress) Misses(c Change) error {
	if !c.Follows && max(p.Passed, p.Arrived) != 0 || c.Began <= p.Since || slices.Contains(p.Open, c) {
		return nil
	}
	return fmt.Errorf("a producer has moved to %s, and the group is not known to have finished its earlier events on %s: %s",
		c.To, c.From, remedy(c.From, c.To))
}

// refuses says why a member with the route want must not handle a message of the transport on now, or
// returns nil.
func (p *Progress) refuses(want broker.Route, on string, m mark) error {
	switch c, moving := m.gate(), want.From != "" && want == p.Route; {
	case want.Force:
		return nil
	case !moving && p.Lacks(on) != nil:
		return p.Lacks(on)
	case on == p.Transport && p.leftOver(on, m) && slices.Contains(p.Closed, Change{}):
		if moving {
			return errGateClosed
		}
		return fmt.Errorf("%w: %s", p.Waits(), remedy(p.From, on))
	case !moving, on == p.From:
		return p.Misses(c)
	case slices.Contains(p.Open, c) && (c != Change{} || len(p.Closed) == 0):
		return nil // a message without a mark may belong to any change
	case !p.leadsHere(c):
		return fmt.Errorf("a producer has moved from %s to %s, but the group is moving from %s to %s: follow the same steps, with the same transport names, in all services", c.From, c.To, p.From, p.Transport)
	}
	return errGateClosed
}

var errGateClosed = errors.New("the gate is closed")

// leadsHere reports whether the events from before c are finished when those on p.From are.
func (p *Progress) leadsHere(c Change) bool {
	return c.From == p.From && c.To == p.Transport || c.Began <= max(p.Since, p.Arrived)
}

// learn returns what a message shows about the producers, as a change of p. It returns nil if the
// message shows nothing new.
func (p *Progress) learn(on, source string, m mark) func(*Progress) {
	switch c := m.gate(); {
	case on == p.From:
		if m.other() != p.Transport && (p.OldOnly == "" || slices.Contains(p.Open, Change{})) {
			return func(p *Progress) { p.OldOnly, p.Open = source, without(p.Open, Change{}) }
		}
	case !slices.Contains(p.Open, c) && !slices.Contains(p.Closed, c) && p.leadsHere(c) && len(p.Closed) < maxGates:
		return func(p *Progress) { p.Closed = append(p.Closed, c) }
	case m.kind == onlyCopy && m.From == p.From && m.Began > p.Arrived && !p.Dropped:
		return func(p *Progress) { p.Dropped = true }
	}
	return p.learnReturn(on, m)
}

// Pass opens gates. The caller has seen that the group has finished all events that were published
// before some moment. That moment was after these changes had begun, and after p.Entered.
func (p *Progress) Pass(gates []Change) {
	for _, c := range gates {
		p.Closed, p.Open = without(p.Closed, c), append(without(p.Open, c), c)
		if c.From == p.From && c.To == p.Transport {
			p.Passed, p.OldOnly = time.Now().UnixMicro(), ""
		}
	}
	p.Open = p.Open[max(len(p.Open)-maxGates, 0):]
}

func without(all []Change, c Change) []Change {
	return slices.DeleteFunc(all, func(other Change) bool { return other == c })
}
