package mysqlpipe

import "testing"

func TestOnlyStatementsThatCannotEndATransactionAreHarmless(t *testing.T) {
	for want, queries := range map[kind][]string{
		harmless: {
			"select 1", "(SELECT 1) UNION (SELECT 2);", "-- name: Pay :exec\nUPDATE t SET n = 1", "/**/ /* a;b */ DELETE FROM t # c; d",
			`INSERT INTO t VALUES ('a;b', "c;d", 'e\';f', 'g'';h')`, "--\nSET @n = 1", "SET SESSION innodb_lock_wait_timeout = 1", "CREATE TEMPORARY TABLE t (n int)",
		},
		unknown: {
			"CALL pay()", "COMMIT", "ROLLBACK", "USE other", "CREATE TABLE t (n int)", "SELECT 'a'; COMMIT", "SELECT 1 /* ' */; COMMIT -- '",
			"/*! COMMIT */", "SET @n = 1, autocommit = 1", "SET NAMES latin1", "SAVEPOINT `a-b`", "SELECTED",
		},
		setsSavepoint:      {"SAVEPOINT one", "/* a */ savepoint `ONE`;"},
		returnsToSavepoint: {"ROLLBACK TO one", "rollback work to savepoint One"},
	} {
		for _, query := range queries {
			if got, name := classify(query); got != want || (name == "one") != (want >= setsSavepoint) {
				t.Errorf("%q has the kind %d and the name %q, want the kind %d", query, got, name, want)
			}
		}
	}
}
