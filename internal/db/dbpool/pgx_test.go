package dbpool_test

import (
	"bytes"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// commitTracer keeps the results of the commits that pgx has seen.
type commitTracer struct {
	commit  bool
	results []error
}

func (c *commitTracer) TraceQueryStart(ctx context.Context, _ *pgx.Conn, data pgx.TraceQueryStartData) context.Context {
	c.commit = strings.HasPrefix(data.SQL, "COMMIT;")
	return ctx
}

func (c *commitTracer) TraceQueryEnd(_ context.Context, _ *pgx.Conn, data pgx.TraceQueryEndData) {
	if c.commit {
		c.results = append(c.results, data.Err)
	}
}

func TestCommitHasTheResultsOfPgxAndKeepsTheConnection(t *testing.T) {
	testlevel.Central(t)
	t.Parallel()
	for _, tracer := range []*commitTracer{nil, {}} {
		config, err := pgx.ParseConfig(dialecttest.Postgres(t).DSN)
		wantErr(t, err, nil)
		var notices []string // a COMMIT outside a transaction gives one
		config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) { notices = append(notices, n.Message) }
		if tracer != nil {
			config.Tracer = tracer
		}
		db := stdlib.OpenDB(*config)
		defer db.Close()
		db.SetMaxOpenConns(1)
		p := poolWithTable(t, db)
		_, err = db.ExecContext(t.Context(), `CREATE TABLE late (n int UNIQUE DEFERRABLE INITIALLY DEFERRED)`)
		wantErr(t, err, nil)
		var first, last, rows int
		wantErr(t, db.QueryRowContext(t.Context(), `SELECT pg_backend_pid()`).Scan(&first), nil)
		for _, name := range []string{"Short", "Begin"} {
			run := func(text string) error {
				return transactions[name](t.Context(), p, func(ctx context.Context, q dialect.Querier) error {
					_, err := q.ExecContext(ctx, text)
					return err
				})
			}
			notices = nil
			if wantErr(t, run(`INSERT INTO late VALUES (NULL)`), nil); len(notices) > 0 {
				t.Errorf("%s: %v", name, notices)
			}
			if refusal, ok := errors.AsType[*pgconn.PgError](run(`INSERT INTO late VALUES (1), (1)`)); !ok || refusal.Code != "23505" {
				t.Errorf("%s: got %v, want pgx's error for the constraint", name, refusal)
			}
		}
		wantErr(t, db.QueryRowContext(t.Context(), `SELECT pg_backend_pid(), count(*) FROM late`).Scan(&last, &rows), nil)
		if first != last || rows != 2 {
			t.Errorf("sessions %d and %d, and %d rows; want one session and 2 rows", first, last, rows)
		}
		if tracer != nil && strings.Count(fmt.Sprint(tracer.results), "<nil> ERROR: duplicate key") != 2 {
			t.Errorf("the tracer has seen the results %v", tracer.results)
		}
	}
}

// atCommit makes each COMMIT that has inserted a number run a statement.
func atCommit(t *testing.T, db *sql.DB, statement string) {
	t.Helper()
	_, err := db.ExecContext(t.Context(), `CREATE FUNCTION late() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN `+statement+`; RETURN NULL; END $$;
CREATE CONSTRAINT TRIGGER late AFTER INSERT ON numbers DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION late()`)
	wantErr(t, err, nil)
}

func insertNumber(ctx context.Context, q dialect.Querier) error {
	_, err := q.ExecContext(ctx, `INSERT INTO numbers VALUES (1)`)
	return err
}

// failingBegin makes the BEGIN that follows a COMMIT fail, as a cancel request does.
type failingBegin struct{ net.Conn }

func (c failingBegin) Write(p []byte) (int, error) {
	return c.Conn.Write(bytes.Replace(p, []byte("COMMIT; BEGIN"), []byte("COMMIT;SHOW x"), 1))
}

func TestErrorAfterTheCommitIsNotItsResult(t *testing.T) {
	testlevel.Central(t)
	t.Parallel()
	config, err := pgx.ParseConfig(dialecttest.Postgres(t).DSN)
	wantErr(t, err, nil)
	config.Tracer = new(commitTracer)
	config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return failingBegin{conn}, err
	}
	db := stdlib.OpenDB(*config)
	defer db.Close()
	wantErr(t, transactions["Begin"](t.Context(), poolWithTable(t, db), insertNumber), nil)
	wantErr(t, db.QueryRowContext(t.Context(), `SELECT n FROM numbers`).Scan(new(int)), nil)
}

