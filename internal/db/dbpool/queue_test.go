package dbpool_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/seambus/seambus/internal/db/dbpool"
)

func TestQueueAllAcceptsOnlyOneStatementThatKeepsTheTransaction(t *testing.T) {
	t.Parallel()
	for want, texts := range map[string][]string{
		"<nil>": {
			`SELECT $1, $2`, `; SELECT 1;; -- done`, `VALUES(1)`, "TABLE\na", `SELECT CASE WHEN true THEN 1 END`,
			`SELECT 'a; commit', 'it''s; commit', "a;""b"`, `SELECT '\', ';'`, `SELECT date'\'`, `SELECT e '\'`,
			`SELECT E'\'; commit', e'''\';', E'\\', '\'`, "SELECT E'a' -- goes on\n '\\'; commit'",
			`DO $$ BEGIN PERFORM 1; END $$`, `SELECT $é1$ $$; commit $é1$`, `SELECT 1 AS a$$`,
			`SELECT 1 /* /* ; */ ; commit ' */`, `SELECT 1 -- ; commit '`, `SELECT 4 / 2 - 1 /**/`,
			`SAVEPOINT a`, `PREPARE a AS SELECT 1`,
			`SET TRANSACTION ISOLATION LEVEL SERIALIZABLE`,
		},
		"begins or ends a transaction": {
			`BEGIN`, `start transaction`, `Commit;`, `END`, `ABORT`, `ROLLBACK`, `ROLLBACK WORK AND CHAIN`,
			`PREPARE /**/ TRANSACTION 'a'`, `; COMMIT`, `/* /* */ a */ COMMIT`, "-- a\rCOMMIT", `ROLLBACK TO a`,
		},
		"exactly one statement": {
			``, `;`, `-- nothing`, `SELECT 1; SELECT 2`, `SAVEPOINT a; COMMIT`, `SELECT '\'; COMMIT --'`,
			`SELECT E'\\'; COMMIT --'`, "SELECT E'a'\n'\\''; COMMIT --'", `SELECT 1 AS "\"; COMMIT --"`,
			`SELECT 1 AS a$$; COMMIT --$$`, `SELECT $1; COMMIT --$1`, `SELECT $a$ $$ $a$; COMMIT`, "SELECT 1 -- '\n; COMMIT",
		},
		"name of a prepared statement": {`commit_order`, `orders.undo`, `undo-2`, `/**/ execute undo`},
		"not closed":                   {`SELECT '`, `SELECT "`, `SELECT E'\'`, `SELECT E'\`, `SELECT $$`, `SELECT $a$ $A$`, `SELECT 1 /*/`, `SELECT 1 /* /* */`},
	} {
		for _, text := range texts {
			var user pgx.Batch
			user.Queue(text)
			if err := dbpool.QueueAll(new(pgx.Batch), &user); !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%q gave %v, want %s", text, err, want)
			}
		}
	}
}
