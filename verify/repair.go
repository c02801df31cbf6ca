package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/fate"
	"github.com/seambus/seambus/internal/events/metadata"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/internal/store/scan"
)

// Order is an operator's request for a repair.
type Order struct {
	// By identifies the operator, and Why states the reason. Both are required unless DryRun is
	// set.
	By, Why string
	// DryRun counts the events and changes nothing.
	DryRun bool
	// OutOfOrder repairs a key even if that breaks its ordering: because the group already has a
	// later event, or is missing an earlier one that the repair excludes (one from before [Options]
	// Since, or one from before the group began that may still be queued on a broker such as SQS).
	// The missing events then reach the handler regardless of their versions, and may overwrite
	// newer data with older data. OutOfOrder also stores events as stale if their IDs may have been
	// reused.
	OutOfOrder bool
}

// Repair is like [Compare], and then parks the missing events in the inbox of their group. The
// group handles each of them once, before further events with the same key, and does not have to be
// running. The report shows the state before the repair.
//
// Repair also includes events, of any age, that are unknown only because the broker does not reveal
// whether it still has them. If it does, the inbox drops those copies as duplicates. On a broker
// that can't be inspected, such as SQS, they no longer count as a doubt in the report once they
// have all been repaired.
//
// If the group has applied another event with the ID of a missing one, Repair stores the missing
// one as a stale event. A redrive of stale events then applies it once; see
// [inbox.Operator.Redrive].
//
// A missing event also becomes stale if it follows a higher version of its key, or if only an
// orphan can have given the group a higher version.
//
// If the repair of a group fails, Repair continues with the others, and returns the report with the
// error. Live events of that group may then wait until Repair is called again; see
// [inbox.Operator.Repair]. Repair rejects a standalone Watermill router that is known not to replay
// parked events, even in a dry run.
func Repair(ctx context.Context, services []Service, o Options, order Order) (*Report, error) {
	err := check(services, &o)
	if !order.DryRun && !dialect.Signed(order.By, order.Why) {
		err = errors.Join(err, fmt.Errorf("by is %q and why is %q: both are required for the audit", order.By, order.Why))
	}
	if err != nil {
		return nil, fmt.Errorf("verify: %w", err)
	}
	var failed error
	r, err := compare(ctx, services, &o, &order, func(c *comparison) {
		err := c.repair(ctx, order)
		if err != nil {
			c.result.Repaired = 0
		}
		switch {
		case errors.Is(err, inboxstore.ErrNoReplay):
			failed = errors.Join(failed, fmt.Errorf("verify: %w; or send the missing events again with `seambus outbox replay`", err))
		case errors.Is(err, inboxstore.ErrIDTaken): // the repair has finished, so no live event waits
			failed = errors.Join(failed, fmt.Errorf("verify: %w; a repeated repair stores these events as stale, so that you can redrive them", err))
		case err != nil:
			failed = errors.Join(failed, fmt.Errorf("verify: %w; live events of group %q may wait until you repeat the repair", err, c.Group))
		case !order.DryRun && c.result.Refused == 0:
			// The group has these events now, so it does not matter whether the broker has them too.
			c.result.Doubts = slices.DeleteFunc(c.result.Doubts, func(d string) bool { return d == notShown })
		}
	})
	return r, cmp.Or(failed, err)
}

// doubtRepair notes an unfinished repair, because no event of the group moves until it ends.
func (c *comparison) doubtRepair(ctx context.Context) {
	if unfinished, _, err := c.inbox.Repairing(ctx); err != nil {
		c.doubt(fmt.Sprintf("not compared completely: %v", err))
	} else if unfinished {
		c.doubt("live events wait for a repair or a backfill with --again: if it was interrupted, repeat it with the same flags")
	}
}

func (c *comparison) repair(ctx context.Context, order Order) error {
	steps, err := c.plan(ctx, order)
	if err != nil {
		return err
	}
	unfinished, _, err := c.inbox.Repairing(ctx)
	if err != nil || len(steps) == 0 && !unfinished {
		return err
	}
	if order.DryRun {
		if !unfinished { // only a new repair is refused
			_, err = c.inbox.Replays(ctx)
		}
		return err
	}
	in, err := inbox.New(c.service.Inbox)
	if err != nil {
		return err
	}
	return in.Repair(ctx, c.Group, c.Topic, func(ctx context.Context, _ string, add func(*message.Message, string) error) error {
		// Live events wait now. Until a moment ago they could overtake the missing ones.
		steps, err := c.plan(ctx, order)
		if err != nil {
			return err
		}
		return c.give(ctx, steps, add)
	}, order.By, order.Why)
}

