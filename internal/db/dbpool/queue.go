package dbpool

import (
	"context"
	"errors"
	"strings"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"
)

const (
	errQueuedLate = refusal("a callback queued a statement after its batch was sent: queue all statements " +
		"and events in advance, or use a transaction if one depends on the result of another")
	errEndsTransaction = refusal("a queued statement begins or ends a transaction, or rolls back a part of it: " +
		"remove it, because Seambus commits the statements, or rolls them back after an error")
	errNotOneStatement = refusal("a queued query must have exactly one statement: call Queue once for each statement")
	errNotClosed       = refusal("a queued statement has a quote or a comment that is not closed")
	errNameOfStatement = refusal("a queued query is the name of a prepared statement, which " +
		"Seambus cannot check: queue its SQL instead, and pgx will prepare it")
)

// refusal quotes no text of the user.
type refusal string

func (r refusal) Error() string { return string(r) }

// Disclosed lets the bus show the error also for an encrypted event.
func (refusal) Disclosed() {}

// QueueAll adds copies of a user's statements to a batch, because pgx ties a statement to its connection. So the
// user's batch stays as it is, and can be sent again. A callback fails if it adds to that batch.
//
// QueueAll refuses a text that could affect the other statements of the transaction.
func QueueAll(to, user *pgx.Batch) error {
	n := user.Len()
	for _, q := range user.QueuedQueries {
		text, args, err := checked(q)
		if err != nil {
			return err
		}
		if own := to.Queue(text, args...); q.Fn != nil {
			own.Fn = func(results pgx.BatchResults) error {
				err := q.Fn(results)
				if user.Len() > n {
					user.QueuedQueries = user.QueuedQueries[:n]
					return errors.Join(errQueuedLate, err)
				}
				return err
			}
		}
	}
	return nil
}

// checked checks the text of q, and returns what to queue. If the arguments begin with a rewriter such as
// pgx.NamedArgs, its result is checked instead. pgx calls it before it sends any statement of the batch.
func checked(q *pgx.QueuedQuery) (text string, args []any, _ error) {
	var rewriter pgx.QueryRewriter
	for args = q.Arguments; len(args) > 0; args = args[1:] {
		next, ok := args[0].(pgx.QueryRewriter)
		if !ok {
			break
		}
		rewriter = next // pgx uses the last one
	}
	if rewriter == nil {
		return notAName(q.SQL), args, checkStatement(q.SQL)
	}
	return q.SQL, append([]any{checkedRewriter{rewriter}}, args...), nil
}

type checkedRewriter struct{ user pgx.QueryRewriter }

func (r checkedRewriter) RewriteQuery(ctx context.Context, conn *pgx.Conn, text string, args []any) (string, []any, error) {
	text, args, err := r.user.RewriteQuery(ctx, conn, text, args)
	if err != nil {
		return "", nil, err
	}
	return notAName(text), args, checkStatement(text)
}

// notAName makes pgx send the text itself. pgx first looks for a prepared statement with each text as its name.
func notAName(text string) string { return text + "\n" }

// checkStatement accepts one complete statement that does not begin or end a transaction.
//
// With the simple protocol, pgx joins the texts of a batch, and expects one result for each text. So a second
// statement could hide a COMMIT, any other number of results would give later callbacks the wrong ones, and an
// open quote would go on in the next text. The rule is the same in all modes of pgx.
func checkStatement(text string) error {
	var (
		first  [2]string // enough for PREPARE TRANSACTION
		tokens int
		ended  bool
	)
	for s := (sqlScanner{rest: text}); s.rest != ""; {
		token, closed := s.next()
		switch {
		case !closed:
			return errNotClosed
		case token == "":
		case token == ";":
			ended = tokens > 0
		case ended:
			return errNotOneStatement
		default:
			if tokens < len(first) {
				first[tokens] = token
			}
			tokens++
		}
	}
	switch {
	case tokens == 0:
		return errNotOneStatement
	case endsTransaction(first):
		return errEndsTransaction
	case strings.EqualFold(first[0], "execute"), !strings.ContainsAny(text, " \t\r\n("):
		return errNameOfStatement
	}
	return nil
}

// endsTransaction is also true for ROLLBACK TO, whose savepoint could be that of another event. A batch has
// no use for it, because the server skips all statements after an error.
func endsTransaction(first [2]string) bool {
	is := func(i int, word string) bool { return strings.EqualFold(first[i], word) }
	return is(0, "begin") || is(0, "start") || is(0, "commit") || is(0, "end") || is(0, "abort") || is(0, "rollback") ||
		is(0, "prepare") && is(1, "transaction")
}

// sqlScanner splits a text as PostgreSQL does with standard_conforming_strings, which pgx demands for the
// simple protocol.
type sqlScanner struct {
	rest string
	// escapes is true after the prefix E and after its string, which goes on if another quote follows.
	escapes bool
}

// next returns a word, a quoted text or one other character. For a space or a comment the token is empty.
func (s *sqlScanner) next() (token string, closed bool) {
	text, n, blank := s.rest, 1, false
	switch c := text[0]; {
	case c <= ' ':
		blank = true
	case isLetter(c):
		for n < len(text) && (isLetter(text[n]) || isDigit(text[n]) || text[n] == '$') {
			n++
		}
	case c == '\'' || c == '"':
		n = quoteLen(text, c == '\'' && s.escapes)
	case c == '$':
		n = dollarQuoteLen(text)
	case strings.HasPrefix(text, "--"):
		if n, blank = strings.IndexAny(text, "\r\n"), true; n < 0 {
			n = len(text)
		}
	case strings.HasPrefix(text, "/*"):
		n, blank = commentLen(text), true
	}
	if n == notClosed {
		return "", false
	}
	token, s.rest = text[:n], text[n:]
	if blank {
		return "", true
	}
	if token[0] != '\'' {
		s.escapes = (token == "E" || token == "e") && strings.HasPrefix(s.rest, "'")
	}
	return token, true
}

// notClosed is the length of a quoted text or a comment that has no end.
const notClosed = -1

// quoteLen treats a doubled quote as the end of one text and the start of another, which has the same effect.
func quoteLen(text string, escapes bool) int {
	for i := 1; i < len(text); i++ {
		switch {
		case text[i] == text[0]:
			return i + 1
		case text[i] == '\\' && escapes:
			i++
		}
	}
	return notClosed
}

// dollarQuoteLen returns 1 if the dollar sign begins no quote, as in $1.
func dollarQuoteLen(text string) int {
	n := 1
	for n < len(text) && (isLetter(text[n]) || n > 1 && isDigit(text[n])) {
		n++
	}
	if n == len(text) || text[n] != '$' {
		return 1
	}
	tag := text[:n+1]
	body := strings.Index(text[len(tag):], tag)
	if body < 0 {
		return notClosed
	}
	return body + 2*len(tag)
}

// commentLen counts the depth, because comments can be nested.
func commentLen(text string) int {
	depth := 0
	for i := 0; i+1 < len(text); i++ {
		switch text[i : i+2] {
		case "/*":
			depth++
			i++
		case "*/":
			depth--
			i++
		}
		if depth == 0 {
			return i + 1
		}
	}
	return notClosed
}

func isLetter(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || c == '_' || c >= utf8.RuneSelf
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }
