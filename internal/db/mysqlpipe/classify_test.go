package mysqlpipe

import (
	"errors"
	"strings"
	"testing"
)

var classified = map[kind][]string{
	harmless: {
		"select 1", "(SELECT 1) UNION (SELECT 2);", "-- name: Pay :exec\nUPDATE t SET n = 1", "/**/ /* a;b */ DELETE FROM t # c; d",
		`INSERT INTO t VALUES ('a;b', "c;d", 'e\';f', 'g'';h')`, "--\nSET @n = 1", "SET SESSION innodb_lock_wait_timeout = 1", "CREATE TEMPORARY TABLE t (n int)",
		"INSERT INTO t VALUES (1); UPDATE t SET n = 2; -- done", "GET DIAGNOSTICS @n = ROW_COUNT", "SET @role = 'password'", "SELECT /*!40001 SQL_NO_CACHE */ 1;",
	},
	unknown: {
		"CALL pay()", "USE other", "SELECT 'a'; COMMIT", "SELECT 1 /* ' */; COMMIT -- '", "SELECT 1--1; COMMIT", "SELECT `\\`; COMMIT", "SELECT 1 /*!99999 ' */; COMMIT -- '",
		"/*! COMMIT */", "SET @n = 1, autocommit = 1", "SET @@session.autocommit = 1", "SET NAMES latin1", "SAVEPOINT `ä`", "SELECTED", "ſelect 1",
		"SAVEPOINT one; SELECT 1", "BEGIN NOT ATOMIC SELECT 1; END", "",
	},
	commits:           {"COMMIT", commitBlock + "; END IF"},
	ends:              {"ROLLBACK", "begin", "CREATE TABLE t (n int)"},
	setsSavepoint:     {"SAVEPOINT one", "/* a */ savepoint `ONE`;"},
	rollsBackTo:       {"ROLLBACK TO one", "rollback work to savepoint One"},
	releasesSavepoint: {"release savepoint one"},
}

func TestOnlyStatementsThatCannotEndATransactionAreHarmless(t *testing.T) {
	for want, queries := range classified {
		for _, query := range queries {
			if got, name := classify(query); got != want || (name == "ONE") != (want >= setsSavepoint) {
				t.Errorf("%q has the kind %d and the name %q, want the kind %d", query, got, name, want)
			}
		}
	}
}

func TestResultsOfThePreviousStatementAreLocatedOrRefused(t *testing.T) {
	for query, want := range map[string]string{
		"CALL p(row_count ( ), 'ROW_COUNT()', db.found_rows(), @@Warning_Count)": "row_count ( ) @@Warning_Count ",
		"SELECT FOUND_ROWS(); CALL p(ROW_COUNT())":                               "FOUND_ROWS() ",
		"CREATE PROCEDURE p() SELECT ROW_COUNT()":                                "",
		"WHILE ROW_COUNT() > 0 DO DELETE FROM t LIMIT 1; END WHILE":              "refused",
		"SHOW COUNT(*) WARNINGS; CALL p()":                                       "refused",
	} {
		spans, err := diagnosticsIn(query)
		var got string
		for _, s := range spans {
			got += query[s.from:s.to] + " "
		}
		if errors.Is(err, errDiagnostics) {
			got = "refused"
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", query, got, want)
		}
	}
}

func FuzzScanner(f *testing.F) {
	for _, queries := range classified {
		for _, query := range queries {
			f.Add(query)
		}
	}
	quote := strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace
	f.Fuzz(func(t *testing.T, text string) {
		end := 0
		for at, token := range tokens(text) {
			if token == "" || at < end || !strings.HasPrefix(text[at:], token) {
				t.Fatalf("token %q at %d after %d", token, at, end)
			}
			end = at + len(token)
		}
		end = 0
		spans, _ := diagnosticsIn(text)
		for _, s := range spans {
			if s.from < end || s.to <= s.from || s.to > len(text) {
				t.Fatalf("spans %v", spans)
			}
			end = s.to
		}
		if k, name := classify(text); (name != "") != (k >= setsSavepoint) {
			t.Fatalf("kind %d has the name %q", k, name)
		}
		// Quoted text and comments neither add a statement nor hide one.
		for _, inert := range []string{
			"'" + quote(text) + "'", `"` + strings.ReplaceAll(quote(text), `"`, `""`) + `"`, "`" + strings.ReplaceAll(text, "`", "``") + "`",
			"/* " + strings.ReplaceAll(text, "*", "") + " */", "-- " + strings.ReplaceAll(text, "\n", "") + "\n",
		} {
			for suffix, want := range map[string]kind{"": harmless, "; SELECT 2": harmless, "; COMMIT": unknown} {
				if got, _ := classify("SELECT 1 " + inert + suffix); got != want {
					t.Fatalf("%q has the kind %d, want %d", "SELECT 1 "+inert+suffix, got, want)
				}
			}
		}
	})
}
