package outboxstore

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"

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
func (s *Writer) lock(ctx context.Context, x dialect.Execer, kind, topic, name string) error {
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
