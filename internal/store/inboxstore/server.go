package inboxstore

import (
	"context"
	"database/sql"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/db/failover"
)

// answers follows a parameter with [Event.Server]. Together they are a condition: this server may
// write the event.
const answers = ` IN (0, ` + dialect.ServerID + `)`

// EmptyWrite changes no row, and a read-only server refuses it.
const EmptyWrite = `DELETE FROM seambus_inbox WHERE 1 = 0`

// CheckServer returns [failover.ErrOtherServer] unless tx runs on server, or server is zero. Claims
// have this condition in their statements, and call CheckServer only if they were refused.
func (s *Store) CheckServer(ctx context.Context, tx *sql.Tx, server int64) error {
	if server == 0 {
		return nil
	}
	var same bool
	if err := s.Row(ctx, tx, `SELECT $1`+answers, server).Scan(&same); err != nil || same {
		return err
	}
	return failover.ErrOtherServer
}

// withServer is a row that has the server as one more column.
type withServer struct {
	row    interface{ Scan(dest ...any) error }
	server *int64
}

func (w withServer) Scan(dest ...any) error { return w.row.Scan(append(dest, w.server)...) }
