package simulation

import (
	"bytes"
	"context"
	"encoding/binary"
	"net"
	"sync"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// useSockets gives a pool of pgx the faults that [connector] gives other pools. It sets no tracer,
// because a pool with a tracer sends its statements in another way. owner is nil if all processes share the pool.
func (w *world) useSockets(c *pgxpool.Config, owner *process) {
	dial, prepare, onError := c.ConnConfig.DialFunc, c.PrepareConn, c.ConnConfig.OnPgError
	c.ConnConfig.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		inner, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &socket{Conn: inner, world: w}, nil
	}
	c.PrepareConn = func(ctx context.Context, conn *pgx.Conn) (bool, error) {
		u := userOf(ctx, owner)
		if u.dead() {
			return true, errDead
		}
		socketOf(conn.PgConn()).user.Store(u)
		if prepare == nil {
			return true, nil
		}
		return prepare(ctx, conn)
	}
	c.ConnConfig.OnPgError = func(conn *pgconn.PgConn, err *pgconn.PgError) bool {
		socketOf(conn).user.Load().failed("a statement", err)
		return onError == nil || onError(conn, err)
	}
}

// socket is a connection to PostgreSQL. It pauses at random, and closes when its user is dead.
type socket struct {
	net.Conn

	world      *world
	user       atomic.Pointer[user] // has acquired the connection last; nil before that
	broken     atomic.Bool
	statements preparedStatements
}

// socketAddress lets socketOf find a socket through the wrappers around it.
type socketAddress struct {
	net.Addr

	socket *socket
}

func (s *socket) LocalAddr() net.Addr { return socketAddress{s.Conn.LocalAddr(), s} }

func socketOf(conn *pgconn.PgConn) *socket { return conn.Conn().LocalAddr().(socketAddress).socket }

func (s *socket) Write(data []byte) (int, error) {
	if err := s.pass(s.statements.in(data)...); err != nil {
		return 0, err
	}
	if u := s.user.Load(); u != nil && u.breaks() {
		_ = s.Close() // the write then fails
	}
	n, err := s.Conn.Write(data)
	return n, s.noteBreak(err)
}

func (s *socket) Read(data []byte) (int, error) {
	n, err := s.Conn.Read(data)
	var answers []string
	if bytes.Contains(data[:n], []byte("COMMIT\x00")) {
		answers = []string{answerToCommit}
	}
	if err := s.pass(answers...); err != nil {
		return 0, err
	}
	return n, s.noteBreak(err)
}

// pass pauses for each of the texts. It then closes the socket if its user is dead.
func (s *socket) pass(texts ...string) error {
	u := s.user.Load()
	if u == nil {
		return nil
	}
	for _, text := range texts {
		s.world.pauseFor(u, text)
	}
	if u.dead() {
		_ = s.Close() // pgx may have closed it before
		return errDead
	}
	return nil
}

// noteBreak notes the first error of the socket, and returns err.
func (s *socket) noteBreak(err error) error {
	if end, ok := s.Conn.(*clientEnd); ok && end.wire.listens.Load() { // it ends each wait with a timeout
		return err
	}
	if u := s.user.Load(); err != nil && !s.broken.Swap(true) && u != nil && !u.dead() {
		u.failed("a connection", err)
	}
	return err
}

// preparedStatements has the texts of one connection's statements, by their names.
type preparedStatements struct{ texts sync.Map }

// in returns the texts of the statements that data runs. Each message has a type of one byte,
// and a length of four bytes that counts itself. With TLS the result is empty.
func (s *preparedStatements) in(data []byte) (texts []string) {
	const header = 5
	for len(data) >= header {
		end := 1 + int(binary.BigEndian.Uint32(data[1:]))
		if end < header || end > len(data) {
			break
		}
		first, rest, _ := bytes.Cut(data[header:end], []byte{0})
		second, _, _ := bytes.Cut(rest, []byte{0})
		switch data[0] {
		case 'Q': // Query: text
			texts = append(texts, string(first))
		case 'P': // Parse: name, text
			s.texts.Store(string(first), string(second))
		case 'B': // Bind: portal, name
			if text, ok := s.texts.Load(string(second)); ok {
				texts = append(texts, text.(string))
			}
		}
		data = data[end:]
	}
	return texts
}
