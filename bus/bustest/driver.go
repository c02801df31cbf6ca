//go:build !bustest_nodriver

package bustest

import (
	"database/sql/driver"

	"modernc.org/sqlite" // also registers the driver, which users' tests may open themselves
)

// onCommit makes conn call fn at each commit. It returns false if the driver cannot do that.
func onCommit(conn driver.Conn, fn func()) bool {
	hooks, ok := conn.(sqlite.HookRegisterer)
	if ok {
		hooks.RegisterCommitHook(func() int32 {
			fn()
			return 0 // allows the commit
		})
	}
	return ok
}