// step is an event that a repair gives to the group.
type step struct {
	from          *side
	seq, recorded int64
	turn          int64 // orders the steps of several outboxes
	key           uint64
	suspect       bool
	overtaken     bool
	stale         bool // the group will only record it, so its place does not matter
	early         bool // published before [Options] Since, or before the group began
	beforeGroup   bool
	inGap         bool // published while the group was retired
	reused        bool // the group has applied another event with its id
	otherKey      bool // no such event had its key
}

// given is false for an event that the operator has not selected, or that is not missing and already overtaken.
func (s *step) given() bool { return s.suspect || !s.early && !s.overtaken }

// Why a repair leaves a key alone.
const (
	hasLaterEvent    = "the group already has a later event with this key"
	lacksBeforeGroup = "the group is missing an event with this key from before its first start"
	lacksInGap       = "the group is missing an event with this key from a period in which it was retired"
	lacksBeforeSince = "the group is missing an event with this key from before the compared time range"
)

// refusal returns why the step keeps a repair from giving its key in order, or nothing. That is so for a
// missing event that is overtaken, and for an event that the repair would overtake.
func (s *step) refusal() string {
	switch {
	case s.suspect && s.overtaken:
		return hasLaterEvent
	case !s.early || s.overtaken || s.stale:
		return ""
	case s.inGap:
		return lacksInGap
	case s.beforeGroup:
		return lacksBeforeGroup
	}
	return lacksBeforeSince
}

// plan returns the steps in order, and counts them in the result.
func (c *comparison) plan(ctx context.Context, order Order) ([]step, error) {
	c.result.Repaired, c.result.Refused = 0, 0
	c.result.RefusedEvents = nil
	steps, err := c.planAbsent(ctx, order)
	reused := c.reuseSteps(order)
	c.result.Repaired += int64(len(reused))
	return append(steps, reused...), err
}

// planAbsent plans the events of which the group has no record. An earlier event of a missing one's key
// may still be on its way. It is a step too, because it would otherwise be handled later.
func (c *comparison) planAbsent(ctx context.Context, order Order) ([]step, error) {
	if c.sides.suspects() == 0 {
		return nil, nil
	}
	steps, err := c.absentEvents(ctx)
	if err != nil {
		return nil, err
	}
	for i := range steps {
		c.place(&steps[i], order)
	}
	if steps, err = c.dropArrived(ctx, steps); err != nil {
		return nil, err
	}
	last, refused := make(map[uint64]int), make(map[uint64]string)
	for i := range steps {
		s := &steps[i]
		if s.suspect {
			last[s.key] = i + 1
		}
		if why := s.refusal(); why != "" && !order.OutOfOrder {
			refused[s.key] = why // also the key's other events, so that they do not overtake this one
		}
	}
	if err := c.listRefused(ctx, steps, refused); err != nil {
		return nil, err
	}
	kept := steps[:0]
	for i, s := range steps {
		if refused[s.key] != "" {
			continue
		}
		if s.suspect {
			c.result.Repaired++
		}
		if i < last[s.key] && s.given() {
			kept = append(kept, s)
		}
	}
	return kept, nil
}

// listRefused counts and lists the missing events of the refused keys. refused has the reason of each key.
func (c *comparison) listRefused(ctx context.Context, steps []step, refused map[uint64]string) error {
	seqs := make(map[*side][]int64)
	for _, s := range steps {
		if !s.suspect || refused[s.key] == "" {
			continue
		}
		if c.result.Refused++; c.result.Refused <= int64(cmp.Or(c.options.MaxIDs, defaultMaxIDs)) {
			seqs[s.from] = append(seqs[s.from], s.seq)
		}
	}
	for _, from := range c.sides {
		for page := range slices.Chunk(seqs[from], scan.Page) {
			rows, err := from.Rows(ctx, page)
			if err != nil {
				return err
			}
			for i := range rows {
				e := eventOf(&rows[i])
				e.Refusal = refused[c.keyOf(&rows[i])]
				c.list(&c.result.RefusedEvents, e)
			}
		}
	}
	return nil
}

// place decides whether a step is overtaken, when all events of its key are known.
func (c *comparison) place(s *step, order Order) {
	switch {
	case s.stale:
	case c.hasLater(s.from, s.key, s.seq, s.recorded):
		s.overtaken = true
	case s.overtaken && c.orphans[s.key] && !order.OutOfOrder:
		// A restored producer uses its versions again, and the operator decides about such stale events.
		s.overtaken = false
		s.stale = true
	}
}

