package tables

import (
	"context"
	"database/sql"
	"encoding/json"
	"math"
	"strings"
	"time"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/dialect"
	"github.com/seambus/seambus/internal/metadata"
)

// Subscription reads what an inbox has of one group and topic.
type Subscription struct {
	*database

	Topic, Group string
	// Span has the ids that were not handled before the time given to [OpenInbox].
	Span Span
	// Began is when the subscription first stored its settings, and Stamp the same by the database's
	// clock. They are zero if it has stored none, and so are the following fields.
	Began time.Time
	Stamp int64
	// Retention is how long ids are kept. An earlier retention may have deleted those before KeptFrom.
	Retention time.Duration
	KeptFrom  time.Time
	Types     consume.Types
}

// Inbox reads one inbox.
type Inbox struct {
	*database

	// Subscriptions are those that have left anything in the tables. An empty topic stands for all
	// topics of a group in a plain router.
	Subscriptions []*Subscription
}

// OpenInbox reads which subscriptions an inbox has. It scans the table of ids once.
func OpenInbox(ctx context.Context, db *sql.DB, since time.Time) (*Inbox, error) {
	d, err := open(ctx, db, dialect.SetInbox, dialect.DefaultPrefix)
	if err != nil {
		return nil, err
	}
	in := &Inbox{database: d}
	var topic, group, types string
	var began, kept int64
	var retention time.Duration
	err = d.each(ctx, `SELECT topic, grp, ids, began_at, kept_from, coalesce(types, '') FROM seambus_retentions`,
		nil, []any{&topic, &group, &retention, &began, &kept, &types}, func() {
			s := in.Of(topic, group)
			s.Retention, s.Began, s.Stamp, s.KeptFrom = retention, d.time(began), began, d.time(kept)
			if json.Unmarshal([]byte(types), &s.Types) != nil {
				s.Types = consume.Types{}
			}
		})
	if err != nil {
		return nil, err
	}
	var span Span
	return in, d.each(ctx, `SELECT topic, grp, coalesce(min(n), 0), coalesce(max(n), 0), count(n)
FROM (SELECT topic, grp, CASE WHEN {micros handled_at} >= $1 THEN seq END AS n FROM seambus_inbox) e GROUP BY topic, grp
UNION ALL SELECT DISTINCT topic, grp, 0, 0, 0 FROM seambus_parked`,
		[]any{d.micros(since)}, []any{&topic, &group, &span.First, &span.Last, &span.Rows}, func() {
			s := in.Of(topic, group)
			s.Span = s.Span.with(span)
		})
}

// Of returns a subscription, and adds it if it is new.
func (in *Inbox) Of(topic, group string) *Subscription {
	added := &Subscription{database: in.database, Topic: topic, Group: group}
	for _, s := range in.Subscriptions {
		if s.Group == group && s.Topic == topic {
			return s
		}
		if s.Group == group && s.Topic == "" {
			added.Retention, added.KeptFrom = s.Retention, s.KeptFrom
		}
	}
	in.Subscriptions = append(in.Subscriptions, added)
	return added
}

// Ignores reports whether the subscription ignores a type now, and until when it did earlier.
func (s *Subscription) Ignores(eventType string) (now bool, until time.Time) {
	now, micros := s.Types.Of(eventType)
	return now, s.time(micros)
}

// Applied is the state of an event whose handler has committed. The other states are those of parked events.
const Applied = "applied"

// Record is what a group has of an event. It is zero if the group has nothing.
type Record struct {
	State string
	// Place is the number that the event has or had among the parked events, or zero.
	Place int64
	// Seq is the number of the event's id. It is zero if the record is a parked event.
	Seq int64

	sourceless bool   // the record of an unreadable message
	from       string // the source in the headers of its letter, unless they are erased
}

