package verify

import (
	"cmp"
	"context"
	"hash/maphash"
	"slices"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/events/fate"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/internal/store/scan"
	"github.com/seambus/seambus/outbox"
)

const defaultMaxIDs = 1000

// comparison compares one subscription with its producers.
type comparison struct {
	*subscription

	options *Options
	order   *Order // nil unless the comparison is for a repair
	opaque  bool   // the broker keeps messages, but does not show them
	lagging bool   // the topic is quiet, but messages that may come from an outbox wait for the group
	answer  answer
	since   time.Time // [Options] Since, or shortly before the first suspect was recorded if that is earlier
	arrived time.Time // when the group last got a suspect, or when the wait for them began
	seed    maphash.Seed
	sides   sides
	known   fate.Group
	former  []*fate.Group   // the settings of the group's other inboxes
	ids     scan.Numbers    // of the inbox's ids to compare
	matched scan.Numbers    // of the inbox's ids whose events were found in an outbox
	orphans map[uint64]bool // the hashes of their keys
	reuses  []reuse
	result  *Group

	done, total int64
}

// side is one producer in a comparison.
type side struct {
	*producer

	rows         scan.Numbers // to compare
	suspects     []suspect
	latest       map[uint64]latest // by the hash of a key
	staleInPlace scan.Numbers      // of the absent rows that follow a higher version of their key
	waiting      scan.Numbers      // of the rows that the broker has shown
	operator     *outbox.Operator  // reads payloads; nil until then
}

// sides are the producers in a comparison.
type sides []*side

// suspect is a published event of which the group had no record. A stopped group may have millions, so the
// rest of the row is read again when it is needed.
type suspect struct {
	seq  int64
	hash uint64 // of the identity; after [comparison.recheck], of the key
}

func newComparison(s *subscription, o *Options, order *Order, result *Group) *comparison {
	*result = Group{Service: s.service.Name, Topic: s.Topic, Group: s.Group}
	c := &comparison{subscription: s, options: o, order: order, since: o.Since, seed: maphash.MakeSeed(), result: result}
	for _, p := range s.producers {
		c.sides = append(c.sides, &side{producer: p})
	}
	return c
}

// begin counts the events whose state is clear, and asks the broker about the others.
func (c *comparison) begin(ctx context.Context) error {
	if err := c.selectRows(ctx); err != nil {
		return err
	}
	past, err := c.inbox.PastEnd(ctx)
	if err != nil {
		return err
	}
	c.known = c.inbox.Facts
	c.known.Retention = cmp.Or(c.known.Retention, inboxstore.DefaultRetention)
	c.known.Backfilled = past > 0
	c.known.Broker = c.service.Broker
	c.known.Seen = make(map[string]bool)
	if err := c.readFormer(ctx); err != nil {
		return err
	}
	c.matched = make(scan.Numbers)
	c.orphans = make(map[uint64]bool)
	for _, s := range c.sides {
		if err := s.Walk(ctx, s.rows, func(rows []outboxstore.Entry) error { return c.match(ctx, s, rows) }); err != nil {
			return err
		}
		if err := s.ReadRetention(ctx); err != nil { // a sweep may have run ahead of the walk
			return err
		}
	}
	c.countDue()
	if err := c.doubtProducers(ctx); err != nil {
		return err
	}
	if err := c.doubtExpired(ctx); err != nil {
		return err
	}
	if c.sides.suspects() == 0 {
		return nil
	}
	c.answer = c.askBroker(ctx)
	err = c.recheck(ctx, nil)
	c.arrived = time.Now()
	return err
}

// selectRows finds the rows of the outboxes and of the inbox that the comparison reads.
func (c *comparison) selectRows(ctx context.Context) (err error) {
	for _, s := range c.sides {
		if s.rows, err = s.Numbers(ctx, c.Topic, c.options.Since, s.Last); err != nil {
			return err
		}
		c.total += s.rows.Len()
	}
	if c.inbox == nil {
		c.result.Unknown = c.total
		return c.noInbox
	}
	c.ids, err = c.inbox.Numbers(ctx, c.options.Since)
	c.total += c.ids.Len()
	return err
}

// end counts the suspects that are left, and the orphans.
func (c *comparison) end(ctx context.Context) error {
	if c.sides.suspects() > 0 {
		if err := c.judge(ctx); err != nil {
			return err
		}
	}
	return c.findOrphans(ctx)
}

