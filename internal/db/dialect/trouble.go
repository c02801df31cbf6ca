package dialect

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"
)

// ErrNoAnswer is wrapped by the error of a call that took longer than the patience of its pool.
var ErrNoAnswer = errors.New("the database did not answer")

// ErrConflict is wrapped by an error that, like a deadlock, may not recur if the whole transaction is repeated.
var ErrConflict = errors.New("the transaction conflicts with a concurrent one")

// Trouble is the reason why a database refuses statements, if an error shows it.
type Trouble string

// Reasons that an operator can remove, as texts for a log.
const (
	NoTrouble   Trouble = ""
	ReadOnly    Trouble = "the database is read-only"
	DiskFull    Trouble = "the database's disk is full"
	Deadlock    Trouble = "two transactions waited for each other" // or a serialization failure
	NoTables    Trouble = "tables are missing: run `seambus migrate up`"
	Denied      Trouble = "the database refuses the user or its permissions"
	NoLogin     Trouble = "the database refuses the login"
	Crowded     Trouble = "the database takes no more connections"
	Locked      Trouble = "another transaction holds a lock for too long"
	Faulty      Trouble = "the database server has an internal error"
	Pooled      Trouble = "a connection pooler does not keep prepared statements: add default_query_exec_mode=exec to the URL"
	NotYet      Trouble = "the database is starting or stopping"
	Unanswered  Trouble = "the database did not answer in time"
	Unreachable Trouble = "the database cannot be reached"
)

// HidesTable reports whether a table is missing, or the database user has no right to it. Callers
// then work without the table, so a refused login must not count: it says nothing about a table.
func (t Trouble) HidesTable() bool { return t == Denied || t == NoTables }

// IsDown reports whether the server does not answer, or says that it cannot take connections now.
func (t Trouble) IsDown() bool {
	return t == Unreachable || t == Unanswered || t == NotYet || t == Crowded
}

// RefusesLogin is for the error of a request that needs no right on a table, such as a ping. It reports
// whether the server has refused the user. MySQL has one error for a login and a statement that lack the
// rights on a database.
func (t Trouble) RefusesLogin() bool { return t == NoLogin || t == Denied }

// TroubleOf returns the reason that a driver's error shows. It recognises error codes and texts,
// because this package imports no driver.
func TroubleOf(err error) Trouble {
	if err == nil {
		return NoTrouble
	}
	if errors.Is(err, ErrNoAnswer) {
		return Unanswered
	}
	if errors.Is(err, ErrConflict) {
		return Deadlock
	}
	text := err.Error()
	var hidden interface{ HiddenText() string } // see package password
	if errors.As(err, &hidden) {
		text += hidden.HiddenText()
	}
	var state interface{ SQLState() string }
	if errors.As(err, &state) {
		switch t, connects := ofState(state.SQLState()), strings.Contains(text, noConnection); {
		case connects && t == Denied: // the user lacks the right CONNECT
			return NoLogin
		case connects && t == NoTrouble:
			return Unreachable
		default:
			return t
		}
	}
	for _, t := range troubleTexts {
		if strings.Contains(text, t.part) {
			return t.trouble
		}
	}
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return Unanswered
	case errors.Is(err, driver.ErrBadConn), errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.As(err, new(*net.OpError)):
		return Unreachable
	}
	return NoTrouble
}

// Explain puts the reason before err, if err shows one.
func Explain(err error) error {
	if t := TroubleOf(err); t != NoTrouble && !errors.Is(err, ErrNoAnswer) {
		return fmt.Errorf("%s: %w", t, err)
	}
	return err
}

// noConnection is part of pgx's text if it gets no connection. The server may have refused it with any
// SQLSTATE.
const noConnection = "failed to connect to"

