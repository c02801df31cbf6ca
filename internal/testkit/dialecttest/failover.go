package dialecttest

import (
	"bytes"
	"context"
	"errors"
	"net"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"

	"github.com/seambus/seambus/internal/db/dialect"
)

// Replaceable returns d with a [dialect.ServerID] that comes from a table. After a call of failOver
// another server seems to answer, and no connection breaks, as behind a pooler. The statements run at
// the same moment, and undo the commits that the new server lacks.
func Replaceable(tb testing.TB, d Database) (_ Database, failOver func(statements ...string) error) {
	tb.Helper()
	db := d.Open(tb)
	// A claim forbids scans. The server would then expect a huge cost, and compile this query for each event.
	function := `CREATE FUNCTION pg_postmaster_start_time() RETURNS timestamptz LANGUAGE sql STABLE SET enable_seqscan = on
AS 'SELECT to_timestamp(1700000000 + id) FROM servers'`
	if d.Name == dialect.Postgres {
		d.DSN = strings.Replace(d.DSN, "search_path="+d.schema, "search_path="+d.schema+"%2Cpg_catalog", 1) // so that this function comes first
	} else {
		function = `CREATE FUNCTION server_no() RETURNS BIGINT READS SQL DATA BEGIN DECLARE n BIGINT; SELECT id INTO n FROM servers; RETURN n; END`
		cfg, err := mysql.ParseDSN(d.DSN)
		check(tb, err)
		cfg.Net = "replaceable"
		mysql.RegisterDialContext(cfg.Net, func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
			return renaming{conn}, err
		})
		d.DSN = cfg.FormatDSN()
	}
	for _, text := range []string{`CREATE TABLE servers AS SELECT 1000 AS id`, function} {
		_, err := db.ExecContext(tb.Context(), text)
		check(tb, err)
	}
	return d, func(statements ...string) error {
		return dialect.RetryDeadlocks(tb.Context(), func() error {
			tx, err := db.BeginTx(tb.Context(), nil)
			if err != nil {
				return err
			}
			for _, text := range append([]string{`UPDATE servers SET id = id + 1`}, statements...) {
				if _, err := tx.ExecContext(tb.Context(), text); err != nil {
					return errors.Join(err, tx.Rollback())
				}
			}
			return tx.Commit()
		})
	}
}

// renaming replaces MySQL's variable with a function. Both have the same length, so the packets stay
// valid.
type renaming struct{ net.Conn }

func (c renaming) Write(p []byte) (int, error) {
	return c.Conn.Write(bytes.ReplaceAll(p, []byte("@@server_id"), []byte("server_no()")))
}
