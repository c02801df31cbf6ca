// Package storetest lets a test act at an exact point between two steps of the code under test. It
// wraps the database driver, so that code needs no hook.
package storetest

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// BeforeBegin opens d. When a statement has contained text, the next transaction calls fn before it
// begins. fn is called once, and the test fails if it is never called.
func BeforeBegin(tb testing.TB, d dialecttest.Database, text string, fn func()) *sql.DB {
	tb.Helper()
	return open(tb, d, text, fn, begins.MatchString)
}

// BeforeNext is [BeforeBegin], but the next statement also calls fn.
func BeforeNext(tb testing.TB, d dialecttest.Database, text string, fn func()) *sql.DB {
	tb.Helper()
	return open(tb, d, text, fn, func(string) bool { return true })
}

func open(tb testing.TB, d dialecttest.Database, text string, fn func(), calls func(statement string) bool) *sql.DB {
	tb.Helper()
	var seen, called atomic.Bool
	tb.Cleanup(func() {
		if !called.Load() {
			tb.Errorf("nothing that calls fn followed a statement with %q, so the test shows nothing", text)
		}
	})
	return d.Hooked(tb, dialecttest.Hooks{Before: func(_ context.Context, statement string, _ []driver.NamedValue) error {
		if calls(statement) && seen.Load() && !called.Swap(true) {
			fn()
		}
		seen.CompareAndSwap(false, strings.Contains(statement, text))
		return nil
	}})
}

// begins matches the statements that begin a transaction.
var begins = regexp.MustCompile(`^BEGIN$|BEGIN IMMEDIATE|BEGIN ISOLATION|START TRANSACTION`)
