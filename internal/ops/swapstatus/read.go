// Package swapstatus says how far the changes of broker are, and which step is safe next. It reads the
// plans of outboxes and the progress of groups, and compares outboxes with inboxes. It asks no broker.
package swapstatus

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/internal/swap"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/verify"
)

// Options are those of `seambus swap status`.
type Options struct {
	Topics  []string
	Since   time.Time
	Retired []transport.Subscription
	// Record opens the gates of the groups that the comparison finds finished.
	Record bool
}

// producer is an outbox.
type producer struct {
	service *fleet.Service
	tables  outboxstore.Routes
	plans   map[string]swap.Plan
}

// Read judges each topic that has a route in a configuration or in an outbox.
func Read(ctx context.Context, services []fleet.Service, o Options) ([]Topic, error) {
	var producers []producer
	var names []string
	for i := range services {
		s := &services[i]
		names = slices.AppendSeq(names, maps.Keys(s.Routes))
		for _, box := range s.Outboxes {
			p, err := readProducer(ctx, s, &box.At)
			if err != nil {
				return nil, fmt.Errorf("an outbox of %s cannot be read: %w", s.Name, err)
			}
			producers, names = append(producers, p), slices.AppendSeq(names, maps.Keys(p.plans))
		}
	}
	if len(o.Topics) > 0 {
		names = slices.Clone(o.Topics)
	}
	slices.Sort(names)
	topics := []Topic{}
	for _, name := range slices.Compact(names) {
		if name == "" {
			continue
		}
		f := &facts{topic: name, services: services, options: o}
		if err := f.read(ctx, producers); err != nil {
			return nil, fmt.Errorf("topic %q: %w", name, err)
		}
		topics = append(topics, f.judge())
	}
	return topics, nil
}

func readProducer(ctx context.Context, s *fleet.Service, box *fleet.Tables) (p producer, err error) {
	d, err := dialect.For(box.DB)
	if err != nil {
		return p, err
	}
	p = producer{service: s, tables: outboxstore.Routes{SQL: dbpool.NewRunner(box.DB, d, cmp.Or(box.Prefix, dialect.DefaultPrefix)), In: box.DB}}
	p.plans, err = p.tables.Plans(ctx)
	return p, err
}

// facts is what was read about one topic.
type facts struct {
	topic    string
	services []fleet.Service
	options  Options

	quiet  bool // no outbox has an event of the topic
	plans  []plan
	groups []*group
	doubts []string
}

// plan is the plan of an outbox that may publish the topic.
type plan struct {
	swap.Plan
	service *fleet.Service
}

// group is a group of the topic. Without an inbox, progress is nil.
type group struct {
	verify.Group
	service  *fleet.Service
	progress *swap.Progress
}

func (g *group) subscription() transport.Subscription {
	return transport.Subscription{Topic: g.Topic, Group: g.Group.Group}
}

// finished reports whether the inbox has each compared event. Events that are dead, held or wait there for
// an attempt no longer need the old broker.
func (g *group) finished() bool {
	return g.Status == verify.Complete || g.Status == verify.Waiting && g.expected()+g.Failed == 0
}

// expected counts the events that may still reach the inbox without an operator.
func (g *group) expected() int64 { return g.Missing + g.OnItsWay - g.InInbox }

func (f *facts) read(ctx context.Context, producers []producer) error {
	var routed, others []plan
	for _, p := range producers {
		stored, planned := p.plans[f.topic]
		has, err := p.tables.Has(ctx, f.topic)
		if err != nil {
			return fmt.Errorf("an outbox of %s cannot be read: %w", p.service.Name, err)
		}
		stored.Transport = cmp.Or(stored.Transport, p.service.Route("").Transport)
		switch _, configured := p.service.Routes[f.topic]; {
		case has || stored.Change.Follows:
			f.plans = append(f.plans, plan{stored, p.service})
		case planned || configured:
			routed = append(routed, plan{stored, p.service})
		default:
			others = append(others, plan{stored, p.service})
		}
	}
	until, err := f.horizon(ctx)
	if err != nil {
		return err
	}
	if f.groups, f.doubts, err = f.compare(ctx, f.options.Since, until); err != nil {
		return err
	}
	// Each outbox may publish a quiet topic. Only a saga's own service publishes its deadlines.
	if f.quiet = f.plans == nil; f.quiet {
		f.plans = routed
		if routed == nil || !slices.ContainsFunc(f.groups, func(g *group) bool { return f.topic == g.Group.Group+"-deadlines" }) {
			f.plans = slices.Concat(routed, others)
		}
	}
	for _, g := range f.groups {
		err := f.readProgress(ctx, g, until)
		if err == nil {
			err = f.trustGates(ctx, g, until)
		}
		if err != nil {
			return fmt.Errorf("the inbox of %s cannot be used: %w", g.Service, err)
		}
	}
	return nil
}

// trustGates compares only the events after its open gates, if a group ends events without their ids. Before
// the change it has noted no such end, but it has seen that the old broker has none of these events any more.
func (f *facts) trustGates(ctx context.Context, g *group, until time.Time) error {
	target := f.target()
	inChange := target.From != "" && g.progress != nil && g.progress.Route == target
	gatesOpen := inChange && f.closed(g.progress, target.Transport) == nil
	if g.finished() || !gatesOpen {
		return nil
	}
	in, err := inboxstore.OpenSettings(ctx, g.service.InboxDB())
	if err != nil {
		return err
	}
	passed := time.UnixMicro(g.progress.Passed)
	if without, err := in.Of(g.Topic, g.Group.Group).LeavesNoIDs(ctx); err != nil || !without || !passed.After(f.options.Since) {
		return err
	}
	later := verify.Group{Service: g.Service, Topic: g.Topic, Group: g.Group.Group, Status: verify.Complete}
	if passed.Before(until) {
		groups, _, err := f.compare(ctx, passed, until, g.Group.Group)
		at := slices.IndexFunc(groups, func(other *group) bool { return other.service == g.service })
		if at < 0 {
			return err
		}
		later = groups[at].Group
	}
	later.KeptFrom, later.Orphans = passed, g.Orphans
	g.Group = later
	return nil
}