func TestCommitInsideAnotherDriverIsNotCancelledIfThePoolIsFull(t *testing.T) {
	testlevel.Central(t)
	t.Parallel()
	d := dialecttest.Postgres(t)
	other := d.Open(t)
	connector, err := other.Driver().(driver.DriverContext).OpenConnector(d.DSN)
	wantErr(t, err, nil)
	db := sql.OpenDB(wrapping{connector})
	defer db.Close()
	db.SetMaxOpenConns(1)
	p := poolWithTable(t, db)
	atCommit(t, other, `LOCK TABLE gate`)
	_, err = other.ExecContext(t.Context(), `CREATE TABLE gate ()`)
	wantErr(t, err, nil)
	gate, err := other.BeginTx(t.Context(), nil)
	wantErr(t, err, nil)
	defer gate.Rollback()
	_, err = gate.ExecContext(t.Context(), `LOCK TABLE gate`)
	wantErr(t, err, nil)

	tx, err := p.Begin(t.Context(), sql.LevelDefault)
	wantErr(t, err, nil)
	defer tx.End(nil)
	wantErr(t, insertNumber(t.Context(), tx.SQL), nil)
	p.SetPatience(20 * time.Millisecond)
	result := make(chan error, 1)
	go func() { result <- tx.Commit() }()
	await.That(t, "the pool has tried to ask the server", func() bool { return db.Stats().WaitCount > 2 || len(result) > 0 })
	wantErr(t, gate.Rollback(), nil)
	wantErr(t, await.Receive(t, "the COMMIT returns", result), nil)
}

func TestCommitClosesRowsThatAreStillOpen(t *testing.T) {
	testlevel.Central(t)
	t.Parallel()
	db := dialecttest.Postgres(t).Open(t)
	wantErr(t, transactions["Begin"](t.Context(), poolWithTable(t, db), func(ctx context.Context, q dialect.Querier) error {
		_ = q.QueryRowContext(ctx, `INSERT INTO numbers VALUES (1) RETURNING n`)
		return nil
	}), nil)
	wantErr(t, db.QueryRowContext(t.Context(), `SELECT n FROM numbers`).Scan(new(int)), nil)
}

// hiding is a driver whose fields show nothing of the driver inside.
type hiding struct{ inner func() driver.Connector }

func (h hiding) Driver() driver.Driver { return h.inner().Driver() }

func (h hiding) Connect(ctx context.Context) (driver.Conn, error) { return h.inner().Connect(ctx) }

type hidingConn struct{ inner func() driver.Conn }

func (h hidingConn) Prepare(text string) (driver.Stmt, error) { return h.inner().Prepare(text) }
func (h hidingConn) Close() error                             { return h.inner().Close() }
func (hidingConn) Begin() (driver.Tx, error)                  { return nil, errors.ErrUnsupported }

type hidingConns struct{ driver.Connector }

func (h hidingConns) Connect(ctx context.Context) (driver.Conn, error) {
	c, err := h.Connector.Connect(ctx)
	return hidingConn{func() driver.Conn { return c }}, err
}

func TestPoolSaysWhatItCannotFindOut(t *testing.T) {
	testlevel.Central(t)
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		connector, err := d.Open(t).Driver().(driver.DriverContext).OpenConnector(d.DSN)
		wantErr(t, err, nil)
		want := map[*sql.DB]string{d.Open(t): "", sql.OpenDB(wrapping{connector}): "", sql.OpenDB(hidingConns{connector}): "COMMIT"}
		if d.Driver == "pgx" {
			pool := d.PgxPool(t, 2)
			hidden := sql.OpenDB(hiding{func() driver.Connector { return stdlib.GetPoolConnector(pool) }})
			hidden.SetMaxIdleConns(0)
			want[handleOf(t, pool)] = ""
			want[hidden] = "size of the pool"
		}
		for db, part := range want {
			got := strings.Join(poolWithTable(t, db).Unknowns(t.Context()), "\n")
			if !strings.Contains(got, part) || part == "" && got != "" {
				t.Errorf("got %q, want %q", got, part)
			}
			wantErr(t, db.Close(), nil)
		}
	})
}
