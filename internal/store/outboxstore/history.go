package outboxstore

import (
	"context"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
)

// History reads recorded events for a backfill, a repair or the status. It only reads.
type History struct{ run *database }

// Since returns the first rows of a topic, by sequence number, at most limit. It reads rows in
// every state that were recorded at since or later, and whose sequence number is above after and at
// most upTo.
func (s *History) Since(ctx context.Context, topic string, since time.Time, after, upTo int64, limit int) ([]*Row, error) {
	return collect(ctx, s.run, scanRow, `SELECT `+columns+` FROM seambus_outbox `+byNumber+` WHERE topic = $1 AND {micros created_at} >= $2
  AND seq > $3 AND seq <= $4 ORDER BY seq LIMIT $5`, topic, dialect.Micros(since), after, upTo, limit)
}

// Erased returns those of the rows with these numbers that were erased after a relay may have published them.
func (s *History) Erased(ctx context.Context, seqs dialect.List) ([]*Row, error) {
	if len(seqs) == 0 {
		return nil, nil
	}
	return collect(ctx, s.run, scanRow, `SELECT `+columns+` FROM seambus_outbox `+byNumber+` WHERE seq {in $1} AND `+isErased+`
  AND last_error <> 'scheduled'`, seqs)
}

// Migrated returns when the tables were created, in microseconds since 1970. Two outboxes have
// different times, and a copy of an outbox has the time of its original.
func (s *History) Migrated(ctx context.Context) (micros int64, err error) {
	err = s.run.row(ctx, `SELECT {micros applied_at} FROM seambus_migrations WHERE set_name = 'outbox' AND version = 1`, nil, &micros)
	return micros, err
}

// BySequence returns the rows with these numbers.
func (s *History) BySequence(ctx context.Context, seqs dialect.List) ([]*Row, error) {
	if len(seqs) == 0 {
		return nil, nil
	}
	return collect(ctx, s.run, scanRow, `SELECT `+columns+` FROM seambus_outbox `+byNumber+` WHERE seq {in $1}`, seqs)
}
