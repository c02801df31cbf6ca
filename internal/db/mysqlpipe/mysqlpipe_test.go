package mysqlpipe_test

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/go-sql-driver/mysql"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/db/mysqlpipe"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

// scene is a database with the table numbers. Only db has the wrapper.
type scene struct {
	*testing.T

	db, other *sql.DB
	writes    atomic.Int64 // each is a round trip
	parsed    atomic.Int64 // blocks that were sent as text, to run or to prepare them
	refuses   atomic.Bool  // the server gets blocks with a syntax error, and so answers as MySQL does
	full      atomic.Bool  // the server prepares nothing, as at max_prepared_stmt_count
}

type link struct {
	net.Conn

	scene *scene
}

func (l link) Write(p []byte) (int, error) {
	l.scene.writes.Add(1)
	if bytes.Contains(p, []byte("NOT ATOMIC")) || bytes.Contains(p, []byte("END IF")) {
		l.scene.parsed.Add(1)
	}
	const header, prepare = 4, 0x16
	if l.scene.full.Load() && len(p) > header+1 && p[header] == prepare {
		p = bytes.Clone(p)
		p[header+1] = ')'
	}
	if l.scene.refuses.Load() {
		p = bytes.Replace(p, []byte("NOT ATOMIC"), []byte("NOT ?TOMIC"), 1)
	}
	return l.Conn.Write(p)
}

func newScene(t *testing.T, sets ...string) *scene {
	t.Parallel()
	d := dialecttest.MySQL(t)
	s := &scene{T: t, other: d.Migrated(t, sets...)}
	config, err := mysql.ParseDSN(d.DSN)
	s.must(err)
	config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := new(net.Dialer).DialContext(ctx, network, address)
		return link{c, s}, err
	}
	connector, err := mysql.NewConnector(config)
	s.must(err)
	s.db = sql.OpenDB(mysqlpipe.Wrap(connector))
	s.db.SetMaxOpenConns(1)
	t.Cleanup(func() { _ = s.db.Close() })
	_, err = s.other.Exec(`CREATE TABLE numbers (n int)`)
	s.must(err)
	return s
}

func (s *scene) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *scene) value(q dialect.Querier, query string) (text string) {
	s.Helper()
	s.must(q.QueryRowContext(s.Context(), query).Scan(&text))
	return text
}

func insert(ctx context.Context, x dialect.Execer) error {
	_, err := x.ExecContext(ctx, `INSERT INTO numbers VALUES (1)`)
	return err
}

const count = `SELECT count(*) FROM numbers`

type placed struct{}

func (placed) EventType() string    { return "order.placed" }
func (placed) PartitionKey() string { return "41" }

// The relay and the transport share their statements among many events, and are not counted.
func TestAnEventNeedsEightRoundTripsOnMariaDB(t *testing.T) {
	s := newScene(t, dialect.SetInbox, dialect.SetOutbox)
	if !strings.Contains(s.value(s.other, `SELECT version()`), "MariaDB") {
		t.Skip("only MariaDB has blocks")
	}
	broker := memory.New()
	defer broker.Close()
	box, err := outbox.New(s.db, broker)
	s.must(err)
	in, err := inbox.New(s.db)
	s.must(err)
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour) // so the transaction has a limit for its idle time
	defer cancel()
	record := func() error {
		return box.InTx(ctx, func(tx *sql.Tx) error {
			return errors.Join(insert(ctx, tx), box.Record(ctx, tx, event.NewTopic("orders", placed{}), placed{}))
		})
	}
	handle := func() error {
		msg := (&event.Envelope{ID: event.NewID(), Source: "shop", PartitionKey: "41"}).Message()
		msg.SetContext(transport.WithDelivery(ctx, &transport.Delivery{Topic: "orders", Group: "billing", Key: "41"}))
		_, err := in.Middleware("billing")(func(msg *message.Message) ([]*message.Message, error) {
			return nil, insert(ctx, inbox.Tx(msg.Context()))
		})(msg)
		return err
	}
	for name, step := range map[string]func() error{"record": record, "handle": handle} {
		s.must(step()) // prepares the statements
		s.writes.Store(0)
		s.parsed.Store(0)
		s.must(step())
		if n := s.parsed.Load(); n != 0 {
			t.Errorf("%s: the server parses %d blocks again, want them prepared", name, n)
		}
		if n := s.writes.Load(); n != 4 {
			t.Errorf("%s: %d round trips, want 4: BEGIN, one statement of Seambus, one of the user, and COMMIT", name, n)
		}
	}
	if got := s.value(s.other, count); got != "4" {
		t.Errorf("%s rows are committed, want 4", got)
	}
	if got := s.value(s.db, `SELECT @@session.wait_timeout = @@global.wait_timeout AND NOT @@in_transaction`); got != "1" {
		t.Error("the session is not as it was")
	}
}

