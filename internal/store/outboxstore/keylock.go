package outboxstore

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// Some rows of seambus_outbox_scheduled are not events, but locks and guards. Their numbers are
// negative, so no list shows them. They are due after never, which is the year 9999, so no relay of
// any release publishes them. The time after never says when they were written.
const (
	never       = `253370764800000000`
	insertOther = `INSERT INTO seambus_outbox_scheduled (seq, event_id, topic, partition_key, type, payload, due_at) VALUES `
	otherValues = `'', '', ` + never + ` + ` + now
)

// negativeSeq returns the number of the row for a name.
func negativeSeq(name string) int64 {
	sum := sha256.Sum256([]byte(name))
	return -1 - int64(binary.BigEndian.Uint64(sum[:])>>2)
}

// lock locks a key or an id until the caller's transaction ends, even if it has no events. It writes
// the row of that name. Advisory locks would not do: MySQL does not release them at the commit, and
// PostgreSQL has room for only some thousands.
//
// The row stays after the commit. So on PostgreSQL a transaction with an older snapshot gets a
// serialization failure. On MySQL, transactions would deadlock if the row went away while they wait.
func (s *Store) lock(ctx context.Context, x dialect.Execer, kind, topic, name string) error {
	const insert = insertOther + `($1, $2, '', '', ` + otherValues + `) ON CONFLICT (seq) DO `
	if !s.Shared() || s.denied.locks { // SQLite has one writer at a time
		return nil
	}
	seq := negativeSeq(kind + "\x00" + topic + "\x00" + name)
	if s.Name() == dialect.MySQL {
		_, err := s.Exec(ctx, x, insert+`UPDATE SET due_at = excluded.due_at`, seq, rand.Text())
		return err
	}
	for { // not an upsert, because on PostgreSQL a caller needs no right to update
		if n, err := s.Exec(ctx, x, insert+`NOTHING`, seq, rand.Text()); err != nil || n > 0 {
			return err
		}
		if _, err := s.Exec(ctx, x, `DELETE FROM seambus_outbox_scheduled WHERE seq = $1`, seq); err != nil {
			return err
		}
	}
}

// SweepLocks deletes at most limit rows of locks that were not used for a time, and returns their
// number. It skips locks that a transaction holds.
func (s *Store) SweepLocks(ctx context.Context, unused time.Duration, limit int) (n int64, err error) {
	if !s.Shared() {
		return 0, nil
	}
	err = s.tx(ctx, func(ctx context.Context, tx dialect.Querier) error {
		seqs, err := dbpool.Collect(ctx, s.Runner, tx, dbpool.Column[int64], `SELECT seq FROM seambus_outbox_scheduled {index seambus_outbox_scheduled_due}
WHERE due_at > `+never+` AND due_at < `+never+` + `+now+` - $1 AND seq < 0 ORDER BY due_at LIMIT $2 FOR UPDATE SKIP LOCKED`, unused.Microseconds(), limit)
		if err == nil && seqs != nil {
			n, err = s.Exec(ctx, tx, s.deleteText(`seambus_outbox_scheduled`, `$1`), dialect.List(seqs))
		}
		return err
	})
	return n, err
}
