package dbpool

import (
	"database/sql"
	"runtime"
	"sync"
	"time"
	"weak"
)

// keepTimes has the result of [KeepTime] by weak pointers to handles. database/sql does not tell a
// pool's settings, nor when the pool is closed.
var keepTimes sync.Map

// NoteLifetime records the maximum age that db's pool gives its connections. Zero means no limit.
func NoteLifetime(db *sql.DB, lifetime time.Duration) {
	if lifetime > 0 {
		keepTimes.Store(weak.Make(db), max(lifetime/4, time.Second))
		runtime.AddCleanup(db, keepTimes.Delete, any(weak.Make(db)))
	}
}

// KeepTime returns how long a listener or a subscription may keep one connection of db. Zero means no
// limit. A pool closes an old connection only when it has it back. KeepTime is a fraction of the
// lifetime, because a connection may already be old when it is taken.
func KeepTime(db *sql.DB) time.Duration {
	found, _ := keepTimes.Load(weak.Make(db))
	d, _ := found.(time.Duration)
	return d
}
