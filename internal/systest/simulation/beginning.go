package simulation

import (
	"context"
	"errors"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
)

// With the feature begin-with-new, all services have that setting, and the newcomer gets no backfill. The
// model then allows it to miss the events from before its start, and no others.

func drawBeginning(p *Plan, offer func(name string, percent int)) {
	// An earlier event may still be on its way to the newcomer. On an opaque broker a repair then refuses its
	// key, and the operator of the simulation does not try again.
	if !p.has("backfill") || !p.has("opaque-broker") {
		offer("begin-with-new", 25)
	}
}

// joinWithoutPast starts the newcomer at the end of the topics.
func (w *world) joinWithoutPast(s service) {
	await.Work(time.Millisecond) // earlier events must have an earlier time
	s.LeavesOut = true
	s.From = w.now()
	s.Joined = s.From
	w.startService(s)
}

// subscribedGroups returns the groups and topics that have had a member.
func (w *world) subscribedGroups() map[[2]string]bool {
	all := make(map[[2]string]bool)
	for key := range w.subscribed.Range {
		all[key.([2]string)] = true
	}
	return all
}

var errBeginsAgain = errors.New("the group has run before, so a broker that has forgotten it would skip its events")

// BeginWithNew returns when the group was added to the broker, as SQS behind SNS does. It fails for a
// process that must know that the group has run.
func (c client) BeginWithNew(_ context.Context, topic, group string) (time.Time, error) {
	w := c.p.world
	if c.p.ranBefore[[2]string{topic, group}] {
		return time.Time{}, errBeginsAgain
	}
	if err := c.p.reachBroker(); err != nil {
		return time.Time{}, err
	}
	for _, g := range w.facts().Groups {
		if g.Name == group && g.Joined != 0 {
			return w.start.Add(g.Joined), nil
		}
	}
	return time.Time{}, nil
}
