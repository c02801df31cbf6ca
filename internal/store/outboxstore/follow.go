package outboxstore

import (
	"context"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/scan"
)

// Lender gives the store of the type that embeds it to [Follow], without an exported method.
type Lender struct{ s *Store }

// Lend returns the Lender of s.
func Lend(s *Store) Lender { return Lender{s} }

func (l Lender) lent() *Store { return l.s }

// Lent returns the store of an *outbox.Operator.
func Lent(of interface{ lent() *Store }) *Store { return of.lent() }

// Follow returns a [Reader] for a caller that remembers how far it has read. The Reader has no
// Topics and no Due.
func Follow(ctx context.Context, of interface{ lent() *Store }) (*Reader, error) {
	s := of.lent()
	tables, err := scan.OpenReader(ctx, s.db, dialect.SetOutbox, s.prefix)
	if err != nil {
		return nil, err
	}
	routes := Routes{SQL: s.bounded, In: s.db}
	o := &Reader{tables: tables, Plans: routes.Plans, Has: routes.Has}
	return o, o.ReadRetention(ctx)
}

// NextPage returns the span of the next rows of all topics. It begins directly behind after, so it also
// has the numbers of rows that have not committed yet. Its Rows is zero at the end of the table.
func (o *Reader) NextPage(ctx context.Context, after int64) (s scan.Span, err error) {
	s.First = after + 1
	err = o.tables.One(ctx, `SELECT coalesce(max(seq), 0), count(*) FROM (SELECT seq FROM seambus_outbox WHERE seq > $1 ORDER BY seq LIMIT $2) page`,
		[]any{after, scan.Page}, &s.Last, &s.Rows)
	return s, err
}

// Count returns how many rows of all topics a span has now.
func (o *Reader) Count(ctx context.Context, s scan.Span) (n int64, err error) {
	err = o.tables.One(ctx, `SELECT count(*) FROM seambus_outbox WHERE seq BETWEEN $1 AND $2`, []any{s.First, s.Last}, &n)
	return n, err
}

// Page returns a topic's rows in a span from [Reader.NextPage], in order.
func (o *Reader) Page(ctx context.Context, topic string, s scan.Span) ([]Entry, error) {
	return o.rows(ctx, `seq BETWEEN $1 AND $2 AND coalesce(topic = $3, false) ORDER BY seq`, s.First, s.Last, topic)
}
