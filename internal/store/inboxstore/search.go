package inboxstore

import (
	"context"
	"database/sql"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/scan"
)

// Searcher finds the events of one inbox for package erase. It writes nothing; [Eraser.EraseEvent]
// erases them.
type Searcher struct{ run *scan.Searcher }

// OpenSearcher checks the version of the tables. Unlike a [Store] it does not prepare or probe.
func OpenSearcher(ctx context.Context, db *sql.DB) (*Searcher, error) {
	run, err := scan.OpenSearcher(ctx, db, dialect.SetInbox, dialect.DefaultPrefix)
	if err != nil {
		return nil, err
	}
	return &Searcher{run: run}, nil
}

// EachOfKeys calls fn for the parked, handled and audited events of these keys.
func (s *Searcher) EachOfKeys(ctx context.Context, keys []string, fn func(scan.Hit)) error {
	of := func(table string) string {
		return `SELECT topic, event_id FROM ` + table + ` {index ` + table + `_key} WHERE partition_key`
	}
	var h scan.Hit
	return s.run.EachWith(ctx, keys, []any{&h.Topic, &h.ID}, func() { fn(h) }, of(`seambus_parked`), of(`seambus_inbox`), of(`seambus_audit`))
}

// EachWithReturned calls fn for each event with one of these ids whose handler has returned messages
// that are not known to be published. Only group, topic, source and id are set.
func (s *Searcher) EachWithReturned(ctx context.Context, ids []string, fn func(Event)) error {
	addSources, err := readOnly(s.run.Runner, s.run.DB).ofEachSource(ctx, "seambus_inbox")
	if err != nil {
		return err
	}
	var e Event
	return s.run.EachAmong(ctx, ids, []any{&e.Group, &e.Topic, &e.Source, &e.ID}, func() { fn(e) }, func(q *dialect.Query, some []string) {
		q.Add(`SELECT grp, topic, source, event_id FROM seambus_inbox WHERE returned IS NOT NULL AND `)
		addSources(q)
		q.In(` AND event_id`, some)
	})
}

// EachSecondID calls fn for each letter without a source whose id has the form of a [SecondID].
func (s *Searcher) EachSecondID(ctx context.Context, fn func(id string)) error {
	return readOnly(s.run.Runner, s.run.DB).eachPair(ctx, "seambus_parked", "source", func(group, source string) error {
		if source != "" {
			return nil
		}
		var id string
		return s.run.Each(ctx, `SELECT event_id FROM seambus_parked WHERE grp = $1 AND source = '' AND event_id LIKE $2`,
			[]any{group, "%#" + anyDigest}, []any{&id}, func() { fn(id) })
	})
}

// EachDerivedID calls fn for the IDs that are derived from id; see [consume.DerivedID]. Each of them begins as
// a dead letter, and leaves that state only with an entry in the audit.
func (s *Searcher) EachDerivedID(ctx context.Context, id string, fn func(derived string)) error {
	first, last := consume.DerivedIDs(id)
	var found string
	return s.run.Each(ctx, `SELECT event_id FROM seambus_parked {index seambus_parked_id} WHERE event_id BETWEEN $1 AND $2
UNION ALL SELECT event_id FROM seambus_audit {index seambus_audit_event} WHERE event_id BETWEEN $1 AND $2`, []any{first, last}, []any{&found}, func() {
		if consume.IsDerivedID(found, id) {
			fn(found)
		}
	})
}
