package outboxstore

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"slices"
	"strconv"
	"strings"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/db/pgxpipe"
)

// On PostgreSQL, an INSERT whose result is known in advance can be sent with COMMIT. That saves a round
// trip. The transaction then has all its locks, so the rows also skip the commit-order trigger.

// deferrableBytes is the maximum size of the rows of such an INSERT.
const deferrableBytes = 32 << 10

// deferrable reports whether rows fit into one small INSERT that cannot skip any of them.
func (s *Writer) deferrable(rows []Row) bool {
	n, size := FirstInsert(rows)
	return s.Name() == dialect.Postgres && n == len(rows) && 0 < n && n <= maxCachedRows && size <= deferrableBytes && generatedIDs(rows)
}

// atCommitTexts contains the statements whose [insertArgs] are followed by at_commit, by their number of rows.
var atCommitTexts = func() (texts [maxCachedRows + 1]string) {
	for n := 1; n <= maxCachedRows; n++ {
		flag := `, $` + strconv.Itoa(n*insertColumns+1)
		texts[n] = strings.NewReplacer(`{sqlite , created_at}`, `, at_commit`, `{sqlite , $0}`, flag).Replace(insertText(n, true, false))
	}
	return texts
}()

// DeferInsert is [Writer.Insert] with the next statement of tx, or with its COMMIT. It returns false if
// the caller must call Insert instead. done receives the result when the INSERT has run.
func (s *Writer) DeferInsert(ctx context.Context, pool *dbpool.Pool, tx *sql.Tx, rows []Row, done func(rows int64, err error)) (deferred bool, err error) {
	if !s.deferrable(rows) {
		return false, nil
	}
	return pool.Defer(ctx, tx, func() pgxpipe.Statement {
		return pgxpipe.Statement{Text: s.Text(atCommitTexts[len(rows)]), Args: append(insertArgs(rows), false), AtCommit: true, Done: done}
	})
}

// queuedFlag is the argument for at_commit in a [Queue]. It is false, unless the queue's owner defers
// the statement; see [Deferrable].
type queuedFlag struct {
	done func(rows int64, err error) error
}

// Value implements [driver.Valuer].
func (queuedFlag) Value() (driver.Value, error) { return false, nil }

// Deferrable returns a statement of a [Queue] in a form that can be sent with COMMIT, or false if it
// must run in the queue.
func Deferrable(query string, args []any) (s pgxpipe.Statement, ok bool) {
	if len(args) == 0 {
		return s, false
	}
	flag, ok := args[len(args)-1].(queuedFlag)
	if !ok {
		return s, false
	}
	return pgxpipe.Statement{
		Text: query, Args: append(slices.Clip(args[:len(args)-1]), false), AtCommit: true,
		Done: func(rows int64, err error) { _ = flag.done(rows, err) }, // COMMIT returns the error
	}, true
}
