package outboxstore

import (
	"context"
	"database/sql"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/scan"
	"github.com/seambus/seambus/internal/swap"
)

// Reader reads one outbox for package verify. It writes nothing. All times in its results are by
// this process's clock.
type Reader struct {
	tables *scan.Reader

	// Plans returns the plans for changes of broker. Only [Follow] sets it.
	Plans swap.ReadPlans
	// Spans has all topics, each with its rows that were not published before the time given to [OpenReader].
	Spans map[string]scan.Span
	// Sources has the sources of each topic.
	Sources map[string][]string
	// Due has the scheduled events of each topic that are due, and not yet among the rows.
	Due map[string][]Due
	// Retention is how long published rows are kept.
	Retention time.Duration
	// Oldest is the first published row, or zero.
	Oldest Entry
	// DeletedBefore is the time before which the retention or an operator has deleted rows, or zero.
	// KeptFrom also allows for an earlier, shorter retention.
	DeletedBefore, KeptFrom time.Time
}

// Due describes the scheduled events of one type that are due.
type Due struct {
	Type   string
	Events int64
	Since  time.Time
}

// Entry is a row without its payload and headers.
type Entry struct {
	scan.Identity

	Seq                 int64
	State               State
	Type, Key           string
	Version             uint64
	HasVersion          bool
	Recorded, Published time.Time
	// Stamp is Recorded by the database's clock.
	Stamp int64
}

// OpenReader reads what an outbox contains. It scans the table once, because no index has the times.
// Unless until is zero, it leaves out scheduled events that are due at that time or later.
func OpenReader(ctx context.Context, db *sql.DB, prefix string, since, until time.Time) (*Reader, error) {
	tables, err := scan.OpenReader(ctx, db, dialect.SetOutbox, prefix)
	if err != nil {
		return nil, err
	}
	o := &Reader{tables: tables, Spans: make(map[string]scan.Span), Sources: make(map[string][]string)}
	// These come first: a relay may move an event to the rows between the two queries.
	if err := o.readDue(ctx, until); err != nil {
		return nil, err
	}
	const wanted = `CASE WHEN state < 3 OR {micros published_at} >= $1 THEN seq END`
	var topic, source string
	var s scan.Span
	err = tables.Each(ctx, `SELECT topic, source, coalesce(min(n), 0), coalesce(max(n), 0), count(n)
FROM (SELECT topic, source, `+wanted+` AS n FROM seambus_outbox) e GROUP BY topic, source`,
		[]any{tables.Micros(since)}, []any{&topic, &source, &s.First, &s.Last, &s.Rows}, func() {
			o.Spans[topic], o.Sources[topic] = o.Spans[topic].With(s), append(o.Sources[topic], source)
		})
	if err != nil {
		return nil, err
	}
	return o, o.ReadRetention(ctx)
}

func (o *Reader) readDue(ctx context.Context, until time.Time) error {
	last := time.Now()
	if !until.IsZero() && !until.After(last) {
		last = until.Add(-time.Microsecond)
	}
	o.Due = make(map[string][]Due)
	var topic string
	var d Due
	var since int64
	return o.tables.Each(ctx, `SELECT topic, type, count(*), min(due_at) FROM seambus_outbox_scheduled WHERE due_at <= $1 GROUP BY topic, type`,
		[]any{o.tables.Micros(last)}, []any{&topic, &d.Type, &d.Events, &since}, func() {
			d.Since = o.tables.Time(since)
			o.Due[topic] = append(o.Due[topic], d)
		})
}

