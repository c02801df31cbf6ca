package pgxinbox_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"pgregory.net/rapid"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// call is one call of a method of a transaction.
type call struct {
	Method string
	Tx     int // which of the transactions that exist by then
	N      int // a primary key, so that some calls fail
}

// script runs calls on a transaction and on those nested in it, and keeps the results.
type script struct {
	txs     []pgx.Tx
	objects []pgx.LargeObjects
	over    bool // the outermost transaction has ended
	results []string
}

const insertNumber = `INSERT INTO numbers VALUES ($1)`

var methods = []string{
	"Begin", "Begin", "Commit", "Rollback", "Rollback", "Exec", "Exec", "Query", "QueryRow", "CopyFrom", "SendBatch", "BatchWithBegin",
	"Prepare", "LargeObjects", "KeptLargeObjects", "EndedContext", "WrongText",
}

func (s *script) run(ctx context.Context, calls []call) {
	for _, c := range calls {
		value, err := s.call(ctx, c)
		s.results = append(s.results, fmt.Sprintf("%+v: %v, %s", c, value, kindOf(err)))
	}
}

func (s *script) call(ctx context.Context, c call) (any, error) {
	at := c.Tx % len(s.txs)
	tx := s.txs[at]
	switch c.Method {
	case "Begin":
		nested, err := tx.Begin(ctx)
		if err == nil {
			s.txs = append(s.txs, nested)
		}
		return nil, err
	case "Commit", "Rollback":
		if at == 0 && !s.over { // only the inbox may
			return "left out", nil
		}
		if c.Method == "Commit" {
			return nil, tx.Commit(ctx)
		}
		return nil, tx.Rollback(ctx)
	case "Exec":
		return tx.Exec(ctx, insertNumber, c.N)
	case "Query":
		rows, _ := tx.Query(ctx, `SELECT n FROM numbers ORDER BY n`) //nolint:sqlclosecheck // CollectRows closes them
		return pgx.CollectRows(rows, pgx.RowTo[int])
	case "QueryRow":
		var n int
		err := tx.QueryRow(ctx, `SELECT n FROM numbers WHERE n = $1`, c.N).Scan(&n)
		return n, err
	case "CopyFrom":
		return tx.CopyFrom(ctx, pgx.Identifier{"numbers"}, []string{"n"}, pgx.CopyFromRows([][]any{{c.N}}))
	case "SendBatch", "BatchWithBegin":
		var batch pgx.Batch
		if c.Method == "BatchWithBegin" {
			batch.BeginTx(pgx.TxOptions{})
		}
		batch.Queue(insertNumber, c.N)
		return nil, tx.SendBatch(ctx, &batch).Close()
	case "Prepare":
		_, err := tx.Prepare(ctx, fmt.Sprint("named", c.N), insertNumber)
		return nil, errors.Join(err, s.forget(ctx, tx, c))
	case "LargeObjects", "KeptLargeObjects":
		if c.Method == "LargeObjects" || len(s.objects) == 0 {
			s.objects = append(s.objects, tx.LargeObjects())
		}
		objects := s.objects[len(s.objects)-1]
		id, err := objects.Create(ctx, 0)
		if err == nil {
			err = objects.Unlink(ctx, id)
		}
		return nil, err
	case "EndedContext":
		ended, cancel := context.WithCancel(ctx)
		cancel()
		return tx.Exec(ended, `SELECT 1`)
	default:
		return tx.Exec(ctx, `INSERT INTO numbrs VALUES ($1)`, c.N)
	}
}

// forget removes a prepared statement, so that later calls do not depend on the connection's past.
func (s *script) forget(ctx context.Context, tx pgx.Tx, c call) error {
	if s.over {
		return nil
	}
	return tx.Conn().Deallocate(ctx, fmt.Sprint("named", c.N))
}

// kindOf describes an error without the parts that depend on the connection's cache of statements.
func kindOf(err error) string {
	if refusal, ok := errors.AsType[*pgconn.PgError](err); ok {
		return refusal.Code
	}
	return fmt.Sprint(err)
}

func TestHandlersTransactionBehavesAsThatOfPgx(t *testing.T) {
	testlevel.Central(t)
	t.Parallel()
	calls := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) call {
		return call{rapid.SampledFrom(methods).Draw(t, "method"), rapid.IntRange(0, 5).Draw(t, "tx"), rapid.IntRange(0, 9).Draw(t, "n")}
	}), 0, 12)
	eachDriver(t, func(t *testing.T, d dialecttest.Database, in *inbox.Inbox) {
		ctx, pool := t.Context(), d.PgxPool(t, 1)
		_, err := pool.Exec(ctx, `CREATE TABLE numbers (n int PRIMARY KEY)`)
		must(t, err)
		events := 0
		sides := [2]func(body func(pgx.Tx) error) error{
			func(body func(pgx.Tx) error) error {
				return pool.AcquireFunc(ctx, func(c *pgxpool.Conn) error { return pgx.BeginFunc(ctx, c.Conn(), body) })
			},
			func(body func(pgx.Tx) error) error {
				events++
				return handle(ctx, in, fmt.Sprint("e", events), func(_ context.Context, tx pgx.Tx) error { return body(tx) })
			},
		}
		rapid.Check(t, func(t *rapid.T) { // it prints the seed of a failure
			during, after := calls.Draw(t, "during"), calls.Draw(t, "after")
			result := rapid.SampledFrom([]error{nil, errors.ErrUnsupported}).Draw(t, "result")
			var results [2][]string
			for side, transact := range sides {
				var s script
				err := transact(func(tx pgx.Tx) error {
					s.txs = []pgx.Tx{tx}
					s.run(ctx, during)
					return result
				})
				s.over = true
				s.run(ctx, after)
				rows, _ := pool.Query(ctx, `WITH gone AS (DELETE FROM numbers RETURNING n) SELECT n FROM gone ORDER BY n`) //nolint:sqlclosecheck // as above
				numbers, readErr := pgx.CollectRows(rows, pgx.RowTo[int])
				s.results = append(s.results, fmt.Sprint(err == nil, errors.Is(err, pgx.ErrTxCommitRollback), numbers, readErr))
				results[side] = s.results
			}
			if diff := cmp.Diff(results[0], results[1]); diff != "" {
				t.Fatalf("pgx and the handler's transaction differ:\n%s", diff)
			}
		})
	})
}