// match counts the rows whose state is clear. The others become suspects.
func (c *comparison) match(ctx context.Context, s *side, rows []outboxstore.Entry) error {
	records, err := c.records(ctx, rows)
	if err != nil {
		return err
	}
	shared, err := c.readShared(ctx, s, rows, records)
	if err != nil {
		return err
	}
	for i := range rows {
		row := &rows[i]
		record := records[row.Identity]
		if record.State != "" {
			e := s.event(row)
			c.known.Learn(&e, record.Place != 0)
			for _, g := range c.former {
				g.Learn(&e, record.Place != 0)
			}
		}
		c.matched.Add(record.Seq)
		if c.options.tooLate(row.Recorded) {
			continue
		}
		if facts := shared[row.Seq]; facts != nil {
			c.countShared(s, row, facts)
		} else if a := c.fate(s, row, record, inboxstore.KeyVersion{}, fate.Broker{}); a.Inferred {
			s.suspects = append(s.suspects, suspect{row.Seq, maphash.Comparable(c.seed, row.Identity)})
			if before := row.Recorded.Add(-idSkew); before.Before(c.since) {
				c.since = before
			}
		} else {
			c.count(row, a)
		}
	}
	c.progress(len(rows))
	return nil
}

// countDue counts the scheduled events that are due, and that no relay has taken yet.
func (c *comparison) countDue() {
	for _, d := range c.due {
		e := fate.Event{Type: d.Type, Row: outbox.StateScheduled, Due: d.Since}
		if a := fate.Of(&fate.Facts{Event: e, Group: &c.known, Now: time.Now()}); a.State == fate.Ignored {
			c.result.Ignored += d.Events
		} else {
			c.result.OnItsWay += d.Events
		}
	}
}

func (o *Options) tooLate(t time.Time) bool {
	return !o.Until.IsZero() && !t.Before(o.Until)
}

func (s *side) event(row *outboxstore.Entry) fate.Event {
	return fate.Event{
		Type: row.Type, Key: row.Key, Row: row.State.String(), Recorded: row.Recorded, Published: row.Published,
		Producer: s.service.Name, Broker: s.service.Broker,
	}
}

func (c *comparison) fate(s *side, row *outboxstore.Entry, r inboxstore.Receipt, v inboxstore.KeyVersion, b fate.Broker) fate.Answer {
	if row.State == outboxstore.Discarded && r.State == inbox.StateStale && r.Place == 0 { // a backfill stores the IDs of erased events
		r.State = inbox.StateDiscarded
	}
	return c.judgeEvent(fate.Facts{Event: s.event(row), Group: &c.known, Record: r.State, InSnapshot: inSnapshot(row, v), Broker: b, Now: time.Now()})
}

// adviceFor says how to get a complete report despite events with this answer.
func adviceFor(a fate.Answer) string {
	switch {
	case a.State == fate.IDDeleted:
		return ": compare a shorter time range"
	case a.State == fate.BeforeGroup:
		return ": compare a shorter time range; if the group needs it, deliver it with `seambus backfill`; if the group has moved, name its old service instead"
	case a.Kind == fate.KindInGap:
		return ": also pass the config file of each service that has run the group; if no other one has, deliver the event with `seambus backfill --out-of-order`"
	}
	return ""
}

// count adds an event to the result.
func (c *comparison) count(row *outboxstore.Entry, a fate.Answer) {
	switch g := c.result; {
	case a.Kind == inbox.StateStale, a.Kind == fate.RecordDropped:
		g.Stale++
	case a.State == fate.Applied:
		g.Applied++
	case a.Kind == inbox.StateDead:
		g.Dead++
	case a.State == fate.Stored:
		g.Held++
	case a.Kind == outboxstore.Failed.String():
		g.Failed++
	case a.State == fate.NotDue, a.State == fate.Unpublished, a.State == fate.OnItsWay:
		g.OnItsWay++
		if a.State == fate.OnItsWay && !a.Inferred && a.Kind != fate.RecordTrying {
			g.InInbox++
		}
	case a.State == fate.Discarded, a.State == fate.Erased:
		g.Discarded++
	case a.State == fate.Ignored:
		g.Ignored++
	case a.Kind == fate.KindLeftOut:
		g.BeforeGroup++
	case a.State == fate.Missing:
		g.Missing++
	case a.State == fate.IDDeleted && c.readInTime(row):
		if row.Published.After(g.KeptFrom) {
			g.KeptFrom = row.Published.UTC()
		}
	default:
		g.Unknown++
		c.list(&g.UnknownEvents, eventOf(row))
		c.doubt(a.Reason + adviceFor(a))
	}
}

// judge decides about the suspects. Those that a repair may give to the group stay in the list.
func (c *comparison) judge(ctx context.Context) error {
	if err := c.findLatest(ctx, false, func(*side, *outboxstore.Entry, inboxstore.KeyVersion) {}); err != nil {
		return err
	}
	return c.recheck(ctx, func(s *side, row *outboxstore.Entry, version inboxstore.KeyVersion) bool {
		waits := s.waiting.Has(row.Seq) // behind a later event of its key
		a := c.fate(s, row, inboxstore.Receipt{}, version, fate.Broker{Has: waits, Lacks: !waits && (c.answer.exact || c.passed(s, row)), Doubt: c.answer.doubt})
		c.count(row, a)
		if a.State == fate.Missing {
			e := eventOf(row)
			if e.Overtaken = c.overtaken(s, row, version); e.Overtaken {
				c.result.Overtaken++
			}
			c.list(&c.result.MissingEvents, e)
		}
		return a.Repairable || waits && !c.overtaken(s, row, version)
	})
}