func (s *scene) begin(level sql.IsolationLevel) (*dbpool.Tx, dbpool.TxWatch) {
	of, err := dialect.For(s.db)
	s.must(err)
	watch := dbpool.WatchTx(s.Context(), s.db, of)
	tx, err := dbpool.NewPool(s.db, of, time.Hour).Begin(s.Context(), level)
	s.must(err)
	s.Cleanup(func() { tx.End(nil) })
	s.must(watch.Begin(s.Context(), tx.SQL))
	return tx, watch
}

func TestTheIsolationLevelIsThatOfOneTransaction(t *testing.T) {
	s := newScene(t)
	for _, refuses := range []bool{false, false, true, true} {
		if s.refuses.Swap(refuses) != refuses {
			s.db.SetMaxIdleConns(0) // closes the connection, which has prepared the blocks
			s.db.SetMaxIdleConns(1)
		}
		for _, level := range []sql.IsolationLevel{sql.LevelReadCommitted, sql.LevelDefault, sql.LevelRepeatableRead} {
			tx, watch := s.begin(level)
			before := s.value(tx.SQL, count)
			s.must(insert(t.Context(), s.other))
			if sees := s.value(tx.SQL, count) != before; sees != (level == sql.LevelReadCommitted) {
				t.Errorf("%v, blocks refused: %t: the transaction sees a later commit: %t", level, refuses, sees)
			}
			s.must(watch.Commit(t.Context(), tx))
			tx.End(nil)
		}
	}
}

func TestATransactionEndsAsItsCallerIsTold(t *testing.T) { endsAsItsCallerIsTold(newScene(t)) }

func TestTransactionsWorkIfTheServerRefusesToPrepareTheirBlocks(t *testing.T) {
	s := newScene(t)
	s.full.Store(true)
	endsAsItsCallerIsTold(s)
}

func endsAsItsCallerIsTold(s *scene) {
	t := s.T
	for _, level := range []sql.IsolationLevel{sql.LevelDefault, sql.LevelReadCommitted} {
		for _, c := range []struct {
			name string
			end  func(*dbpool.Tx, dbpool.TxWatch) error
			err  error
			rows string
		}{
			{"checked commit", func(tx *dbpool.Tx, w dbpool.TxWatch) error { return w.Commit(t.Context(), tx) }, nil, "1"},
			{"commit after a checked one", func(tx *dbpool.Tx, _ dbpool.TxWatch) error { return tx.Commit() }, nil, "1"},
			{"rollback", func(tx *dbpool.Tx, _ dbpool.TxWatch) error { return tx.Rollback() }, nil, "0"},
			{"rollback by the server", func(tx *dbpool.Tx, w dbpool.TxWatch) error {
				_, err := tx.SQL.Exec(`ROLLBACK`) // as after a deadlock
				return errors.Join(err, w.Commit(t.Context(), tx))
			}, dbpool.ErrRolledBack, "0"},
		} {
			tx, watch := s.begin(level)
			s.must(insert(t.Context(), tx.SQL))
			err := c.end(tx, watch)
			tx.End(err)
			if rows := s.value(s.other, count); !errors.Is(err, c.err) || rows != c.rows {
				t.Fatalf("%v, %s: got %v and %s rows, want %v and %s", level, c.name, err, rows, c.err, c.rows)
			}
			_, err = s.db.Exec(`DELETE FROM numbers`)
			s.must(err)
		}
	}
}
