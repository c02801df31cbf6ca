package inboxstore

import (
	"context"
	"crypto/rand"
	"database/sql"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/db/failover"
)

// answers follows a parameter with [Event.Server]. Together they are a condition: this server may
// write the event.
const answers = ` IN (0, ` + dialect.ServerID + `)`

// EmptyWrite changes no row, and a read-only server refuses it.
const EmptyWrite = `DELETE FROM seambus_inbox WHERE 1 = 0`

// trialSize is the size of the row of [Store.TryWrite]. A small row would fit into a page that has room.
const trialSize = 128 << 10

// TryWrite writes a row that needs new space, and deletes it in the same transaction. It commits, because
// SQLite writes to its file only then.
func (s *database) TryWrite(ctx context.Context) (err error) {
	tx, err := s.Pool.Begin(ctx, sql.LevelDefault)
	if err != nil {
		return err
	}
	defer func() { tx.End(err) }()
	id, payload := rand.Text(), make([]byte, trialSize)
	_, _ = rand.Read(payload) // it never fails, and the server cannot compress the result
	if _, err := s.Exec(ctx, tx.SQL, `INSERT INTO seambus_parked (grp, topic, partition_key, source, event_id, event_type, handler,
  message_uuid, metadata, payload, state, attempts, class, reason, parked_at)
VALUES ('', '', '', '', $1, '', '', '', '{}', $2, 'dead', 0, '', '', 0)`, id, payload); err != nil {
		return err
	}
	if _, err := s.Exec(ctx, tx.SQL, `DELETE FROM seambus_parked WHERE grp = '' AND source = '' AND event_id = $1`, id); err != nil {
		return err
	}
	return tx.Commit()
}

// CheckServer returns [failover.ErrOtherServer] unless tx runs on server, or server is zero. Claims
// have this condition in their statements, and call CheckServer only if they were refused.
func (s *database) CheckServer(ctx context.Context, tx *sql.Tx, server int64) error {
	if server == 0 {
		return nil
	}
	var same bool
	if err := s.Row(ctx, tx, `SELECT $1`+answers, server).Scan(&same); err != nil || same {
		return err
	}
	return failover.ErrOtherServer
}

// withMore is a row that has further columns.
type withMore struct {
	row  interface{ Scan(dest ...any) error }
	more []any
}

func (w withMore) Scan(dest ...any) error { return w.row.Scan(append(dest, w.more...)...) }