// recheck reads the suspects and their records again, and counts those about which the broker has nothing
// to say. Each other one stays a suspect if keep is nil or returns true.
func (c *comparison) recheck(ctx context.Context, keep func(s *side, row *outboxstore.Entry, version inboxstore.KeyVersion) bool) error {
	for _, s := range c.sides {
		kept := s.suspects[:0]
		for page := range slices.Chunk(s.suspects, scan.Page) {
			rows, err := c.rowsOf(ctx, s, page)
			if err != nil {
				return err
			}
			records, versions, err := c.read(ctx, rows)
			if err != nil {
				return err
			}
			shared, err := c.readShared(ctx, s, rows, records)
			if err != nil {
				return err
			}
			for i := range rows {
				row := &rows[i]
				if facts := shared[row.Seq]; facts != nil { // the group has got the id meanwhile
					c.countShared(s, row, facts)
				} else if a := c.fate(s, row, records[row.Identity], versions[row.Key], fate.Broker{}); !a.Repairable && a.Kind != fate.KindInGap {
					c.count(row, a)
				} else if keep == nil || keep(s, row, versions[row.Key]) {
					kept = append(kept, suspect{row.Seq, c.keyOf(row)})
				}
			}
			c.progress(0)
		}
		s.suspects = kept
	}
	return nil
}

// rowsOf reads the rows of suspects. It counts those that are gone as unknown.
func (c *comparison) rowsOf(ctx context.Context, s *side, page []suspect) ([]outboxstore.Entry, error) {
	seqs := make([]int64, len(page))
	for i := range page {
		seqs[i] = page[i].seq
	}
	rows, err := s.Rows(ctx, seqs)
	if gone := len(page) - len(rows); gone > 0 && err == nil {
		c.result.Unknown += int64(gone)
		c.doubt("the outbox deleted events during the comparison")
	}
	return rows, err
}

// read returns what the group has of these rows. It reads the audit last, so that it knows of each id
// that an operator has removed before.
func (c *comparison) read(ctx context.Context, rows []outboxstore.Entry) (records map[scan.Identity]inboxstore.Receipt, versions map[string]inboxstore.KeyVersion, err error) {
	var versioned []string
	for i := range rows {
		if rows[i].HasVersion {
			versioned = append(versioned, rows[i].Key)
		}
	}
	if versions, err = c.inbox.Versions(ctx, versioned); err != nil {
		return nil, nil, err
	}
	if err = c.addOtherVersions(ctx, versioned, versions); err != nil {
		return nil, nil, err
	}
	if records, err = c.records(ctx, rows); err != nil {
		return nil, nil, err
	}
	c.known.Forgotten, err = c.inbox.Forgotten(ctx)
	return records, versions, err
}

// records returns the group's record of each row, from any of its inboxes.
func (c *comparison) records(ctx context.Context, rows []outboxstore.Entry) (map[scan.Identity]inboxstore.Receipt, error) {
	events := make([]scan.Identity, len(rows))
	for i := range rows {
		events[i] = rows[i].Identity
	}
	records, err := recordsIn(ctx, c.inbox, events)
	if err != nil {
		return nil, err
	}
	return records, c.addOthers(ctx, events, records)
}

// recordsIn returns the record of each event in one inbox. It may be that of an unreadable message.
func recordsIn(ctx context.Context, in *inboxstore.GroupReader, events []scan.Identity) (map[scan.Identity]inboxstore.Receipt, error) {
	records, err := in.Receipts(ctx, events)
	if err != nil {
		return nil, err
	}
	if err := in.AddUnreadable(ctx, events, records); err != nil {
		return nil, err
	}
	return records, in.AddEnded(ctx, events, records)
}

func (all sides) suspects() (n int) {
	for _, s := range all {
		n += len(s.suspects)
	}
	return n
}

func (c *comparison) doubt(why string) {
	if !slices.Contains(c.result.Doubts, why) { // saves formatting it for each event
		c.result.Doubts = doubt(c.result.Doubts, "%s", why)
	}
}

func (c *comparison) list(to *[]Event, e Event) {
	if len(*to) < cmp.Or(c.options.MaxIDs, defaultMaxIDs) {
		*to = append(*to, e)
	}
}

func eventOf(row *outboxstore.Entry) Event {
	return Event{ID: row.ID, Source: row.Source, Key: row.Key, Type: row.Type}
}

func (c *comparison) progress(rows int) {
	if c.done += int64(rows); c.options.Progress != nil {
		c.options.Progress(c.Topic, c.Group, min(c.done, c.total), c.total)
	}
}
