//go:build bustest_nodriver

package bustest

import "database/sql/driver"

// onCommit returns false, because only modernc.org/sqlite reports commits. The bus then polls the
// database, as it does on a server.
func onCommit(driver.Conn, func()) bool { return false }
