package simulation

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/verify"
)

// drawVerify inserts comparisons and losses into the steps of a plan.
func drawVerify(d dice, offer func(name string, percent int)) {
	p := d.plan
	offer("verify", 70)
	offer("lost-messages", 60)
	insert := func(applies bool, s step) {
		if at := d.below(len(p.steps) + 1); applies {
			p.steps = slices.Insert(p.steps, at, s)
		}
	}
	for range 4 {
		insert(p.has("verify"), comparison{d.milliseconds(0, 2, 50, 400)})
	}
	for range 2 {
		insert(p.has("lost-messages") && p.certain(), loss{drawWrites(d, func(d dice, x write) write {
			x = drawRecord(d, x)
			x.advance = 1
			return x
		})})
	}
}

// certain is false if a lost event may be unknown. It is then not repaired.
func (p *Plan) certain() bool {
	return !p.has("inbox-retention") && !p.has("outbox-retention") && !p.has("decoders")
}

// comparison runs beside the next steps. It pauses after each page, so that events move on meanwhile.
type comparison struct{ Pause time.Duration }

func (s comparison) run(w *world) {
	w.comparing.Go(func() {
		await.Work(s.Pause)
		w.readAges()
	})
	w.comparing.Go(func() { w.compare(s.Pause, false) })
}

func (w *world) compareAtEnd() {
	if w.plan.has("verify") {
		if w.plan.has("outbox-retention") { // a younger record without a row could be from another producer
			await.Work(retention + retention/5)
		}
		w.compare(0, true)
		w.trace()
	}
}

func (w *world) compare(pause time.Duration, final bool) {
	if !w.virtual {
		pause /= 10
	}
	fact := model.Comparison{Begin: w.now(), Final: final}
	r, err := verify.Compare(w.ctx, w.compared(), verify.Options{Progress: func(string, string, int64, int64) { await.Work(pause) }})
	if w.ok("compare", err) {
		w.noteReport(fact, r, nil)
	}
}

func (w *world) compared() []verify.Service {
	var t transport.Transport = peeker{client{w.process(0)}}
	if w.plan.has("opaque-broker") {
		t = opaque{client{w.process(0)}}
	}
	all := verify.Service{Name: "all", Inbox: w.db, Transport: w.operatorsTransport(t)}
	for _, prefix := range w.plan.outboxPrefixes() {
		all.Outboxes = append(all.Outboxes, verify.Outbox{DB: w.db, Prefix: prefix})
	}
	return []verify.Service{all}
}

// operatorsTransport returns t if the only broker is memory. Otherwise it returns the log, or both brokers.
func (w *world) operatorsTransport(t transport.Transport) transport.Transport {
	if log, ok := w.broker.backlog.(sharedLog); ok {
		return w.process(0).withSecond(log.Transport, onBoth)
	}
	if w.plan.has("swap") {
		return w.process(0).connect(onBoth)
	}
	return t
}

// noteReport completes fact. It adds an empty row for each subscription that the report lacks. lacks has
// the ids that each group is known to lack.
func (w *world) noteReport(fact model.Comparison, r *verify.Report, lacks map[string]model.Lacks) {
	fact.End, fact.Verdict, fact.Doubts = w.now(), model.Verdict(r.Status), slices.Concat(r.Doubts, r.UnreadTopics)
	fact.Opaque = w.plan.has("opaque-broker")
	if w.plan.has("outbox-retention") {
		fact.KeepsEvents = retention
	}
	groups := slices.Clone(r.Groups)
	for _, group := range w.facts().Groups {
		for _, topic := range w.plan.topics() {
			if !slices.ContainsFunc(groups, func(g verify.Group) bool { return g.Group == group.Name && g.Topic == topic }) {
				groups = append(groups, verify.Group{Group: group.Name, Topic: topic})
			}
		}
	}
	for i := range groups {
		g := &groups[i]
		row := model.Row{
			Group: g.Group, Topic: g.Topic, Verdict: model.Verdict(g.Status), Doubts: g.Doubts,
			Missing: eventIDs(g.MissingEvents), Orphans: eventIDs(g.OrphanEvents), Lacks: lacks[g.Group], Refused: int(g.Refused),
			Unsure:  eventIDs(g.UnknownEvents),
			Applied: int(g.Applied), Dead: int(g.Dead), Waiting: int(g.OnItsWay + g.Held), Dropped: int(g.Stale + g.Discarded),
			Unknown: int(g.Unknown + g.BeforeGroup),
		}
		if !g.KeptFrom.IsZero() {
			row.KeptFrom = max(g.KeptFrom.Sub(w.start), 1)
		}
		if slices.ContainsFunc(g.Doubts, func(d string) bool { return strings.Contains(d, "may just have waited") }) {
			row.Late = fact.KeepsEvents / 2
		}
		fact.Rows = append(fact.Rows, row)
	}
	w.note(func(h *model.History) { h.Comparisons = append(h.Comparisons, fact) })
}

func eventIDs(events []verify.Event) (ids []string) {
	for _, e := range events {
		ids = append(ids, e.ID)
	}
	return ids
}

// peeker shows the waiting messages, as Kafka does.
type peeker struct{ client }

func (c peeker) Peek(ctx context.Context, topic, group string, see func(*message.Message)) error {
	return c.p.world.broker.Peek(ctx, topic, group, see)
}

// loss records events that the broker accepts and loses. An operator repairs them while the services work,
// but before their keys get later events. So the model expects them once and in order, like any other event.
type loss struct{ Writes writes }

func (s loss) run(w *world) {
	if !w.repairable() || w.plan.has("swap") { // during a change the relay may wait
		return
	}
	s.Writes.List = slices.DeleteFunc(slices.Clone(s.Writes.List), w.awaitsTimer)
	var lost []string
	for i := range s.Writes.List {
		lost = append(lost, fmt.Sprint("e", w.written+1+i))
	}
	w.note(func(h *model.History) { h.Lost = append(h.Lost, lost...) })
	s.Writes.run(w)
	w.awaitRelays()
	lacks := map[string]model.Lacks{}
	for _, g := range w.facts().Groups {
		lacks[g.Name] = model.Lacks{Gone: lost}
	}
	for _, group := range w.plan.copiers() {
		lacks[group] = model.Lacks{Gone: lost}
	}
	w.repair(lacks)
}

// awaitRelays waits until the outbox has published all that is due.
func (w *world) awaitRelays() {
	await.Until(func() bool {
		w.restart()
		return w.count(`seambus_outbox WHERE state < 3`) == 0
	})
}

// repairable reports whether all groups have begun, and no backfill runs.
func (w *world) repairable() bool {
	groups := len(w.plan.services) + len(w.plan.copiers())
	if w.plan.has("backfill") {
		groups++
	}
	return w.count(`seambus_retentions WHERE types IS NOT NULL AND topic IN ('orders', 'returns')`) == groups*len(w.topics) && w.count(`seambus_backfills WHERE finished_at = 0`) == 0
}

// awaitsTimer reports whether a scheduled event could overtake the event of x.
func (w *world) awaitsTimer(x write) bool {
	return w.count(fmt.Sprintf(`seambus_outbox_scheduled WHERE topic = '%s' AND partition_key = '%s'`, x.topic, x.key)) != 0
}

// count returns -1 after an error.
func (w *world) count(rows string) (n int) {
	if err := w.db.QueryRowContext(w.quiet, `SELECT count(*) FROM `+rows).Scan(&n); w.conflict(err) || !w.ok("count", err) {
		return -1
	}
	return n
}
