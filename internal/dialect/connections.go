package dialect

import (
	"database/sql"
	"sync"
)

// kept counts the connections of each pool that are occupied all the time, for example by a listener.
// The inbox lets fewer handlers run at once because of them. Otherwise slow handlers could occupy all
// other connections, and publishers and relays would wait.
var (
	keptMu sync.Mutex
	kept   = make(map[*sql.DB]int)
)

// KeepConn counts one connection of db as occupied until release is called. Later calls of release have
// no effect.
func KeepConn(db *sql.DB) (release func()) {
	addKept(db, 1)
	return sync.OnceFunc(func() { addKept(db, -1) })
}

func addKept(db *sql.DB, n int) {
	keptMu.Lock()
	defer keptMu.Unlock()
	kept[db] += n
	if kept[db] == 0 {
		delete(kept, db) // so that the pool can be garbage collected
	}
}

// KeptConns returns how many connections of db are occupied.
func KeptConns(db *sql.DB) int {
	keptMu.Lock()
	defer keptMu.Unlock()
	return kept[db]
}