func ofState(state string) Trouble {
	switch {
	case strings.HasPrefix(state, "28"):
		return NoLogin
	case strings.HasPrefix(state, "57P"):
		return NotYet
	case strings.HasPrefix(state, "08"), state == "25P03": // the server has ended an idle transaction
		return Unreachable
	case strings.HasPrefix(state, "58"), strings.HasPrefix(state, "XX"):
		return Faulty
	}
	return map[string]Trouble{
		"25006": ReadOnly, "53100": DiskFull, "40P01": Deadlock, "42P01": NoTables, "53300": Crowded, "42501": Denied,
		"40001": Deadlock, "53200": Faulty, "55P03": Locked, "57014": Unanswered, "42P05": Pooled, "26000": Pooled,
	}[state]
}

// Error texts of MySQL and SQLite. The last ones are network errors.
var troubleTexts = []struct {
	part    string
	trouble Trouble
}{
	{"Error 1290", ReadOnly},
	{"Error 1792", ReadOnly},
	{"Error 1836", ReadOnly},
	{"readonly database", ReadOnly},
	{"Error 1021", DiskFull},
	{"Error 1114", DiskFull},
	{"No space left on device", DiskFull},
	{"database or disk is full", DiskFull},
	{"Error 1213", Deadlock},
	{"Error 1467", Deadlock}, // a deadlock on the lock for AUTO_INCREMENT
	{"Error 1020", Deadlock}, // MariaDB's serialization failure
	{"Error 1146", NoTables},
	{"no such table", NoTables},
	{"Error 1040", Crowded},
	{"Error 1044", Denied},
	{"Error 1045", NoLogin},
	{"Error 1142", Denied},
	{"Error 1143", Denied}, // for a column
	{"Error 1203", Crowded},
	{"Error 1226", Crowded},
	{"Error 1047", NotYet}, // a node of a Galera cluster that has not joined it
	{"Error 1053", NotYet},
	{"Error 1205", Locked},
	{"Error 3572", Locked}, // with NOWAIT
	{"database is locked", Locked},
	{"Error 1317", Unanswered},
	{"Error 1969", Unanswered},
	{"Error 3024", Unanswered},
	{"Error 1927", Unreachable},
	{"Error 1030", Faulty},
	{"disk I/O error", Faulty},
	{"connection refused", Unreachable},
	{"no such host", Unreachable},
	{"network is unreachable", Unreachable},
	{"connection reset", Unreachable},
	{"invalid connection", Unreachable},
	{"conn closed", Unreachable},
	{noConnection, Unreachable},
	{"unable to open database file", Unreachable},
}

// reachWithin limits how long a start waits for a database. A server that hangs accepts connections
// but does not answer.
const reachWithin = 20 * time.Second

// Reach connects to a database. It returns an error after 20 seconds without an answer.
func Reach(ctx context.Context, db *sql.DB) error {
	ctx, cancel := context.WithTimeout(ctx, reachWithin)
	defer cancel()
	return db.PingContext(ctx)
}

// IsReadOnly reports whether a server says that it takes no writes, as a replica does. It is false after an error.
func IsReadOnly(ctx context.Context, db *sql.DB, name Name) (is bool) {
	query := map[Name]string{Postgres: `SELECT CAST(current_setting('transaction_read_only') AS boolean)`, MySQL: `SELECT @@read_only + 0 > 0`}[name]
	return query != "" && db.QueryRowContext(ctx, query).Scan(&is) == nil && is
}

// deadlocksMost is how often [RetryDeadlocks] runs a transaction.
const deadlocksMost = 20

// RetryDeadlocks runs a transaction, and runs it again if the database has ended it because of a
// deadlock or a serialization failure. From the third repeat on it pauses, for 2.5 seconds in all: on
// PostgreSQL even a query fails again and again while the conflicting transaction is committing.
func RetryDeadlocks(ctx context.Context, tx func() error) error {
	err := tx()
	for n := 1; TroubleOf(err) == Deadlock && n < deadlocksMost && ctx.Err() == nil; n++ {
		if n >= 3 {
			select {
			case <-ctx.Done():
				return err
			case <-time.After(time.Duration(n*n) * time.Millisecond):
			}
		}
		err = tx()
	}
	return err
}
