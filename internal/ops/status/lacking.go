package status

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/events/fate"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/internal/store/scan"
)

// lateCommit is how long a gap in an outbox's numbers is watched. A transaction that is still open
// leaves such a gap, but so does a rollback.
const lateCommit = time.Hour

var errLimit = errors.New("too many rows")

// marks are what a [Watcher] remembers about a group, so that it reads each finished event only once.
type marks struct {
	began    int64 // the Stamp of the group's settings
	outboxes map[*fleet.Outbox]*mark
	seen     map[string]bool // see [fate.Group]
	first    *fate.Event     // the earliest one that the group has got straight from the broker

	// A group need not have some events, such as those from before it began, but the broker may still hold
	// them. doubtful is when the latest one was published, and doubt is its reason. The broker's count has
	// shown that it has none from before cleared. Without a count, a later event that has arrived shows this.
	doubtful, cleared time.Time
	doubt             string
}

// mark says how far an outbox was read.
type mark struct {
	last     outboxstore.Entry // of any topic
	pages    []page            // before last, whose rows may still change the result
	hasTopic bool
}

// page is a part of an outbox.
type page struct {
	scan.Span

	open  bool      // it has an event that the next search needs
	ended time.Time // when its last row was recorded
}

func (p page) finished() bool {
	gapless := p.Rows == p.Last-p.First+1
	return !p.open && (gapless || time.Since(p.ended) > lateCommit)
}

// search is one reading's search for the oldest published event that a group lacks.
type search struct {
	*marks

	broker *GroupFacts
	inbox  *inboxstore.GroupReader
	group  fate.Group
	left   int64     // rows that it may still read
	since  time.Time // the broker answers for the earlier events of the outbox that is being read

	// The broker's count may include each event whose handler began after countedFrom. For a broker
	// with a LagDelay this is well before the question.
	countedFrom time.Time

	oldest  time.Time              // when that event was published
	counted map[scan.Identity]bool // the events that were on the broker while it counted
	ignored []time.Time            // when recent events of ignored types were published
	passing int64                  // other events that were published or handled around the broker's count

	repaired    time.Time // when the oldest event was published that a repair has stored, and that still waits
	unexplained bool      // the broker counts more messages than the outboxes explain
}

// late reports whether the search has found an event that has waited for too long.
func (s *search) late() bool { return !s.oldest.IsZero() && time.Since(s.oldest) > groupLimit }

// inOldCount reports whether the broker's count may be older than the question, and may then include a
// message that was published at this time.
func (s *search) inOldCount(published time.Time) bool {
	return s.countedFrom.Before(s.broker.Asked) && published.After(s.countedFrom)
}

// leftLately reports whether an event that the group has may still be in the broker's count. The record
// of a parked event has no time.
func (s *search) leftLately(row *outboxstore.Entry, r inboxstore.Receipt) bool {
	return r.Handled.After(s.countedFrom) || s.inOldCount(row.Published)
}

func (s *search) begin(ctx context.Context, in *inboxstore.GroupReader, broker string) error {
	if s.outboxes == nil || s.began != in.Stamp {
		*s.marks = marks{began: in.Stamp, cleared: s.cleared, outboxes: make(map[*fleet.Outbox]*mark), seen: make(map[string]bool)}
	}
	past, err := in.PastEnd(ctx)
	if err != nil {
		return err
	}
	s.inbox = in
	s.group = in.Facts
	s.group.Retention = cmp.Or(s.group.Retention, inboxstore.DefaultRetention)
	s.group.Backfilled = past > 0
	s.group.Broker = broker
	s.group.Seen = s.seen
	if s.first != nil {
		s.group.Learn(s.first, false)
	}
	s.group.Forgotten, err = in.Forgotten(ctx)
	return err
}

