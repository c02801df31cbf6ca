package mysqlpipe

import (
	"regexp"
	"strings"
)

// kind says what a statement may do to its transaction.
type kind int

const (
	unknown  kind = iota // it may end the transaction, use its savepoints, or change how an INSERT is read
	harmless             // it cannot, not even through a trigger
	setsSavepoint
	returnsToSavepoint
)

// The server runs the text of a comment that begins with /*! or /*M!.
const (
	comment  = `/\*(?:[^!M](?s:.*?))??\*/|(?:--[ \t]|#).*|--\r?\n`
	comments = `(?:\s|` + comment + `)*`
)

var (
	quoted = regexp.MustCompile(comment + `|'(?s:[^'\\]|\\.)*'|"(?s:[^"\\]|\\.)*"|` + "`[^`]*`")

	usual = regexp.MustCompile(`^(?i)` + comments + `[(\s]*(?:SELECT|INSERT|UPDATE|DELETE|REPLACE|WITH|DO|SHOW|EXPLAIN|RELEASE|(?:CREATE|DROP)\s+TEMPORARY)\b`)
	set   = regexp.MustCompile(`^(?i)` + comments + `SET\b`)
	// These forms of SET commit, run another statement, or change the meaning of a later one.
	riskySet  = regexp.MustCompile(`(?i)\b(?:autocommit|password|statement|role|resource|names|sql_mode|insert_id|timestamp)\b|character|charset|collation`)
	savepoint = regexp.MustCompile(`^(?i)` + comments + "(?:SAVEPOINT|(ROLLBACK)(?:\\s+WORK)?\\s+TO(?:\\s+SAVEPOINT)?)\\s+[`\"]?([\\w$]+)[`\"]?" + comments + `;?\s*$`)
)

// classify returns the kind of a statement, and the name of its savepoint.
func classify(query string) (k kind, name string) {
	switch {
	case strings.HasPrefix(query, "IF "): // the usual commit on MariaDB
		return unknown, ""
	case several(query):
		return unknown, ""
	case usual.MatchString(query), set.MatchString(query) && !riskySet.MatchString(query):
		return harmless, ""
	}
	switch found := savepoint.FindStringSubmatch(query); {
	case found == nil:
		return unknown, ""
	case found[1] == "":
		return setsSavepoint, strings.ToLower(found[2])
	default:
		return returnsToSavepoint, strings.ToLower(found[2])
	}
}

// several reports whether a text has more than one statement. Some ORMs write values into the text, so a
// semicolon may be part of a string.
func several(query string) bool {
	divided := func(text string) bool { return strings.Contains(strings.TrimRight(text, "; \t\r\n"), ";") }
	return divided(query) && divided(quoted.ReplaceAllLiteralString(query, " "))
}
