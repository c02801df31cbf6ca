package inboxstore

import (
	"cmp"
	"context"
	"database/sql"
	"math"
	"time"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/fate"
	"github.com/seambus/seambus/internal/events/metadata"
	"github.com/seambus/seambus/internal/store/scan"
)

// GroupReader reads what an inbox has of one group and topic.
type GroupReader struct {
	tables *scan.Reader

	Topic, Group string
	// Facts are the stored settings. Stamp is their Began by the database's clock. Both are zero if the
	// subscription has stored none.
	Facts fate.Group
	Stamp int64
	// Reading is how far the group has read. Its times are zero if it has stored nothing.
	Reading Reading
	// Tenures are the periods in which the group ran on this inbox, in order.
	Tenures []fate.Tenure
}

// Reading is a [consume.Reading] by this process's clock.
type Reading struct {
	Confirmed, Reached, GapFrom, GapSeen time.Time
	// Expires is true if the broker deletes unread events after some time.
	Expires bool
}

// Reader reads one inbox for the callers of package fate. It writes nothing. All times in its results
// are by this process's clock.
type Reader struct {
	tables *scan.Reader

	// Subscriptions are those that have left anything in the tables. An empty topic stands for all
	// topics of a group in a plain router.
	Subscriptions []*GroupReader
}

// OpenSettings reads the subscriptions that have stored their settings. It scans no large table.
func OpenSettings(ctx context.Context, db *sql.DB) (*Reader, error) {
	tables, err := scan.OpenReader(ctx, db, dialect.SetInbox, dialect.DefaultPrefix)
	if err != nil {
		return nil, err
	}
	in := &Reader{tables: tables}
	var topic, group string
	var types []byte
	var began, kept int64
	var retention time.Duration
	err = tables.Each(ctx, `SELECT topic, grp, ids, began_at, kept_from, coalesce(types, '') FROM seambus_retentions ORDER BY grp, topic`,
		nil, []any{&topic, &group, &retention, &began, &kept, &types}, func() {
			s := in.Of(topic, group)
			s.Stamp = began
			s.Facts = fate.Group{Began: tables.Time(began), Retention: retention, KeptFrom: tables.Time(kept)}
			s.setTypes(types)
		})
	if err != nil {
		return nil, err
	}
	return in, in.readTenures(ctx)
}

func (s *GroupReader) setTypes(stored []byte) {
	t := decodeTypes(stored)
	s.Facts.OwnLetters = t.OwnLetters
	s.Facts.Decoder = t.Decoder
	s.Facts.Beginning = s.tables.Time(t.Beginning)
	r := t.Reading.At(s.tables.Micros(time.Now()))
	s.Reading = Reading{s.tables.Time(r.Confirmed), s.tables.Time(r.Reached), s.tables.Time(r.GapFrom), s.tables.Time(r.GapSeen), r.Expiry > 0}
	if t.Ignored != nil {
		s.Facts.Types = make(map[string]fate.Type)
	}
	for name, ignored := range t.Ignored {
		sure := cmp.Or(t.Sure[name], t.Until[name])
		s.Facts.Types[name] = fate.Type{Ignored: ignored, Sure: s.tables.Time(sure), Until: s.tables.Time(t.Until[name])}
	}
}

