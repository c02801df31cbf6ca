package pgxpipe

import (
	"cmp"
	"context"
	"database/sql/driver"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/seambus/seambus/internal/dbpool"
)

// knownMost limits the statements that a session prepares. A program that builds its texts would
// otherwise fill the server's memory.
const knownMost = 64

// session is what this package knows about one connection to the server. It lasts as long as that
// connection. With a pool of pgx, a conn lasts only for one use.
type session struct {
	pgx      *pgx.Conn
	prepares bool // false behind a pooler, where each statement is sent with its text
	known    map[string]*statement
	args     []any
	encoded  pgx.ExtendedQueryBuilder // the arguments of the statement that encode has returned
}

// statement has been the first one of a transaction.
type statement struct {
	text     string
	name     string
	prepared *pgconn.StatementDescription // nil after an error, because its tables may have changed
}

const sessionKey = "seambus pgxpipe"

func sessionOf(c *pgx.Conn, prepares bool) *session {
	data := c.PgConn().CustomData()
	s, ok := data[sessionKey].(*session)
	if !ok {
		s = &session{pgx: c, prepares: prepares, known: make(map[string]*statement)}
		data[sessionKey] = s
	}
	return s
}

// ordinary reports whether pgx would send a statement as it is. A text without arguments may have
// several statements, one without a placeholder may be the name of a prepared statement, and a first
// argument may be an option.
func ordinary(text string, args []driver.NamedValue) bool {
	if len(args) == 0 || !strings.Contains(text, "$") {
		return false
	}
	switch args[0].Value.(type) {
	case pgx.QueryExecMode, pgx.QueryRewriter:
		return false
	}
	return true
}

// encode returns the statement if it can travel with BEGIN, or else nil. It sends nothing.
func (s *session) encode(text string, args []driver.NamedValue) *statement {
	first := s.known[text]
	switch {
	case !ordinary(text, args):
		return nil
	case !s.prepares:
		first = &statement{text: text}
	case first == nil || first.prepared == nil:
		return nil
	}
	s.args = s.args[:0]
	for i := range args {
		s.args = append(s.args, args[i].Value)
	}
	defer clear(s.args)
	if s.encoded.Build(s.pgx.TypeMap(), first.prepared, s.args) != nil {
		return nil // pgx reports it
	}
	return first
}

// learn prepares a statement that has just succeeded. pgx has prepared it too, but does not share it.
func (s *session) learn(ctx context.Context, text string, args []driver.NamedValue) (err error) {
	first := s.known[text]
	switch {
	case !s.prepares, !ordinary(text, args), first == nil && len(s.known) >= knownMost, first != nil && first.prepared != nil:
		return nil
	case first == nil:
		first = &statement{text: text, name: "seambus_first_" + strconv.Itoa(len(s.known))}
		s.known[text] = first
	default:
		if err := s.pgx.PgConn().Deallocate(ctx, first.name); err != nil {
			return err
		}
	}
	first.prepared, err = s.pgx.PgConn().Prepare(ctx, first.name, text, nil)
	return err
}

// begin sends BEGIN and, unless it is nil, the statement that encode has returned last.
func (s *session) begin(ctx context.Context, text string, patience time.Duration, first *statement) (rows int64, ofBegin, ofFirst error) {
	pg := s.pgx.PgConn()
	line := pg.StartPipeline(ctx)
	line.SendQueryParams(text, nil, nil, nil, nil)
	if first != nil {
		line.SendFlushRequest()
		if args := &s.encoded; s.prepares {
			line.SendQueryPrepared(first.name, args.ParamValues, args.ParamFormats, args.ResultFormats)
		} else {
			line.SendQueryParams(first.text, args.ParamValues, nil, args.ParamFormats, args.ResultFormats)
		}
		s.forgetLargeArguments()
	}
	ofBegin = within(pg, patience, func() error {
		if err := line.Sync(); err != nil {
			return err
		}
		_, err := next(line)
		return err
	})
	if ofBegin != nil || first == nil {
		return 0, cmp.Or(ofBegin, line.Close()), nil
	}
	rows, ofFirst = next(line)
	if ofFirst = cmp.Or(ofFirst, line.Close()); ofFirst != nil {
		first.prepared = nil
	}
	return rows, nil, ofFirst
}

// keptBytes is the size of the arguments whose buffer a session uses again.
const keptBytes = 64 << 10

func (s *session) forgetLargeArguments() {
	size := 0
	for _, value := range s.encoded.ParamValues {
		size += len(value)
	}
	if size > keptBytes {
		s.encoded = pgx.ExtendedQueryBuilder{}
	}
}

// next reads the result of the next statement.
func next(line *pgconn.Pipeline) (rows int64, err error) {
	result, err := line.GetResults()
	reader, ok := result.(*pgconn.ResultReader)
	if err != nil || !ok {
		return 0, cmp.Or(err, errNoResult)
	}
	tag, err := reader.Close()
	return tag.RowsAffected(), err
}

var errNoResult = errors.New("the server has sent no result for a statement")

// within closes the connection if call takes longer than patience. Zero means no limit.
func within(pg *pgconn.PgConn, patience time.Duration, call func() error) error {
	if patience == 0 {
		return call()
	}
	socket := pg.Conn()
	timer := time.AfterFunc(patience, func() { _ = socket.Close() })
	err := call()
	if !timer.Stop() {
		return dbpool.NoAnswer(patience, context.DeadlineExceeded)
	}
	return err
}

// usable reports whether the transaction can go on.
func (s *session) usable() bool { return !s.pgx.IsClosed() && s.pgx.PgConn().TxStatus() == inside }

// close closes the connection without waiting for the server.
func (s *session) close() {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	_ = s.pgx.Close(ended) // it is closed also after an error
}
