package outboxstore

import (
	"context"
	"database/sql"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/scan"
	"github.com/seambus/seambus/internal/swap"
)

// Reader reads one outbox for package verify. It writes nothing. All times in its results are by
// this process's clock.
type Reader struct {
	tables *scan.Reader
	has    map[[2]string]bool // see [Reader.HasSource]

	// Plans and Has are the methods of [Routes]. Only [Follow] sets them.
	Plans swap.ReadPlans
	Has   func(ctx context.Context, topic string) (bool, error)
	// Topics has the topics of all rows, and Last the highest number of a row, at the time of [OpenReader].
	Topics []string
	Last   int64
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

// OpenReader reads which topics an outbox has. Unless until is zero, it leaves out scheduled events that are
// due at that time or later.
func OpenReader(ctx context.Context, db *sql.DB, prefix string, until time.Time) (*Reader, error) {
	tables, err := scan.OpenReader(ctx, db, dialect.SetOutbox, prefix)
	if err != nil {
		return nil, err
	}
	o := &Reader{tables: tables, has: make(map[[2]string]bool)}
	// Events move on between the queries, so these follow the way of an event.
	if err := o.readDue(ctx, until); err != nil {
		return nil, err
	}
	if err := tables.One(ctx, `SELECT coalesce(max(seq), 0) FROM seambus_outbox`, nil, &o.Last); err != nil {
		return nil, err
	}
	var topic string
	err = tables.Each(ctx, `SELECT topic`+inOrder+` UNION SELECT topic`+anyBlocked, nil, []any{&topic}, func() { o.Topics = append(o.Topics, topic) })
	if err != nil {
		return nil, err
	}
	run, _ := tables.Database()
	others, err := topicsOf(ctx, run, db, finishedSets...)
	if err != nil {
		return nil, err
	}
	o.Topics = slices.Compact(slices.Sorted(slices.Values(append(o.Topics, others...))))[1:] // the first one is empty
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
	return o.tables.Each(ctx, `SELECT topic, type, count(*), min(due_at) FROM seambus_outbox_scheduled {index seambus_outbox_scheduled_due}
WHERE due_at <= $1 GROUP BY topic, type`,
		[]any{o.tables.Micros(last)}, []any{&topic, &d.Type, &d.Events, &since}, func() {
			d.Since = o.tables.Time(since)
			o.Due[topic] = append(o.Due[topic], d)
		})
}

// ReadRetention sets Retention, Oldest, DeletedBefore and KeptFrom.
func (o *Reader) ReadRetention(ctx context.Context) error {
	var created, swept int64
	err := o.tables.One(ctx, `SELECT (SELECT coalesce(max(retention), $1) FROM seambus_outbox_retentions),
  (SELECT coalesce({micros max(at)}, 0) FROM seambus_outbox_audit WHERE event_id = '' AND action = 'sweep'),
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

// Numbers returns the numbers of a topic's rows up to last that were not published before since.
func (o *Reader) Numbers(ctx context.Context, topic string, since time.Time, last int64) (scan.Numbers, error) {
	text, args := o.numbers(topic, since, last)
	return o.tables.Numbers(ctx, text, args...)
}

// HasRows reports whether a topic has a row that was not published before since.
func (o *Reader) HasRows(ctx context.Context, topic string, since time.Time) (bool, error) {
	text, args := o.numbers(topic, since, o.Last)
	found, err := o.tables.Numbers(ctx, text+` LIMIT 1`, args...)
	return len(found) > 0, err
}

func (o *Reader) numbers(topic string, since time.Time, last int64) (text string, args []any) {
	const ofTopic = ` AND topic = $1 AND seq + 0 <= $2`
	if since.IsZero() {
		return inAllParts(`seq`, ofTopic, ``), []any{topic, last}
	}
	return inAllParts(`seq`, ofTopic, ` AND published_at >= {time $3}`), []any{topic, last, o.tables.Micros(since)}
}

// HasSource reports whether the outbox has a row of a source. An empty topic stands for all. If the answer
// is false, HasSource has read all rows of the topic. So it remembers its answers.
func (o *Reader) HasSource(ctx context.Context, topic, source string) (bool, error) {
	has, known := o.has[[2]string{topic, source}]
	if known {
		return has, nil
	}
	text, args := `SELECT true FROM seambus_outbox WHERE source = $1`, []any{source}
	if topic != "" {
		text, args = inAllParts(`true`, ` AND source = $1 AND topic = $2`, ``), append(args, topic)
	}
	if err := o.tables.One(ctx, text+` LIMIT 1`, args, &has); err != nil {
		return false, err
	}
	o.has[[2]string{topic, source}] = has
	return has, nil
}

// Walk calls fn for each page of the rows with these numbers, in order.
func (o *Reader) Walk(ctx context.Context, seqs scan.Numbers, fn func([]Entry) error) error {
	return seqs.EachPage(func(page dialect.List) error {
		rows, err := o.Rows(ctx, page)
		if err != nil || rows == nil {
			return err
		}
		return fn(rows)
	})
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

// FindPublishedByHand adds to found those of the topic's events for which [AuditLog.NotePublished] was called.
func (o *Reader) FindPublishedByHand(ctx context.Context, topic string, events []scan.Identity, found map[scan.Identity]bool) error {
	ids, noted := make([]string, len(events)), make(map[[2]string]bool)
	for i, e := range events {
		ids[i] = e.ID
	}
	q := new(dialect.Query)
	o.tables.LookUp(q, `event_id`, ids, `SELECT event_id, chosen FROM seambus_outbox_audit WHERE action = 'publish'`)
	var id, chosen string
	err := o.tables.Each(ctx, q.String(), q.Args, []any{&id, &chosen}, func() { noted[[2]string{id, chosen}] = true })
	for _, e := range events {
		found[e] = found[e] || noted[[2]string{e.ID, publishedAs(topic, e.Source)}]
	}
	return err
}