// follow reads the unfinished pages of an outbox again, and then the rows behind its mark.
func (s *search) follow(ctx context.Context, p producer) error {
	m, err := s.markIn(ctx, p)
	if err == nil {
		s.since, err = s.copiesSince(ctx, p)
	}
	if err != nil {
		return err
	}
	defer func() { m.pages = slices.DeleteFunc(m.pages, page.finished) }()
	for i := 0; ; i++ {
		if i < len(m.pages) {
			err = s.readAgain(ctx, p, m, &m.pages[i])
		} else {
			err = s.readNext(ctx, p, m)
		}
		if err != nil || i == len(m.pages) {
			return err
		}
		// Rows with higher numbers were inserted later, so they cannot have been published earlier.
		if s.late() && m.pages[i].ended.After(s.oldest) {
			return nil
		}
	}
}

// markIn returns the mark of an outbox. It begins again if the marked row is gone, because a restored
// outbox gives its numbers to other rows.
func (s *search) markIn(ctx context.Context, p producer) (*mark, error) {
	if m := s.outboxes[p.source]; m != nil {
		rows, err := p.Rows(ctx, []int64{m.last.Seq})
		if err != nil || len(rows) == 1 && rows[0].Identity == m.last.Identity && rows[0].Stamp == m.last.Stamp {
			return m, err
		}
	}
	s.outboxes[p.source] = new(mark)
	return s.outboxes[p.source], nil
}

func (s *search) readAgain(ctx context.Context, p producer, m *mark, at *page) error {
	rows, err := p.Count(ctx, at.Span)
	if err != nil || !at.open && rows == at.Rows {
		return err
	}
	again := *at
	again.Rows = rows
	if err = s.read(ctx, p, m, &again); err == nil {
		*at = again
	}
	return err
}

// readNext adds a page to m, unless the outbox has no further rows.
func (s *search) readNext(ctx context.Context, p producer, m *mark) error {
	span, err := p.NextPage(ctx, m.last.Seq)
	if err != nil || span.Rows == 0 {
		return err
	}
	last, err := p.Rows(ctx, []int64{span.Last})
	if err != nil {
		return err
	}
	if len(last) == 0 { // a sweep has just deleted it
		last = []outboxstore.Entry{{Seq: span.Last}}
	}
	next := page{Span: span, ended: last[0].Recorded}
	if err = s.read(ctx, p, m, &next); err == nil {
		m.last = last[0]
		m.pages = append(m.pages, next)
	}
	return err
}

// read judges the topic's events in a page.
func (s *search) read(ctx context.Context, p producer, m *mark, at *page) error {
	if s.left -= at.Rows; s.left < 0 {
		return errLimit
	}
	rows, err := p.Page(ctx, s.inbox.Topic, at.Span)
	if err != nil {
		return err
	}
	records, versions, err := s.records(ctx, rows)
	if err != nil {
		return err
	}
	repair, err := s.lastRepair(ctx, records)
	if err != nil {
		return err
	}
	m.hasTopic = m.hasTopic || len(rows) > 0
	events := make([]fate.Event, len(rows))
	for i := range rows {
		row := &rows[i]
		events[i] = fate.Event{
			Type: row.Type, Key: row.Key, Row: row.State.String(), Recorded: row.Recorded, Published: row.Published,
			Producer: p.service.Name, Broker: brokerName(p.service),
		}
		s.learn(row, events[i], records[row.Identity])
	}
	at.open = false
	for i := range rows {
		row := &rows[i]
		v := versions[row.Key]
		inSnapshot := row.HasVersion && v.HasSnapshot && row.Version <= v.Snapshot
		r := records[row.Identity]
		facts := fate.Facts{Event: events[i], Group: &s.group, Record: r.State, InSnapshot: inSnapshot, Now: time.Now()}
		facts.Broker.Lacks = s.broker.Lag == 0
		a := fate.Of(&facts)
		if !row.Published.Before(s.since) {
			s.note(row, a)
		}
		repaired := awaitsHandler(r) && repair.First <= r.Place && r.Place <= repair.Last
		if repaired {
			s.noteRepaired(row)
		}
		recent := s.noteRecent(row, r, a)
		at.open = at.open || lacks(a) || a.State == fate.Unpublished || repaired || recent
	}
	return nil
}

// awaitsHandler reports whether an event is parked for its handler. It leaves out the state applying,
// because the old events of `backfill --again` have it too, and they are not late.
func awaitsHandler(r inboxstore.Receipt) bool {
	return r.State == inbox.StateReady || r.State == inbox.StateHeld
}

