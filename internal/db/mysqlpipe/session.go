package mysqlpipe

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// An INSERT into the outbox must not be visible in the session. LAST_INSERT_ID() is saved before it,
// and restored before the application's next statement. ROW_COUNT() and the other results of the
// previous statement cannot be restored, so they are read in advance and substituted into the text.

type keepInsertIDKey struct{}

// KeepInsertID returns a context whose statements do not change LAST_INSERT_ID() for the application.
func KeepInsertID(ctx context.Context) context.Context {
	return context.WithValue(ctx, keepInsertIDKey{}, true)
}

// saveSession saves LAST_INSERT_ID(), and returns the values of further integer expressions.
func (c *conn) saveSession(ctx context.Context, expressions ...string) (values []string, err error) {
	if c.insertID != "" && len(expressions) == 0 {
		return nil, nil
	}
	rows, err := c.plain.QueryContext(ctx, "SELECT "+strings.Join(append(expressions, "LAST_INSERT_ID()"), ", ")+" LIMIT 1", nil)
	if err != nil {
		return nil, err
	}
	row := make([]driver.Value, len(expressions)+1)
	err = rows.Next(row)
	for _, v := range row {
		if text, ok := v.([]byte); ok {
			v = string(text)
		}
		values = append(values, fmt.Sprint(v))
	}
	if err := errors.Join(err, rows.Close()); err != nil {
		return nil, err
	}
	if c.insertID == "" {
		c.insertID = values[len(expressions)]
	}
	return values[:len(expressions)], nil
}

func (c *conn) restoreInsertID(ctx context.Context) error {
	if c.insertID == "" {
		return nil
	}
	err := c.run(ctx, "DO LAST_INSERT_ID("+c.insertID+")")
	if err == nil {
		c.insertID = ""
	}
	return err
}

// ResetSession is called when the connection is taken from the pool. Its next user cannot rely on
// LAST_INSERT_ID(), so restoring it would waste a round trip.
func (c *conn) ResetSession(ctx context.Context) error {
	c.insertID = ""
	return c.plain.ResetSession(ctx)
}

var errDiagnostics = errors.New("the query reads the row count or warnings of the previous statement but may also end the transaction, so " +
	"recorded events would have to be written between the two: read that result with a separate statement, or call Record later")

// span is a part of a text.
type span struct{ from, to int }

// diagnosticsIn locates the expressions that read results of the statement before query. It returns
// errDiagnostics if they cannot be replaced by their values.
func diagnosticsIn(query string) (found []span, _ error) {
	first, _, _ := cutStatement(query)
	k, _, _ := classifyFirst(first)
	if k == ends { // the text may define a procedure
		return nil, nil
	}
	words := strings.Split(keywords(first, 6), " ")
	if words[0] == "GET" || words[0] == "SHOW" && (slices.Contains(words, "WARNINGS") || slices.Contains(words, "ERRORS")) {
		return nil, errDiagnostics
	}
	var name, previous string
	var from int
	for at, token := range tokens(first) {
		switch token = upperASCII(token); token {
		case "@@WARNING_COUNT", "@@ERROR_COUNT", "@@SESSION.WARNING_COUNT", "@@SESSION.ERROR_COUNT":
			found, name = append(found, span{at, at + len(token)}), ""
		case ")":
			if previous == "(" && (name == "ROW_COUNT" || name == "FOUND_ROWS") {
				found = append(found, span{from, at + 1})
			}
			name = ""
		case "(":
		default:
			name, from = token, at
		}
		previous = token
	}
	if found != nil && k != harmless && words[0] != "CALL" { // for example, the condition of a loop
		return nil, errDiagnostics
	}
	return found, nil
}

// preserveSession must precede the statements that the connection runs before query. It returns the text
// to run instead of query.
func (c *conn) preserveSession(ctx context.Context, query string) (string, error) {
	spans, err := diagnosticsIn(query)
	if err != nil {
		return "", err
	}
	expressions := make([]string, len(spans))
	for i, s := range spans {
		expressions[i] = query[s.from:s.to]
	}
	values, err := c.saveSession(ctx, expressions...)
	if err != nil {
		return "", err
	}
	for i, s := range slices.Backward(spans) {
		query = query[:s.from] + "(" + values[i] + ")" + query[s.to:]
	}
	return query, nil
}
