package simulation

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/await"
	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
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
	// With these features a lost event may be unknown, and is then not repaired.
	certain := !p.has("inbox-retention") && !p.has("outbox-retention") && !p.has("decoders")
	for range 2 {
		insert(p.has("lost-messages") && certain, loss{drawWrites(d, func(d dice, x write) write {
			x = drawRecord(d, x)
			x.advance = 1
			return x
		})})
	}
}

// comparison runs beside the next steps. It pauses after each page, so that events move on meanwhile.
type comparison struct{ Pause time.Duration }

func (s comparison) run(w *world) { w.operators.Go(func() { w.compare(s.Pause, false) }) }

func (w *world) compareAtEnd() {
	if w.plan.has("verify") {
		w.compare(0, !w.plan.has("outbox-retention"))
	}
}

func (w *world) compare(pause time.Duration, final bool) {
	var t transport.Transport = peeker{client{w.process(0)}}
	if !w.virtual {
		pause /= 10
	} else if w.plan.broker == memory.SQS {
		t = counter{client{w.process(0)}}
	}
	r, err := verify.Compare(w.ctx, w.compared(t), verify.Options{Progress: func(string, string, int64, int64) { await.Work(pause) }})
	if w.ok("compare", err) {
		w.noteReport(r, final)
	}
}

func (w *world) compared(t transport.Transport) []verify.Service {
	if w.plan.has("swap") {
		t = w.process(0).connect(onBoth)
	}
	return []verify.Service{{Name: "all", Outboxes: []verify.Outbox{{DB: w.db}}, Inbox: w.db, Transport: t}}
}

// noteReport also notes subscriptions that the report lacks, with counts of zero.
func (w *world) noteReport(r *verify.Report, final bool) {
	for _, group := range w.facts().Groups {
		for _, topic := range w.plan.topics() {
			var g verify.Group
			if i := slices.IndexFunc(r.Groups, func(g verify.Group) bool { return g.Group == group.Name && g.Topic == topic }); i >= 0 {
				g = r.Groups[i]
			}
			fact := model.Comparison{
				Group: group.Name, Topic: topic, Missing: eventIDs(g.MissingEvents), Orphans: eventIDs(g.OrphanEvents), Final: final,
				Applied: int(g.Applied), Dead: int(g.Dead), Waiting: int(g.OnItsWay + g.Held), Dropped: int(g.Stale + g.Discarded), Unknown: int(g.Unknown),
			}
			if w.plan.has("outbox-retention") && slices.ContainsFunc(g.Doubts, func(d string) bool { return strings.Contains(d, "may also have waited") }) {
				fact.Late = retention / 2
			}
			w.note(func(h *model.History) { h.Comparisons = append(h.Comparisons, fact) })
		}
	}
}

func eventIDs(events []verify.Event) (ids []string) {
	for _, e := range events {
		ids = append(ids, e.ID)
	}
	return ids
}

// counter only counts the waiting messages, as SQS does.
type counter struct{ client }

func (c counter) Lag(ctx context.Context, topic, group string) (int64, error) {
	return c.p.world.broker.Lag(ctx, topic, group)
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
	for i := range s.Writes.List {
		w.note(func(h *model.History) { h.Lost = append(h.Lost, fmt.Sprint("e", w.written+1+i)) })
	}
	s.Writes.run(w)
	await.Until(func() bool {
		w.restart()
		return w.count(`seambus_outbox WHERE state < 3`) == 0
	})
	var err error
	await.Until(func() bool {
		err = w.repair()
		return !w.conflict(err)
	})
	w.ok("repair", err)
}

// repairable reports whether all groups have begun, and no backfill runs.
func (w *world) repairable() bool {
	groups := len(w.plan.services)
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

func (w *world) repair() error {
	w.disturbf("a repair copies events that are on their way")
	r, err := verify.Repair(w.ctx, w.compared(peeker{client{w.process(0)}}), verify.Options{}, verify.Order{By: operatorName, Why: "simulation"})
	if r != nil {
		w.noteReport(r, false)
	}
	return err
}
