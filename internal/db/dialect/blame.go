package dialect

import (
	"database/sql"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// ServerFailed reports whether err is known to come from the state of a database server, and not from a
// value. It is false for an unknown error. It also reads the text, because a caller may not have wrapped err.
func ServerFailed(err error) bool {
	if err == nil {
		return false
	}
	trouble := TroubleOf(err)
	if found := postgresText.FindStringSubmatch(err.Error()); found != nil && trouble == NoTrouble {
		trouble = ofState(found[1])
	}
	switch trouble {
	case ReadOnly, DiskFull, Deadlock, Crowded, NoLogin, Locked, Pooled, NotYet:
		return true
	case Unanswered: // any other server can time out too
		return NotStatementsFault(err)
	case NoTrouble, NoTables, Denied, Faulty, Unreachable: // a value can cause these
	}
	return errors.Is(err, sql.ErrConnDone)
}

// NotStatementsFault guesses whether err is an error of a database that would refuse other statements or
// values too, or that may accept the same statement later. It is false for a wrong statement or value, a
// violated constraint, and an error that the program's own SQL raises.
//
// The guess follows the classes in the manuals of the databases, and reads the text as [ServerFailed] does.
// These classes also have errors that a value causes, so a caller must stay right if the guess is wrong.
func NotStatementsFault(err error) bool {
	if err == nil {
		return false
	}
	text := err.Error()
	if state, ok := errors.AsType[stateError](err); ok {
		return postgresFailed(state.SQLState(), text)
	}
	if found := postgresText.FindStringSubmatch(text); found != nil {
		return postgresFailed(found[1], text)
	}
	if found := mysqlText.FindStringSubmatch(text); found != nil {
		return mysqlFailed(found[1], found[2])
	}
	return errors.Is(err, sql.ErrConnDone) || sqliteFailed.MatchString(text)
}

// FromServer reports whether err has the code of an answer of PostgreSQL, MariaDB or MySQL.
func FromServer(err error) bool {
	_, hasState := errors.AsType[stateError](err)
	return hasState || err != nil && (postgresText.MatchString(err.Error()) || mysqlText.MatchString(err.Error()))
}

// FromDriver reports whether err wraps an error value of a database driver. It reads no text, so it is
// false for the answer of another system that only quotes such an error.
func FromDriver(err error) bool {
	switch e := err.(type) { //nolint:errorlint // it visits each wrapped error
	case nil:
		return false
	case stateError:
		return true
	case interface{ Unwrap() []error }:
		return slices.ContainsFunc(e.Unwrap(), FromDriver)
	}
	return driverType.MatchString(fmt.Sprintf("%T", err)) || FromDriver(errors.Unwrap(err))
}

// driverType matches the error types for MySQL and SQLite, because this package imports no driver.
var driverType = regexp.MustCompile(`^\*?(mysql\.MySQLError|sqlite3?\.Error)$`)

type stateError interface {
	error
	SQLState() string
}

var (
	postgresText = regexp.MustCompile(`\(SQLSTATE ([0-9A-Z]{5})\)`)
	mysqlText    = regexp.MustCompile(`\bError (\d{4}) \(([0-9A-Z]{5})\): `)
)

// postgresFailed follows the appendix "PostgreSQL Error Codes".
func postgresFailed(state, text string) bool {
	switch state {
	case "40002": // a constraint
		return false
	case "0A000": // a migration has changed a table under a prepared statement
		return strings.Contains(text, "cached plan must not change result type")
	case "54000":
		return strings.Contains(text, "wraparound")
	}
	return hasPrefix(state,
		"08", "28", "3D", // the connection and its login
		"25006", "25P03", "25P04", // read-only, and timeouts of the transaction
		"26", "42P05", // a pooler has mixed up prepared statements
		"2200H",                // a sequence is used up
		"40", "55", "57", "72", // other transactions, operators and timeouts
		"42501", "42P01", // rights or tables are missing
		"53", "58", "F0", "XX", // resources, the operating system, the configuration, corruption
		"HV001", "HV00N", // the server of a foreign table
	)
}

// mysqlFailed follows the error codes of MariaDB and MySQL. Most errors of the server itself have the general
// state HY000, so an unknown one with that state counts as the server's. The two lists need not be complete.
func mysqlFailed(number, state string) bool {
	switch {
	case slices.Contains(mysqlStatementErrors, number):
		return false
	case slices.Contains(mysqlServerErrors, number):
		return true
	}
	return hasPrefix(state, "HY", "08", "25006", "28", "40", "70", "XA")
}

// mysqlStatementErrors are the statement's fault, although their state does not say so.
var mysqlStatementErrors = []string{
	"1644", "1643", // SIGNAL, with any state
	"1153", "1301", "1390", // too large
	"1364", "1366", "1423", "1300", "1918", "1977", "1906", "3105", "3854", "3988", // a value is missing or wrong
	"1369", "3819", "1526", "1748", // a check fails, or no partition takes the value
	"1093", "1111", "1175", "1191", "1210", "1267", "1270", "1271", "1288", "1442", "1471", // a wrong statement
}

// mysqlServerErrors have a state of class 42, as wrong statements do.
var mysqlServerErrors = []string{
	"1044", "1142", "1143", "1227", "1370", // rights
	"1049", "1146", "1932", // the database or a table is missing
	"1203", "1226", "1461", // limits of connections, queries and prepared statements
}

// sqliteFailed matches the texts of SQLite's result codes, but for ERROR, TOOBIG, CONSTRAINT, MISMATCH, MISUSE and
// RANGE. A text that other errors may have too needs the number that the driver adds. The last two texts are of ERROR.
var sqliteFailed = regexp.MustCompile(`database (table |schema )?is locked|locking protocol|database schema has changed|` +
	`readonly database|disk I/O error|database disk image is malformed|database or disk is full|unable to open database file|` +
	`file is not a database|large file support is disabled|abort due to ROLLBACK|` +
	`(out of memory|interrupted|query aborted|access permission denied|authorization denied|unknown error).*\((2|3|4|7|9|23)\)|` +
	`no such table|no transaction is active`)

func hasPrefix(s string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(s, prefix) })
}
