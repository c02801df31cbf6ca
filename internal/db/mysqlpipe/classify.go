package mysqlpipe

import (
	"regexp"
	"strings"
)

// kind says what SQL text may do to its transaction.
type kind int

const (
	unknown  kind = iota // it may end the transaction, use its savepoints, or change how an INSERT is parsed
	harmless             // it cannot, not even through a trigger
	commits
	ends // it rolls back or commits implicitly
	setsSavepoint
	rollsBackTo
	releasesSavepoint
)

// commitBlock is the beginning of the block with which package dbpool commits on MariaDB.
const commitBlock = "IF @@in_transaction THEN COMMIT"

var (
	// These forms of SET commit, run another statement, or change the meaning of a later one.
	riskySet = regexp.MustCompile(`(?i)\b(?:autocommit|password|statement|role|resource|names|sql_mode|insert_id|timestamp)\b|character|charset|collation`)
	// The server also ignores accents in the names of savepoints, so only ASCII names are tracked.
	savepoint = regexp.MustCompile("^(SAVEPOINT|RELEASE SAVEPOINT|ROLLBACK(?: WORK)? TO(?: SAVEPOINT)?) (?:([\\w$]+)|[`\"]([\\w$ .:-]+)[`\"])$")
)

// classify returns the kind of a text, and the upper-case name of its savepoint. A text with several
// statements is harmless if all of them are, and otherwise unknown.
func classify(query string) (k kind, name string) {
	if strings.HasPrefix(query, commitBlock) {
		return commits, ""
	}
	k, name, rest := classifyFirst(query)
	for !isEmpty(rest) {
		var next kind
		if next, _, rest = classifyFirst(rest); k != harmless || next != harmless {
			return unknown, ""
		}
	}
	return k, name
}

// cutStatement splits text after its first statement. Some ORMs write values into the text, so a
// semicolon may be part of a string. ok is false if the end depends on the server's version.
func cutStatement(text string) (first, rest string, ok bool) {
	if !strings.Contains(text, ";") {
		return text, "", true
	}
	for at, token := range tokens(text) {
		if token == ";" {
			return text[:at], text[at+1:], true
		}
		if isExecutable(token) && strings.ContainsAny(token, ";'\"`#-") {
			return text, "", false
		}
	}
	return text, "", true
}

func isEmpty(text string) bool {
	for _, token := range tokens(text) {
		if token != ";" {
			return false
		}
	}
	return true
}

// keywords returns up to n tokens from the beginning of a statement, in upper case.
func keywords(statement string, n int) string {
	words := make([]string, 0, n)
	for _, token := range tokens(statement) {
		if token == "(" && len(words) == 0 {
			continue
		}
		if words = append(words, token); len(words) == n {
			break
		}
	}
	return upperASCII(strings.Join(words, " "))
}

// upperASCII differs from strings.ToUpper, which turns some other letters into ASCII.
func upperASCII(s string) string {
	return strings.Map(func(r rune) rune {
		if 'a' <= r && r <= 'z' {
			return r - 'a' + 'A'
		}
		return r
	}, s)
}

func classifyFirst(text string) (_ kind, name, rest string) {
	statement, rest, ok := cutStatement(text)
	if !ok {
		return unknown, "", ""
	}
	switch keywords(statement, 1) {
	case "SELECT", "INSERT", "UPDATE", "DELETE", "REPLACE", "WITH", "DO", "SHOW", "GET", "EXPLAIN", "DESCRIBE", "DESC", "TABLE", "VALUES":
		return harmless, "", rest
	case "SET":
		return classifySet(statement), "", rest
	case "COMMIT":
		return commits, "", rest
	case "CREATE", "DROP", "ALTER", "TRUNCATE", "RENAME", "LOCK":
		if strings.HasSuffix(keywords(statement, 2), " TEMPORARY") {
			return harmless, "", rest
		}
		return ends, "", rest
	}
	k, name := classifyControl(keywords(statement, 6))
	return k, name, rest
}

func classifySet(statement string) kind {
	for _, token := range tokens(statement) {
		isUserVariable := strings.HasPrefix(token, "@") && !strings.HasPrefix(token, "@@")
		if token[0] != '\'' && !isUserVariable && riskySet.MatchString(token) {
			return unknown
		}
	}
	return harmless
}

func classifyControl(words string) (_ kind, name string) {
	switch words {
	case "ROLLBACK", "ROLLBACK WORK", "BEGIN", "BEGIN WORK", "START TRANSACTION":
		return ends, ""
	}
	found := savepoint.FindStringSubmatch(words)
	if found == nil {
		return unknown, ""
	}
	switch name = found[2] + found[3]; found[1] {
	case "SAVEPOINT":
		return setsSavepoint, name
	case "RELEASE SAVEPOINT":
		return releasesSavepoint, name
	default:
		return rollsBackTo, name
	}
}