// dropArrived removes the overtaken steps that the group has got meanwhile. A running group may handle an
// event after its record was looked for, and a later one of its key before. That is not a wrong order.
func (c *comparison) dropArrived(ctx context.Context, steps []step) ([]step, error) {
	_, upTo, err := c.inbox.Repairing(ctx)
	if err != nil {
		return nil, err
	}
	for _, from := range c.sides {
		var seqs []int64
		for _, s := range steps {
			if s.from == from && s.suspect && s.overtaken {
				seqs = append(seqs, s.seq)
			}
		}
		arrived := make(scan.Numbers)
		for page := range slices.Chunk(seqs, scan.Page) {
			rows, err := from.Rows(ctx, page)
			if err != nil {
				return nil, err
			}
			records, err := c.records(ctx, rows)
			if err != nil {
				return nil, err
			}
			for i := range rows {
				if r := records[rows[i].Identity]; r.State != "" && !awaitsRepair(r, upTo) {
					arrived.Add(rows[i].Seq)
				}
			}
		}
		steps = slices.DeleteFunc(steps, func(s step) bool { return s.from == from && arrived.Has(s.seq) })
	}
	return steps, nil
}

// absentEvents returns the events of the suspects' keys that were published and that the group lacks.
func (c *comparison) absentEvents(ctx context.Context) (steps []step, err error) {
	turns := make(map[*side]int64)
	err = c.findLatest(ctx, true, func(s *side, row *outboxstore.Entry, version inboxstore.KeyVersion) {
		a := c.fate(s, row, inboxstore.Receipt{}, version, fate.Broker{})
		neverComes := row.Published.Before(c.known.Beginning)
		mayCome := c.opaque && c.beforeGroup(row, a) && !neverComes // the repair must neither give nor overtake it
		if !a.Repairable && !mayCome && !c.comesAnyway(s, row, a) {
			return
		}
		_, found := slices.BinarySearchFunc(s.suspects, row.Seq, func(a suspect, seq int64) int { return cmp.Compare(a.seq, seq) })
		recorded := row.Recorded.UnixMicro()
		turns[s] = max(turns[s], recorded) // a clock that went back must not reorder the rows of one outbox
		next := step{from: s, seq: row.Seq, recorded: recorded, turn: turns[s], key: c.keyOf(row), suspect: found}
		next.beforeGroup, next.inGap = mayCome, mayCome && a.Kind == fate.KindInGap
		next.early = mayCome || row.Published.Before(c.options.Since)
		if outdated(row, version) { // one that is on its way becomes stale, as the broker's copy would
			next.overtaken = found && c.overtaken(s, row, version)
			next.stale = !next.overtaken
		}
		steps = append(steps, next)
	})
	slices.SortStableFunc(steps, func(a, b step) int { return cmp.Compare(a.turn, b.turn) })
	return steps, err
}

// comesAnyway reports whether an event from before the group began waits on the broker. The group need not
// have such an event, but it will get this one, so a repair must not overtake it. A decoder could give the
// broker's copy another id.
func (c *comparison) comesAnyway(s *side, row *outboxstore.Entry, a fate.Answer) bool {
	return c.beforeGroup(row, a) && s.waiting.Has(row.Seq) && !c.known.Decoder
}

// beforeGroup reports whether an event cannot be repaired because it is older than the group, or than
// its first start after a retirement.
func (c *comparison) beforeGroup(row *outboxstore.Entry, a fate.Answer) bool {
	return a.Kind == fate.KindInGap || !a.Repairable && row.Recorded.Before(c.known.Began) && (a.State == fate.BeforeGroup || a.State == fate.Unknown)
}

// payloadPage is how many events with their payloads are read at once.
const payloadPage = 100

func (c *comparison) give(ctx context.Context, steps []step, add func(*message.Message, string) error) error {
	c.total += int64(len(steps))
	for page := range slices.Chunk(steps, payloadPage) {
		msgs, err := load(ctx, page)
		for i := 0; i < len(msgs) && err == nil; i++ {
			err = add(msgs[i], "")
		}
		if err != nil {
			return err
		}
		c.progress(len(page))
	}
	return nil
}

// load returns the message of each step.
func load(ctx context.Context, steps []step) (all []*message.Message, err error) {
	seqs, msgs := make(map[*side][]int64), make(map[*side]map[int64]*message.Message)
	for _, s := range steps {
		seqs[s.from] = append(seqs[s.from], s.seq)
	}
	for from := range seqs {
		if msgs[from], err = from.messages(ctx, seqs[from]); err != nil {
			return nil, err
		}
	}
	for _, s := range steps {
		msg, found := msgs[s.from][s.seq]
		if !found {
			return nil, fmt.Errorf("the outbox of %s has just deleted row %d: increase its retention", s.from.service.Name, s.seq)
		}
		if msg == nil { // erased meanwhile
			continue
		}
		if delete(msg.Metadata, metadata.Overtaken); s.overtaken {
			msg.Metadata[metadata.Overtaken] = "true"
		}
		if delete(msg.Metadata, metadata.Reused); s.otherKey {
			msg.Metadata[metadata.Reused] = metadata.UnderOtherKey
		} else if s.reused {
			msg.Metadata[metadata.Reused] = "true"
		}
		all = append(all, msg)
	}
	return all, nil
}
