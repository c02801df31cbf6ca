package dbpool

import (
	"database/sql"
	"database/sql/driver"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
	"weak"

	"github.com/jackc/pgx/v5/pgxpool"
)

// database is what the parts of a process know together about one pool. Users give each part only a
// [sql.DB], so the parts find it in a registry. It must not refer to its handle: its entry is deleted
// when the handle is garbage collected.
type database struct {
	settings  atomic.Pointer[Settings] // never nil
	inspected atomic.Bool              // see OnlyInspect

	kept         atomic.Int64 // see Connections.Keep
	transactions atomic.Int64 // open ones of type Tx

	mu    sync.Mutex
	judge weak.Pointer[judge] // it lives as long as one of its probes
}

// databases has a *database for a weak pointer to each handle, and to each pgxpool behind a handle.
var databases sync.Map

func databaseOf[T sql.DB | pgxpool.Pool](pool *T) *database {
	key := any(weak.Make(pool))
	if known, ok := databases.Load(key); ok {
		return known.(*database)
	}
	d := new(database)
	d.settings.Store(new(Settings))
	known, raced := databases.LoadOrStore(key, d)
	if !raced && pool != nil {
		runtime.AddCleanup(pool, databases.Delete, key)
	}
	return known.(*database)
}

// Settings says how a handle was opened. database/sql does not tell it. Zero means unknown.
type Settings struct {
	// Connector connects outside the pool.
	Connector driver.Connector
	// Pgx is the pool from which the handle takes its connections.
	Pgx *pgxpool.Pool
	// The pool closes a connection that is older than Lifetime, or was not used for IdleTime.
	Lifetime, IdleTime time.Duration
}

// Describe records the settings of db. It replaces earlier ones.
func Describe(db *sql.DB, s Settings) { databaseOf(db).settings.Store(&s) }

// SettingsOf returns the settings of [Describe].
func SettingsOf(db *sql.DB) Settings { return *databaseOf(db).settings.Load() }

// KeepTime returns how long a listener or a subscription may keep one connection of db. Zero means no
// limit. A pool closes an old connection only when it has it back. KeepTime is a fraction of the
// lifetime, because a connection may already be old when it is taken.
func KeepTime(db *sql.DB) time.Duration {
	if lifetime := SettingsOf(db).Lifetime; lifetime > 0 {
		return max(lifetime/4, time.Second)
	}
	return 0
}

// OnlyInspect records that db belongs to a command that promises to change nothing. An outbox or inbox
// that is opened on it then leaves out the repairs of a start.
func OnlyInspect(db *sql.DB) { databaseOf(db).inspected.Store(true) }

// OnlyInspects reports whether [OnlyInspect] was called for db.
func OnlyInspects(db *sql.DB) bool { return databaseOf(db).inspected.Load() }