// horizon returns a time since which the new broker has each event for each group: the relays publish to
// it, and the groups have subscribed there. Later events do not need the old broker, so a group with
// steady traffic becomes ready.
func (f *facts) horizon(ctx context.Context) (time.Time, error) {
	var latest int64
	for i := range f.services {
		entered, err := enteredAt(ctx, f.services[i].InboxDB(), f.topic)
		if err != nil {
			return time.Time{}, fmt.Errorf("the inbox of %s cannot be used: %w", f.services[i].Name, err)
		}
		latest = max(latest, entered)
	}
	for i := range f.plans {
		latest = max(latest, f.plans[i].Change.Began)
	}
	now := time.Now() // after the plans were read, so after their changes began
	// If Since leaves out all earlier events, only the later ones can show that a group is stuck.
	onlyLater := !f.options.Since.Before(time.UnixMicro(latest))
	if latest == 0 || onlyLater || !f.allPublishTo(f.target().Transport) {
		return now, nil
	}
	return withMargin(time.UnixMicro(latest), now), nil
}

// mostSkew is how far the clock of a relay or of a group may be behind that of the outbox's database.
const mostSkew = time.Minute

// withMargin returns a time between t and now. The margin grows at half the speed of time, so that a
// slow group reaches the result.
func withMargin(t, now time.Time) time.Time {
	if t.After(now) {
		return now
	}
	return t.Add(min(now.Sub(t)/2, mostSkew))
}

// enteredAt returns when the last group of an inbox has subscribed to both brokers. db may be nil.
func enteredAt(ctx context.Context, db *sql.DB, topic string) (latest int64, _ error) {
	if db == nil {
		return 0, nil
	}
	d, err := dialect.For(db)
	if err != nil {
		return 0, err
	}
	table := inboxstore.NewRoutes(db, d)
	all, err := table.Subscriptions(ctx)
	for _, s := range all {
		if s.Topic != topic {
			continue
		}
		p, err := swap.NewInbox(table).Read(ctx, s)
		if err != nil {
			return 0, err
		}
		latest = max(latest, p.Entered)
		if p.Resumed != math.MaxInt64 {
			latest = max(latest, p.Resumed)
		}
	}
	return latest, err
}

// catchUp is how long the comparison waits for the events that were on their way when it began.
var catchUp = []time.Duration{0, 500 * time.Millisecond, 2 * time.Second}

// compare compares the groups with these names, or all.
func (f *facts) compare(ctx context.Context, since, until time.Time, names ...string) (groups []*group, doubts []string, _ error) {
	var services []verify.Service
	for i := range f.services {
		s := f.services[i].ForVerify()
		s.Transport = emptyBroker{}
		services = append(services, s)
	}
	for _, wait := range catchUp {
		select {
		case <-time.After(wait):
		case <-ctx.Done():
		}
		r, err := verify.Compare(ctx, services, verify.Options{Since: since, Until: until, Topics: []string{f.topic}, Groups: names, Retired: f.options.Retired, MaxIDs: 1})
		if err != nil {
			return nil, nil, err
		}
		groups, doubts = nil, r.Doubts
		for i := range r.Groups {
			at := slices.IndexFunc(services, func(s verify.Service) bool { return s.Name == r.Groups[i].Service })
			groups = append(groups, &group{Group: r.Groups[i], service: &f.services[at]})
		}
		if !slices.ContainsFunc(groups, func(g *group) bool { return g.expected() > 0 }) {
			break
		}
	}
	return groups, doubts, nil
}

// emptyBroker makes the comparison count each event that the group has not finished as missing.
type emptyBroker struct{ transport.Transport }

func (emptyBroker) Peek(context.Context, string, string, func(*message.Message)) error { return nil }

func (emptyBroker) Capabilities() transport.Capabilities {
	return transport.Capabilities{Durable: true}
}

func (f *facts) readProgress(ctx context.Context, g *group, until time.Time) error {
	if g.service.Inbox == nil {
		return nil
	}
	d, err := dialect.For(g.service.InboxDB())
	if err != nil {
		return err
	}
	in := swap.NewInbox(inboxstore.NewRoutes(g.service.InboxDB(), d))
	if !f.options.Record || !g.finished() || len(f.doubts) > 0 {
		g.progress, err = in.Read(ctx, g.subscription())
		return err
	}
	g.progress, err = in.Update(ctx, g.subscription(), func(p *swap.Progress) {
		if p.From != "" && p.Entered < until.UnixMicro() && f.allPublishTo(p.Transport) {
			p.Pass(f.gates(p))
			p.Passed, p.OldOnly = until.UnixMicro(), ""
		}
	})
	return err
}

func (f *facts) allPublishTo(name string) bool {
	return len(f.plans) > 0 && !slices.ContainsFunc(f.plans, func(p plan) bool { return !p.Uses(name) || p.Interrupted })
}

// gates returns the gates that the comparison speaks for. That of an outbox that was not compared stays
// closed.
func (f *facts) gates(p *swap.Progress) (all []swap.Change) {
	for i := range f.plans {
		all = append(append(all, f.plans[i].Earlier...), f.plans[i].Change)
	}
	if slices.Contains(p.Closed, swap.Change{}) {
		all = append(all, swap.Change{})
	}
	return all
}