// ReadRetention sets Retention, Oldest, DeletedBefore and KeptFrom.
func (o *Reader) ReadRetention(ctx context.Context) error {
	var created, swept int64
	err := o.tables.One(ctx, `SELECT (SELECT coalesce(max(retention), $1) FROM seambus_outbox_retentions),
  (SELECT coalesce({micros max(at)}, 0) FROM seambus_outbox_audit WHERE action = 'sweep'),
  {micros applied_at} FROM seambus_migrations WHERE set_name = 'outbox' AND version = 1`,
		[]any{int64(DefaultRetention)}, &o.Retention, &swept, &created)
	if err != nil {
		return err
	}
	oldest, err := o.rows(ctx, `state + 0 = 3 ORDER BY seq LIMIT 1`)
	o.Oldest, o.DeletedBefore = Entry{}, o.tables.Time(swept)
	if len(oldest) > 0 {
		if o.Oldest = oldest[0]; o.Oldest.Published.Before(o.DeletedBefore) { // the operator's sweep has left this row
			o.DeletedBefore = o.Oldest.Published
		}
	}
	if limit := time.Now().Add(-o.Retention); limit.After(o.tables.Time(created)) && limit.After(o.DeletedBefore) {
		o.DeletedBefore = limit
	}
	if o.KeptFrom = o.DeletedBefore; o.Oldest.Seq > 1 && o.Oldest.Recorded.After(o.KeptFrom) {
		o.KeptFrom = o.Oldest.Recorded
	}
	return err
}

// Walk calls fn for each page of a topic's rows in a span, in order.
func (o *Reader) Walk(ctx context.Context, topic string, s scan.Span, fn func([]Entry) error) error {
	return o.tables.Walk(ctx, `seambus_outbox`, s, func(from, to int64) (bool, error) {
		rows, err := o.rows(ctx, `seq BETWEEN $1 AND $2 AND coalesce(topic = $3, false) ORDER BY seq`, from, to, topic)
		if err != nil || rows == nil {
			return false, err
		}
		return true, fn(rows)
	})
}

// Top returns the highest number of a row.
func (o *Reader) Top(ctx context.Context) (seq int64, err error) {
	err = o.tables.One(ctx, `SELECT coalesce(max(seq), 0) FROM seambus_outbox`, nil, &seq)
	return seq, err
}

// Rows returns the rows with these numbers, in order.
func (o *Reader) Rows(ctx context.Context, seqs []int64) ([]Entry, error) {
	return o.rows(ctx, `seq {in $1} ORDER BY seq`, dialect.List(seqs))
}

func (o *Reader) rows(ctx context.Context, where string, args ...any) (all []Entry, err error) {
	var r Entry
	var version sql.NullString
	var published int64
	err = o.tables.Each(ctx, `SELECT seq, state, source, event_id, type, partition_key, aggregate_version, coalesce({micros created_at}, 0),
  coalesce({micros published_at}, 0) FROM seambus_outbox {mysql FORCE INDEX (PRIMARY)} WHERE `+where,
		args, []any{&r.Seq, &r.State, &r.Source, &r.ID, &r.Type, &r.Key, &version, &r.Stamp, &published}, func() {
			r.Version, r.HasVersion = parseVersion(version)
			r.Recorded = o.tables.Time(r.Stamp)
			r.Published = o.tables.Time(published)
			all = append(all, r)
		})
	return all, err
}

// Find adds the topic's events with these ids to recorded, with the time at which each was recorded. A
// scheduled event has the zero time: after a restore, it may have been published already.
func (o *Reader) Find(ctx context.Context, topic string, ids []string, recorded map[scan.Identity]time.Time) error {
	q := new(dialect.Query)
	o.tables.LookUp(q, `event_id`, ids, `SELECT source, event_id, coalesce({micros created_at}, 0) FROM seambus_outbox WHERE coalesce(topic = ?, false)`, topic)
	q.Add(` UNION ALL `)
	o.tables.LookUp(q, `event_id`, ids, `SELECT source, event_id, 0 FROM seambus_outbox_scheduled WHERE coalesce(topic = ?, false)`, topic)
	var e scan.Identity
	var at int64
	return o.tables.Each(ctx, q.String(), q.Args, []any{&e.Source, &e.ID, &at}, func() { recorded[e] = o.tables.Time(at) })
}
