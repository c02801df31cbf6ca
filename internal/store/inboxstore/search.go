package inboxstore

import (
	"context"
	"database/sql"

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

// EachOfKeys calls fn for the parked and handled events of these keys. It also calls fn without an
// id for each subscription that has other events. It begins with the parked events, because a
// replay moves them to the other table.
func (s *Searcher) EachOfKeys(ctx context.Context, keys []string, fn func(scan.Hit)) error {
	if err := s.run.Keys(ctx, `seambus_parked`, `grp`, keys, fn); err != nil {
		return err
	}
	return s.run.Keys(ctx, `seambus_inbox`, `grp`, keys, fn)
}

// EachAuditedOfKeys calls fn for the events of these keys that the audit names.
func (s *Searcher) EachAuditedOfKeys(ctx context.Context, keys []string, fn func(scan.Hit)) error {
	return s.run.OnlyKeys(ctx, keys, fn, `seambus_audit`)
}

// EachWithReturned calls fn for each event with one of these ids whose handler has returned messages
// that are not known to be published. Only group, topic, source and id are set.
func (s *Searcher) EachWithReturned(ctx context.Context, ids []string, fn func(Event)) error {
	var e Event
	return s.run.EachWithID(ctx, `SELECT grp, topic, source, event_id FROM seambus_inbox WHERE returned IS NOT NULL AND `, ids,
		[]any{&e.Group, &e.Topic, &e.Source, &e.ID}, func() { fn(e) })
}

// EachSecondID calls fn for each letter without a source whose id has the form of a [SecondID].
func (s *Searcher) EachSecondID(ctx context.Context, fn func(id string)) error {
	var id string
	return s.run.Each(ctx, `SELECT event_id FROM seambus_parked WHERE source = '' AND event_id LIKE $1`, []any{"%#" + anyDigest}, []any{&id},
		func() { fn(id) })
}