// lastRepair returns the places of the last repair's events, if one of the records may be among them.
// It is read after the records, so that it includes a repair that runs now.
func (s *search) lastRepair(ctx context.Context, records map[scan.Identity]inboxstore.Receipt) (scan.Span, error) {
	for _, r := range records {
		if awaitsHandler(r) {
			return s.inbox.LastRepair(ctx)
		}
	}
	return scan.Span{}, nil
}

// records returns the group's records of the rows, and the versions of the keys of rows without a record.
func (s *search) records(ctx context.Context, rows []outboxstore.Entry) (map[scan.Identity]inboxstore.Receipt, map[string]inboxstore.KeyVersion, error) {
	events := make([]scan.Identity, len(rows))
	for i := range rows {
		events[i] = rows[i].Identity
	}
	records, err := s.inbox.Receipts(ctx, events)
	if err == nil {
		err = s.inbox.AddUnreadable(ctx, events, records)
	}
	if err == nil {
		err = s.inbox.AddEnded(ctx, events, records)
	}
	if err != nil {
		return nil, nil, err
	}
	var keys []string
	for i := range rows {
		if rows[i].HasVersion && records[rows[i].Identity].State == "" {
			keys = append(keys, rows[i].Key)
		}
	}
	versions, err := s.inbox.Versions(ctx, keys)
	return records, versions, err
}

// learn notes what the group's record of an event shows about the group.
func (s *search) learn(row *outboxstore.Entry, e fate.Event, r inboxstore.Receipt) {
	if r.State == "" {
		return
	}
	live := s.group.Learn(&e, r.Place != 0)
	if live && (s.first == nil || e.Published.Before(s.first.Published)) {
		s.first = new(e)
	}
	if live && s.broker.Lag < 0 && e.Published.After(s.cleared) {
		s.cleared = e.Published
	}
	if s.leftLately(row, r) {
		s.count(row)
	}
}

// lacks reports whether the group still needs an event: a repair could give it, or it waits for a pause to end.
func lacks(a fate.Answer) bool { return a.Repairable || a.Inferred && a.State == fate.OnItsWay }

// note adds an event to the result.
func (s *search) note(row *outboxstore.Entry, a fate.Answer) {
	switch {
	case lacks(a) && (s.broker.Lag != 0 || a.State == fate.Missing): // otherwise the group may have ignored it
		s.count(row)
		if s.oldest.IsZero() || row.Published.Before(s.oldest) {
			s.oldest = row.Published
		}
	case a.Kind == fate.KindLeftOut: // it does not wait for the group
	case a.State == fate.Unknown, a.State == fate.BeforeGroup:
		if row.Published.After(s.doubtful) {
			s.doubtful = row.Published
			s.doubt = a.Reason
		}
	}
}

// noteRepaired notes an event that a repair has stored. Its row in the inbox has only the repair's time.
func (s *search) noteRepaired(row *outboxstore.Entry) {
	if s.repaired.IsZero() || row.Published.Before(s.repaired) {
		s.repaired = row.Published
	}
}

// noteRecent notes an event that the broker may have counted although the group does not lack it. It
// reports whether the next search needs the event too.
func (s *search) noteRecent(row *outboxstore.Entry, r inboxstore.Receipt, a fate.Answer) bool {
	lately := s.broker.Asked.Add(-busyTime)
	passes := row.Published.After(lately) || r.Handled.After(lately) || a.State == fate.Unpublished && row.Recorded.After(lately)
	if passes && !s.counted[row.Identity] {
		s.passing++
	}
	ignored := a.State == fate.Ignored && time.Since(row.Published) <= groupLimit
	if ignored {
		s.ignored = append(s.ignored, row.Published)
	}
	return passes || ignored || s.leftLately(row, r)
}

// count notes an event that the group did not have when the broker answered.
func (s *search) count(row *outboxstore.Entry) {
	if row.State == outboxstore.Published && !row.Published.After(s.broker.Asked) {
		s.counted[row.Identity] = true
	}
}
