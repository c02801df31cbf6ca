package dialect_test

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestTroubleOf(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		err  error
		want dialect.Trouble
	}{
		{nil, dialect.NoTrouble},
		{errors.New("no"), dialect.NoTrouble},
		{&pgconn.PgError{Code: "25006"}, dialect.ReadOnly},
		{&pgconn.PgError{Code: "53100"}, dialect.DiskFull},
		{&pgconn.PgError{Code: "40P01"}, dialect.Deadlock},
		{&pgconn.PgError{Code: "53300"}, dialect.Crowded},
		{&pgconn.PgError{Code: "28P01"}, dialect.NoLogin},
		{&pgconn.PgError{Code: "42501"}, dialect.Denied},
		{&pgconn.PgError{Code: "57P03"}, dialect.NotYet},
		{&pgconn.PgError{Code: "23505", Message: "No space left on device"}, dialect.NoTrouble}, // the code decides, not the text
		{&mysql.MySQLError{Number: 1290, Message: "The server is running with the --read-only option"}, dialect.ReadOnly},
		{&mysql.MySQLError{Number: 1792, Message: "Cannot execute statement in a READ ONLY transaction"}, dialect.ReadOnly},
		{&mysql.MySQLError{Number: 1021, Message: "Disk full"}, dialect.DiskFull},
		{&mysql.MySQLError{Number: 1213, Message: "Deadlock found"}, dialect.Deadlock},
		{&mysql.MySQLError{Number: 1467, Message: "Failed to read auto-increment value"}, dialect.Deadlock},
		{&mysql.MySQLError{Number: 1045, Message: "Access denied"}, dialect.NoLogin},
		{errors.New("attempt to write a readonly database (8)"), dialect.ReadOnly},
		{errors.New("database or disk is full (13)"), dialect.DiskFull},
		{errors.New("database is locked (5) (SQLITE_BUSY)"), dialect.Locked},
		{&mysql.MySQLError{Number: 1205, Message: "Lock wait timeout exceeded"}, dialect.Locked},
		{&mysql.MySQLError{Number: 3572, Message: "Statement aborted because lock(s) could not be acquired immediately"}, dialect.Locked},
		{&mysql.MySQLError{Number: 1047, Message: "WSREP has not yet prepared node for application use"}, dialect.NotYet},
		{&pgconn.PgError{Code: "57014"}, dialect.Unanswered},
		{&pgconn.PgError{Code: "08006"}, dialect.Unreachable},
		{&pgconn.PgError{Code: "58030"}, dialect.Faulty},
		{&pgconn.PgError{Code: "55000"}, dialect.NoTrouble},
		{fmt.Errorf("failed to connect to `user=x database=y`: %w", &pgconn.PgError{Code: "55000"}), dialect.Unreachable},
		{fmt.Errorf("read: %w", io.ErrUnexpectedEOF), dialect.Unreachable},
		{&net.OpError{Op: "write", Err: syscall.EPIPE}, dialect.Unreachable},
		{context.DeadlineExceeded, dialect.Unanswered},
		{driver.ErrBadConn, dialect.Unreachable},
		{errors.New("dial tcp 127.0.0.1:1: connect: connection refused"), dialect.Unreachable},
	} {
		err := c.err
		if err != nil {
			err = fmt.Errorf("outbox: mark: %w", err)
		}
		if got := dialect.TroubleOf(err); got != c.want {
			t.Errorf("%v: %q, want %q", err, got, c.want)
		}
	}
}

// Callers work without a table that is hidden, and some remember that. A password that is being changed
// says nothing about a table.
func TestRefusedLoginHidesNoTable(t *testing.T) {
	t.Parallel()
	for _, err := range []error{
		&pgconn.PgError{Code: "28P01"},
		fmt.Errorf("failed to connect to `user=x database=y`: %w", &pgconn.PgError{Code: "42501"}),
		&mysql.MySQLError{Number: 1045, Message: "Access denied"},
	} {
		if got := dialect.TroubleOf(err); got.HidesTable() || got == dialect.NoTrouble {
			t.Errorf("%v: %q", err, got)
		}
	}
}

func TestReadOnlySessionOfPostgreSQLIsRecognised(t *testing.T) {
	t.Parallel()
	d := dialecttest.Postgres(t)
	db := d.Open(t)
	for _, want := range []bool{false, true} {
		if got := dialect.IsReadOnly(t.Context(), db, d.Name); got != want {
			t.Errorf("got %t, want %t", got, want)
		}
		dialecttest.OnConnections(t, db, 1, d.ReadOnly())
	}
}