// Records returns the record of each row. One statement reads ids and parked events, so an event that
// moves between the two tables is found in one of them.
func (s *Subscription) Records(ctx context.Context, rows []Row) (map[Identity]Record, error) {
	bySource := make(map[string][]string)
	for i := range rows {
		bySource[rows[i].Source] = append(bySource[rows[i].Source], rows[i].ID)
	}
	all := make(map[Identity]Record, len(rows))
	for source, ids := range bySource {
		q := new(dialect.Query)
		s.lookUp(q, `event_id`, ids, `SELECT event_id, source, CASE stale WHEN 0 THEN 'applied' ELSE 'stale' END, place, seq, ''
FROM seambus_inbox {mysql FORCE INDEX (seambus_inbox_event)} WHERE grp = ? AND source = ? AND topic = ?`, s.Group, source, s.Topic)
		q.Add(` UNION ALL `)
		// coalesce hides group and topic from their indexes.
		s.lookUp(q, `event_id`, ids, `SELECT event_id, source, state, seq, 0, CASE source WHEN '' THEN metadata ELSE '' END
FROM seambus_parked {index seambus_parked_id} WHERE coalesce(grp = ? AND topic = ?, false)`, s.Group, s.Topic)
		var id, stored, headers string
		var r Record
		err := s.each(ctx, q.String(), q.Args, []any{&id, &stored, &r.State, &r.Place, &r.Seq, &headers}, func() {
			e := Identity{source, id}
			other := all[e].State
			r.sourceless, r.from = sameSource(stored, ""), sourceIn(headers)
			if sameSource(stored, source) && r.mayBeFrom(source) && (other == "" || r.State == Applied || r.Seq == 0 && other != Applied) {
				all[e] = r
			}
		})
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// sameSource knows that the inbox may add a mark to the source of a parked event, and that it shortens a
// source of more than 1,000 bytes for that. The letter of an unreadable message has no source.
func sameSource(stored, source string) bool {
	plain, _, marked := strings.Cut(stored, "\x01")
	return plain == source || plain == "" || marked && len(plain) > 1000 && strings.HasPrefix(source, plain)
}

// Version is how far a group has come with a key.
type Version struct {
	handled, snapshot uint64
	hasSnapshot       bool
}

// Outdates reports whether the group has handled a later version than the row's.
func (v Version) Outdates(row *Row) bool { return row.HasVersion && row.Version < v.handled }

// InSnapshot reports whether a backfill has given the group a snapshot that contains the row's change.
func (v Version) InSnapshot(row *Row) bool {
	return row.HasVersion && v.hasSnapshot && row.Version <= v.snapshot
}

// Versions returns the versions for the keys of those rows that have a version.
func (s *Subscription) Versions(ctx context.Context, rows []Row) (map[string]Version, error) {
	var keys []string
	for i := range rows {
		if rows[i].HasVersion {
			keys = append(keys, rows[i].Key)
		}
	}
	if keys == nil {
		return nil, nil
	}
	q := new(dialect.Query)
	s.lookUp(q, `partition_key`, keys, `SELECT partition_key, version FROM seambus_versions WHERE grp = ? AND topic = ?`, s.Group, s.Topic)
	all := make(map[string]Version)
	var key string
	var version uint64
	if err := s.each(ctx, q.String(), q.Args, []any{&key, &version}, func() { all[key] = Version{handled: version} }); err != nil {
		return nil, err
	}
	q = new(dialect.Query)
	s.lookUp(q, `partition_key`, keys, `SELECT partition_key, version FROM seambus_past_keys WHERE grp = ? AND topic = ? AND version IS NOT NULL`, s.Group, s.Topic)
	return all, s.each(ctx, q.String(), q.Args, []any{&key, &version}, func() {
		all[key] = Version{all[key].handled, max(all[key].snapshot, version), true}
	})
}

// Forgotten returns when an operator last made the group forget ids, by key. The empty key stands for all.
func (s *Subscription) Forgotten(ctx context.Context) (map[string]time.Time, error) {
	all := make(map[string]time.Time)
	var key string
	var at int64
	return all, s.each(ctx, `SELECT partition_key, {micros max(at)} FROM seambus_audit WHERE event_id = '' AND action = 'forget' AND grp = $1
  AND detail <> $2 GROUP BY partition_key`, []any{s.Group, metadata.NothingForgotten}, []any{&key, &at}, func() { all[key] = s.time(at) })
}

// Repairing reports whether a repair is unfinished. Parked events with a number above upTo wait for it.
func (s *Subscription) Repairing(ctx context.Context) (unfinished bool, upTo int64, err error) {
	upTo = math.MaxInt64
	err = s.one(ctx, `SELECT next_seq FROM seambus_backfills WHERE grp = $1 AND topic = $2 AND finished_at = 0 AND position = $3`,
		[]any{s.Group, s.Topic, metadata.RepairPosition}, &upTo)
	return upTo != math.MaxInt64, upTo, err
}

// PastEnd returns the number behind the last past event of a backfill. It is zero if the group has had no
// backfill; a repair does not count as one.
func (s *Subscription) PastEnd(ctx context.Context) (seq int64, err error) {
	err = s.one(ctx, `SELECT CASE WHEN position = $3 THEN earlier_seq ELSE next_seq END FROM seambus_backfills WHERE grp = $1 AND topic = $2`,
		[]any{s.Group, s.Topic, metadata.RepairPosition}, &seq)
	return seq, err
}

// Effect is an event that the group has applied.
type Effect struct {
	Identity

	Seq     int64
	Key     string
	Handled time.Time
	// Past is true if the event may come from a backfill, whose events need not be in any outbox.
	Past bool
}

// Effects calls fn for each page of the applied events in Span, in order.
func (s *Subscription) Effects(ctx context.Context, fn func([]Effect) error) error {
	past, err := s.PastEnd(ctx)
	if err != nil {
		return err
	}
	return s.walk(ctx, `seambus_inbox`, s.Span, func(from, to int64) (bool, error) {
		var page []Effect
		var e Effect
		var at, place int64
		err := s.each(ctx, `SELECT seq, source, event_id, partition_key, {micros handled_at}, place FROM seambus_inbox
WHERE seq BETWEEN $1 AND $2 AND coalesce(grp = $3 AND topic = $4, false) AND stale = 0 ORDER BY seq`,
			[]any{from, to, s.Group, s.Topic}, []any{&e.Seq, &e.Source, &e.ID, &e.Key, &at, &place}, func() {
				e.Handled, e.Past = s.time(at), place > 0 && place < past
				page = append(page, e)
			})
		if err != nil || page == nil {
			return false, err
		}
		return true, fn(page)
	})
}