// OpenReader reads which subscriptions an inbox has. A bus stores the topics of its groups with their
// settings. For any other group, OpenReader reads all its ids.
func OpenReader(ctx context.Context, db *sql.DB) (*Reader, error) {
	in, err := OpenSettings(ctx, db)
	if err != nil {
		return nil, err
	}
	named := make(map[string]bool) // the groups whose topics are known
	for _, s := range in.Subscriptions {
		if _, seen := named[s.Group]; !seen { // the empty topic is the first
			named[s.Group] = s.Topic != ""
		}
	}
	tables := readOnly(in.tables.Database())
	// These come first, because a replay turns a parked event into an id.
	err = tables.eachWithParked(ctx, func(group, topic string) error {
		in.Of(topic, group)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return in, tables.eachPair(ctx, "seambus_inbox", "source", func(group, source string) error {
		if named[group] {
			return nil
		}
		var topic string
		return in.tables.Each(ctx, `SELECT DISTINCT topic FROM seambus_inbox WHERE grp = $1 AND source = $2`, []any{group, source}, []any{&topic},
			func() { in.Of(topic, group) })
	})
}

// Of returns a subscription, and adds it if it is new.
func (in *Reader) Of(topic, group string) *GroupReader {
	added := &GroupReader{tables: in.tables, Topic: topic, Group: group}
	for _, s := range in.Subscriptions {
		if s.Group == group && s.Topic == topic {
			return s
		}
		if s.Group == group && s.Topic == "" {
			added.Facts = fate.Group{Retention: s.Facts.Retention, KeptFrom: s.Facts.KeptFrom}
		}
	}
	in.Subscriptions = append(in.Subscriptions, added)
	return added
}

// Applied is the state of an event whose handler has committed. The other states are those of parked events.
const Applied = fate.RecordApplied

// Receipt is what a group has of an event. It is zero if the group has nothing.
type Receipt struct {
	State string
	// Key is the key that is stored with the id, or else that of the parked event. It may be empty.
	Key string
	// Place is the number that the event has or had among the parked events, or zero.
	Place int64
	// Seq is the number of the event's id. It is zero if the record is a parked event.
	Seq int64
	// Handled and Checksum are stored with the id.
	Handled  time.Time
	Checksum int64
	// Elsewhere is true if the record is in another inbox of the group; see [Receipt.InOtherInbox].
	Elsewhere bool

	sourceless bool   // the record of an unreadable message
	from       string // the source in the headers of its letter, unless they are erased
}

// Receipts returns the record of each event. One statement reads ids and parked events, so an event that
// moves between the two tables is found in one of them.
func (s *GroupReader) Receipts(ctx context.Context, events []scan.Identity) (map[scan.Identity]Receipt, error) {
	bySource := make(map[string][]string)
	for _, e := range events {
		bySource[e.Source] = append(bySource[e.Source], e.ID)
	}
	all := make(map[scan.Identity]Receipt, len(events))
	for source, ids := range bySource {
		q := new(dialect.Query)
		s.tables.LookUp(q, `event_id`, ids, `SELECT event_id, source, CASE stale WHEN 0 THEN 'applied' ELSE 'stale' END, place, seq, '', {micros handled_at}, checksum, partition_key
FROM seambus_inbox {mysql FORCE INDEX (seambus_inbox_event)} WHERE grp = ? AND source = ? AND topic = ?`, s.Group, source, s.Topic)
		q.Add(` UNION ALL `)
		// coalesce hides group and topic from their indexes.
		s.tables.LookUp(q, `event_id`, ids, `SELECT event_id, source, state, seq, 0, CASE source WHEN '' THEN metadata ELSE '' END, 0, 0, partition_key
FROM seambus_parked {index seambus_parked_id} WHERE coalesce(grp = ? AND topic = ?, false)`, s.Group, s.Topic)
		var id, stored, headers string
		var r Receipt
		var handled int64
		err := s.tables.Each(ctx, q.String(), q.Args, []any{&id, &stored, &r.State, &r.Place, &r.Seq, &headers, &handled, &r.Checksum, &r.Key}, func() {
			r.Handled = s.tables.Time(handled)
			e := scan.Identity{Source: source, ID: id}
			r.sourceless, r.from = sameSource(stored, ""), sourceIn(headers)
			if r.Seq == 0 {
				r.Key = keyOfLane(r.Key)
			}
			if sameSource(stored, source) && r.mayBeFrom(source) {
				all[e] = r.with(all[e])
			}
		})
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// InOtherInbox returns r without the numbers that have a meaning only in its own inbox. A parked event
// gets a place before all events of any other inbox.
func (r Receipt) InOtherInbox() Receipt {
	return Receipt{State: r.State, Place: -min(r.Place, 1), Elsewhere: true}
}

// with joins two rows of one event. The parked event has the state, unless the id is applied.
func (r Receipt) with(other Receipt) Receipt {
	if other.State == "" {
		return r
	}
	joined := other
	if r.State == Applied || r.Seq == 0 && other.State != Applied {
		joined = r
	}
	if r.Seq != 0 {
		joined.Key = r.Key
	} else if other.Seq != 0 {
		joined.Key = other.Key
	}
	return joined
}

// KeyVersion is how far a group has come with a key.
type KeyVersion struct {
	Handled uint64
	// Snapshot is the latest version that a backfill has given to the group.
	Snapshot    uint64
	HasSnapshot bool
}

// Versions returns the versions of these keys.
func (s *GroupReader) Versions(ctx context.Context, keys []string) (map[string]KeyVersion, error) {
	if keys == nil {
		return nil, nil
	}
	q := new(dialect.Query)
	s.tables.LookUp(q, `partition_key`, keys, `SELECT partition_key, version FROM seambus_versions WHERE grp = ? AND topic = ?`, s.Group, s.Topic)
	all := make(map[string]KeyVersion)
	var key string
	var version uint64
	if err := s.tables.Each(ctx, q.String(), q.Args, []any{&key, &version}, func() { all[key] = KeyVersion{Handled: version} }); err != nil {
		return nil, err
	}
	q = new(dialect.Query)
	s.tables.LookUp(q, `partition_key`, keys, `SELECT partition_key, version FROM seambus_past_keys WHERE grp = ? AND topic = ? AND version IS NOT NULL`, s.Group, s.Topic)
	return all, s.tables.Each(ctx, q.String(), q.Args, []any{&key, &version}, func() {
		all[key] = KeyVersion{all[key].Handled, max(all[key].Snapshot, version), true}
	})
}

// Forgotten returns when an operator last made the group forget ids, by key. The empty key stands for all.
func (s *GroupReader) Forgotten(ctx context.Context) (map[string]time.Time, error) {
	all := make(map[string]time.Time)
	var key string
	var at int64
	return all, s.tables.Each(ctx, `SELECT partition_key, {micros max(at)} FROM seambus_audit WHERE event_id = '' AND action = 'forget' AND grp = $1
  AND detail <> $2 GROUP BY partition_key`, []any{s.Group, metadata.NothingForgotten}, []any{&key, &at}, func() { all[key] = s.tables.Time(at) })
}

// RepairedBefore returns when a repair last gave the group an event before limit, or zero.
func (s *GroupReader) RepairedBefore(ctx context.Context, limit time.Time) (time.Time, error) {
	var at int64
	err := s.tables.One(ctx, `SELECT coalesce({micros max(at)}, 0) FROM seambus_audit
WHERE action = 'repair' AND grp = $1 AND topic = $2 AND {micros at} < $3`, []any{s.Group, s.Topic, s.tables.Micros(limit)}, &at)
	return s.tables.Time(at), err
}

// Repairing reports whether a repair is unfinished. Parked events with a number above upTo wait for it.
func (s *GroupReader) Repairing(ctx context.Context) (unfinished bool, upTo int64, err error) {
	upTo = math.MaxInt64
	err = s.tables.One(ctx, `SELECT next_seq FROM seambus_backfills WHERE grp = $1 AND topic = $2 AND finished_at = 0 AND position = $3`,
		[]any{s.Group, s.Topic, metadata.RepairPosition}, &upTo)
	return upTo != math.MaxInt64, upTo, err
}

// PastEnd returns the number behind the last past event of a backfill. It is zero if the group has had no
// backfill; a repair does not count as one.
func (s *GroupReader) PastEnd(ctx context.Context) (seq int64, err error) {
	err = s.tables.One(ctx, `SELECT CASE WHEN position = $3 THEN earlier_seq ELSE next_seq END FROM seambus_backfills WHERE grp = $1 AND topic = $2`,
		[]any{s.Group, s.Topic, metadata.RepairPosition}, &seq)
	return seq, err
}

// LastRepair returns the places of the events that the group's last backfill has parked, if it was a repair.
func (s *GroupReader) LastRepair(ctx context.Context) (places scan.Span, err error) {
	err = s.tables.One(ctx, `SELECT first_seq, next_seq - 1 FROM seambus_backfills WHERE grp = $1 AND topic = $2 AND position = $3`,
		[]any{s.Group, s.Topic, metadata.RepairPosition}, &places.First, &places.Last)
	return places, err
}

// Effect is an event that the group has applied.
type Effect struct {
	scan.Identity

	Seq     int64
	Key     string
	Handled time.Time
	// Past is true if the event may come from a backfill, whose events need not be in any outbox.
	Past bool
}

// ParkedAfter reports whether the group has an event whose ID matches, that was parked after a time, and
// that is not discarded. The first row usually matches, so it reads more rows only as needed.
func (s *GroupReader) ParkedAfter(ctx context.Context, t time.Time, matches func(id string) bool) (found bool, err error) {
	for limit := 1; ; limit *= 16 {
		id, rows := "", 0
		err = s.tables.Each(ctx, `SELECT event_id FROM seambus_parked`+inLists+` AND grp = $1 AND topic = $2 AND state <> 'discarded' AND parked_at > $3 LIMIT $4`,
			[]any{s.Group, s.Topic, s.tables.Micros(t), limit}, []any{&id}, func() { rows, found = rows+1, found || matches(id) })
		if err != nil || found || rows < limit {
			return found, err
		}
	}
}

// Ids are numbered in the order of their times, unless a claim has waited or a clock was set back. So no
// index has the time. A search goes back until it has passed [scan.Page] ids that are older by disorder.
const disorder = time.Minute

// Numbers returns the numbers of the group's ids that were not handled before since.
func (s *GroupReader) Numbers(ctx context.Context, since time.Time) (scan.Numbers, error) {
	if since.IsZero() {
		return s.tables.Numbers(ctx, `SELECT seq FROM seambus_inbox {mysql FORCE INDEX (seambus_inbox_event)} WHERE grp = $1 AND topic = $2`, s.Group, s.Topic)
	}
	const all = `SELECT seq FROM seambus_inbox {mysql FORCE INDEX (PRIMARY)} WHERE `
	var before int64
	err := s.tables.One(ctx, all+`{micros handled_at} < $1 ORDER BY seq DESC LIMIT 1 OFFSET $2`, []any{s.tables.Micros(since.Add(-disorder)), scan.Page}, &before)
	if err != nil {
		return nil, err
	}
	return s.tables.Numbers(ctx, all+`seq > $4 AND coalesce(grp = $1 AND topic = $2 AND {micros handled_at} >= $3, false) ORDER BY seq`,
		s.Group, s.Topic, s.tables.Micros(since), before)
}

// Effects calls fn for each page of the applied events whose ids have these numbers, in order.
func (s *GroupReader) Effects(ctx context.Context, seqs scan.Numbers, fn func([]Effect) error) error {
	past, err := s.PastEnd(ctx)
	if err != nil {
		return err
	}
	return seqs.EachPage(func(some dialect.List) error {
		var page []Effect
		var e Effect
		var at, place int64
		err := s.tables.Each(ctx, `SELECT seq, source, event_id, partition_key, {micros handled_at}, place FROM seambus_inbox
WHERE seq {in $1} AND coalesce(grp = $2 AND topic = $3, false) AND stale = 0 ORDER BY seq`,
			[]any{some, s.Group, s.Topic}, []any{&e.Seq, &e.Source, &e.ID, &e.Key, &at, &place}, func() {
				e.ID = consume.OriginalID(e.ID) // as the outbox has it
				e.Handled, e.Past = s.tables.Time(at), place > 0 && place < past
				page = append(page, e)
			})
		if err != nil || page == nil {
			return err
		}
		return fn(page)
	})
}
