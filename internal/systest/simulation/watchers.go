package simulation

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/testkit/await"
)

// With the feature watchers, each process of the first services also watches all topics. Its watchers work
// and panic as the events' scripts say. With slow-watchers, every second process falls behind, so that an
// erasure finds copies that it has not read.

// drawWatchers draws after the other features, so that it does not change what they draw.
func drawWatchers(d dice, offer func(name string, percent int)) {
	p := d.plan
	if offer("watchers", 30); !p.has("watchers") {
		return
	}
	offer("slow-watchers", 50)
	offer("paused-copiers", 50)
	s := pauseCopiers{Writes: drawWrites(d, drawRecord), Erases: p.has("erase") && !p.has("reused-ids")}
	if at := d.below(len(p.steps) + 1); p.has("paused-copiers") {
		p.steps = slices.Insert(p.steps, at, step(s))
	}
}

// pauseCopiers records events that are not copied at once. Erases erases the last one meanwhile.
type pauseCopiers struct {
	Writes writes
	Erases bool
}

func (s pauseCopiers) run(w *world) {
	topic, members := w.topics[s.Writes.List[0].topic], *w.members.Load()
	each := func(do func(b *bus.Bus, topic *event.Topic, group string) error) {
		for _, p := range members {
			if group := p.service.copier(); slices.Contains(w.plan.copiers(), group) {
				w.ok("pause", do(p.bus, topic, group))
			}
		}
	}
	each((*bus.Bus).Pause)
	defer each((*bus.Bus).Resume)
	s.Writes.run(w)
	if await.Work(300 * time.Millisecond); s.Erases {
		erasure{Back: 1, Unhandled: true}.run(w)
	}
}

// ErasureBeforeCopy returns a plan for SQLite whose only event is erased before it is copied. In a random plan,
// another erasure may call OnMissed later. That call hides it if the first erasure has not told the watchers.
func ErasureBeforeCopy() *Plan {
	only := write{topic: "orders", key: "k0", records: true}
	return &Plan{
		features: []string{"watchers"},
		services: []service{{
			Group:   model.Group{Name: "billing", Passes: true, Attempts: 2, BatchSize: 2},
			Members: 1, Handlers: [2]style{single, single}, BatchWait: 5 * time.Millisecond,
		}},
		// During the wait the watcher becomes ready.
		steps: []step{wait{time.Second}, pauseCopiers{Writes: writes{List: []write{only}}, Erases: true}},
	}
}

func (s *service) copier() string { return s.Name + "-watch" }

// copiers returns the groups that copy events for watchers.
func (p *Plan) copiers() (groups []string) {
	for _, s := range p.services {
		if p.has("watchers") {
			groups = append(groups, s.copier())
		}
	}
	return groups
}

// watch registers the watchers of a process, if it has some. ctx ends with the process.
func (p *process) watch(ctx context.Context) {
	w, copier := p.world, p.service.copier()
	if !slices.Contains(w.plan.copiers(), copier) {
		return
	}
	var delay time.Duration
	if w.plan.has("slow-watchers") && w.started%2 == 1 {
		if delay = 20 * time.Millisecond; w.virtual {
			delay = 400 * time.Millisecond
		}
	}
	// The first call for an event is that of the copier, because watchers decode only its copies.
	noteCopy := func(msg *message.Message) (*event.Envelope, error) {
		fact := model.Copy{At: w.now(), Copier: copier, ID: msg.UUID}
		w.note(func(h *model.History) { h.Watching.Copies = append(h.Watching.Copies, fact) })
		return decode(msg)
	}
	var decoder bus.SubscribeOption
	if !w.plan.repairs() { // a repair leaves out some events if the group has a decoder
		decoder = bus.WithDecoder(noteCopy)
	}
	for _, topic := range w.plan.topics() {
		see := func(ctx context.Context, e scripted) { p.see(ctx, topic, e.content(), delay) }
		missed := func(context.Context) {
			fact := model.Miss{At: w.now(), Process: p.name, Topic: topic}
			w.note(func(h *model.History) { h.Watching.Misses = append(h.Watching.Misses, fact) })
		}
		bus.Watch(p.bus, w.withKeys(w.topics[topic], true), see, bus.OnMissed(missed), decoder)
	}
	w.running.Go(func() {
		select {
		case <-ctx.Done():
		case <-p.bus.Ready():
			fact := model.Watcher{Ready: w.now(), Process: p.name, Service: p.service.Name, Copier: copier}
			w.note(func(h *model.History) { h.Watching.Watchers = append(h.Watching.Watchers, fact) })
		}
	})
}

func (p *Plan) repairs() bool {
	return p.certain() && p.has("lost-messages") || p.has("consumer-restore") || p.has("producer-restore")
}

func (p *process) see(ctx context.Context, topic string, b body, delay time.Duration) {
	fact := model.Sight{At: p.world.now(), Process: p.name, Topic: topic, Name: b.Name, ID: b.ID, Panics: b.Script.Failure == "panic"}
	p.world.note(func(h *model.History) { h.Watching.Sights = append(h.Watching.Sights, fact) })
	select {
	case <-ctx.Done():
	case <-time.After(b.Script.Work + delay):
	}
	if fact.Panics {
		panic(errScripted)
	}
}

// observeWatchers adds the running processes, and the events that have yet to be copied. It needs the
// records of s.
func (w *world) observeWatchers(s *model.State) (err error) {
	for _, group := range w.plan.copiers() {
		for topic := range w.topics {
			lag, lagErr := w.lag(topic, group)
			s.Unacked, err = s.Unacked+int(lag), errors.Join(err, lagErr)
		}
		for _, r := range s.Records {
			if r.Group == group && r.Status == model.Waiting {
				s.Unacked++
			}
		}
	}
	for _, p := range *w.members.Load() {
		if w.plan.has("watchers") && !p.dead.Load() {
			s.Running = append(s.Running, p.name)
		}
	}
	return err
}
