package swapstatus

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/swap"
)

// The states of a topic and of its parts.
const (
	Done    = "done"  // all use one transport; only a topic has this state
	Ready   = "ready" // for the last step
	Waiting = "waiting"
	Unknown = "unknown"
)

// Topic is the report about one topic.
type Topic struct {
	Topic string `json:"topic"`
	broker.Route
	State string `json:"state"`
	Parts []Part `json:"parts"`
	// Next says what is safe to do.
	Next string `json:"next"`
}

// Part is an outbox or a group.
type Part struct {
	Name  string `json:"name"`
	State string `json:"state"`
	Text  string `json:"text"`
}

func (f *facts) judge() Topic {
	t := Topic{Topic: f.topic, Route: f.target()}
	for i := range f.plans {
		state, text := f.plans[i].judge(t.Route)
		if f.quiet && state == Waiting {
			text += "; if this service never publishes the topic, leave it out"
		}
		t.Parts = append(t.Parts, Part{"outbox of " + f.plans[i].service.Name, state, text})
	}
	for _, g := range f.groups {
		state, text := f.judgeGroup(g, t.Route)
		t.Parts = append(t.Parts, Part{"group " + g.Group.Group, state, text})
	}
	if len(f.plans) == 0 {
		t.Parts = append(t.Parts, Part{"outbox", Unknown, "no configured outbox contains events of the topic: add the config file of the service that publishes it"})
	}
	for _, doubt := range f.doubts {
		t.Parts = append(t.Parts, Part{"comparison", Unknown, doubt})
	}
	some := func(state string) bool {
		return slices.ContainsFunc(t.Parts, func(p Part) bool { return p.State == state })
	}
	switch {
	case some(Unknown):
		t.State, t.Next = Unknown, "keep all brokers, and resolve the unknown results"
	case some(Waiting):
		t.State, t.Next = Waiting, "keep all brokers until no events are waiting"
	case t.From != "":
		t.State, t.Next = Ready, fmt.Sprintf("remove from: %s in all services, and deploy them in any order", t.From)
	default:
		t.State, t.Next = Done, "nothing; the topic uses only "+t.Transport
	}
	return t
}

// target returns the change that is under way, or else where the topic is published to.
func (f *facts) target() broker.Route {
	var all []broker.Route
	for i := range f.services {
		all = append(all, f.services[i].Route(f.topic))
	}
	for i := range f.plans {
		all = append(all, f.plans[i].Route)
	}
	if i := slices.IndexFunc(all, func(r broker.Route) bool { return r.From != "" }); i >= 0 {
		return all[i]
	}
	if len(f.plans) > 0 {
		return f.plans[0].service.Route(f.topic)
	}
	return all[0]
}

func deploy(from, to string) string {
	return fmt.Sprintf("deploy it with transport: %s, from: %s", to, from)
}

func (p *plan) judge(target broker.Route) (state, text string) {
	text = "publishes to " + p.String()
	switch {
	case p.Interrupted:
		return Unknown, "a relay that is unaware of the topic's transports has taken over: restart it with this release and configuration"
	case !p.Uses(target.Transport):
		return Waiting, text + ": " + deploy(p.Transport, target.Transport) + ", and stop all its earlier relays"
	}
	return Ready, text
}

func (f *facts) judgeGroup(g *group, target broker.Route) (state, text string) {
	p, configured := g.progress, g.service.Route(f.topic)
	switch {
	case !configured.Uses(target.Transport) && p != nil:
		return Waiting, fmt.Sprintf("is configured for %s: %s", configured, deploy(configured.Transport, target.Transport))
	case p == nil && target.From == "" && configured.Uses(target.Transport):
		return Ready, "is configured for " + target.Transport + ", and has no inbox to check"
	case p == nil:
		return Unknown, "has no inbox, so nothing records what it has handled"
	}
	if reads := cmp.Or(p.Route, g.service.Route("")); !reads.Uses(target.Transport) {
		text = fmt.Sprintf("has run only with %s: %s", reads, deploy(reads.Transport, target.Transport))
		if target.From == "" {
			text += swap.AfterRestore
		}
		return Waiting, text
	}
	closed := f.closed(p, target.Transport)
	switch {
	case closed != nil && configured.From == "":
		return Waiting, closed.Error()
	case closed == nil && target.From == "":
		return Ready, "reads " + target.Transport
	case len(g.Doubts) > 0:
		return Unknown, strings.Join(g.Doubts, "; ")
	case g.Orphans > 0:
		return Unknown, fmt.Sprintf("has handled %d events that are in no outbox: run `seambus verify`", g.Orphans)
	case !g.finished():
		return Waiting, fmt.Sprintf("has not finished %d events: let it catch up, or run `seambus verify`", g.expected()+g.Failed)
	case closed == nil:
		return Ready, "has finished the earlier events, and reads " + target.Transport + f.notCompared(g)
	case !f.allPublishTo(target.Transport):
		return Waiting, "waits for the producers"
	case len(p.Closed) == 0: // no message has shown the change to the group
		return Waiting, "has finished the earlier events, but records that only when the next event arrives: " +
			"if the topic is idle, repeat this command with --record" + f.notCompared(g)
	}
	return Waiting, "has finished the earlier events, but has not recorded that yet: wait, or repeat this command with --record" + f.notCompared(g)
}

// notCompared names the events that may still wait on the old broker although the comparison finds none.
func (f *facts) notCompared(g *group) string {
	from := slices.MaxFunc([]time.Time{g.KeptFrom, f.options.Since}, time.Time.Compare)
	if from.IsZero() {
		return ""
	}
	return " (not compared: events from before " + from.UTC().Format(time.RFC3339) + ")"
}

// closed says why a group would wait if it read only this transport, or returns nil.
func (f *facts) closed(p *swap.Progress, name string) (err error) {
	if p.Transport != "" {
		err = p.Lacks(name)
	}
	if p.Transport == name {
		err = cmp.Or(err, p.Waits())
	}
	for i := range f.plans {
		if c := f.plans[i].Change; c.To == name && p.Since != 0 {
			err = cmp.Or(err, p.Misses(c))
		}
	}
	return err
}
