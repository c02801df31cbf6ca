package dbpool

import (
	"database/sql"
	"database/sql/driver"
	"reflect"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
	"weak"

	"github.com/jackc/pgx/v5/pgxpool"
)

// Database stands for the database behind one handle. All that the parts of a process know together
// about it is reached from here: its settings, its [Connections], and their [Shared] values.
type Database struct {
	db     *sql.DB
	handle *entry
}

// Of returns the database of db. A program passes only its [sql.DB] to the constructors of outbox, inbox
// and transport, and these have nothing else in common. Therefore Of needs a global registry.
func Of(db *sql.DB) Database { return Database{db, entryOf(db)} }

// entry is the state of a handle, or of a pgxpool behind several handles. It must not refer to them,
// because it is deleted when they are garbage collected.
type entry struct {
	// Of a handle.
	settings  atomic.Pointer[Settings] // never nil
	inspected atomic.Bool              // see OnlyInspect

	// Of a pool.
	kept         atomic.Int64 // see Connections.Keep
	transactions atomic.Int64 // open ones of type Tx
	values       sync.Map     // by their types; see Shared
}

// registry has an *entry for a weak pointer to each handle, and to each pgxpool behind a handle.
var registry sync.Map

func entryOf[T sql.DB | pgxpool.Pool](pool *T) *entry {
	key := any(weak.Make(pool))
	if known, ok := registry.Load(key); ok {
		return known.(*entry)
	}
	e := new(entry)
	e.settings.Store(new(Settings))
	known, raced := registry.LoadOrStore(key, e)
	if !raced && pool != nil {
		runtime.AddCleanup(pool, registry.Delete, key)
	}
	return known.(*entry)
}

// Shared returns the one T of a pool, which begins as the zero value and lives as long as the pool.
// While it refers to the pool, neither can be garbage collected.
func Shared[T any](c Connections) *T {
	value, _ := c.shared.values.LoadOrStore(reflect.TypeFor[T](), new(T))
	return value.(*T)
}

// SharedWhileUsed is [Shared] for a T that refers to the pool. It lives as long as a caller has it.
// After that, create makes a new one.
func SharedWhileUsed[T any](c Connections, create func() *T) *T {
	w := Shared[weakValue[T]](c)
	w.mu.Lock()
	defer w.mu.Unlock()
	value := w.pointer.Value()
	if value == nil {
		value = create()
		w.pointer = weak.Make(value)
	}
	return value
}

type weakValue[T any] struct {
	mu      sync.Mutex
	pointer weak.Pointer[T]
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

// Describe records the settings of the handle. It replaces earlier ones.
func (d Database) Describe(s Settings) { d.handle.settings.Store(&s) }

// Settings returns the settings of [Database.Describe].
func (d Database) Settings() Settings { return *d.handle.settings.Load() }

// KeepTime returns how long a listener or a subscription may keep one connection. Zero means no
// limit. A pool closes an old connection only when it has it back. KeepTime is a fraction of the
// lifetime, because a connection may already be old when it is taken.
func (d Database) KeepTime() time.Duration {
	if lifetime := d.Settings().Lifetime; lifetime > 0 {
		return max(lifetime/4, time.Second)
	}
	return 0
}

// OnlyInspect records that the handle belongs to a command that promises to change nothing. An outbox
// or inbox that is opened on it then leaves out the repairs of a start.
func (d Database) OnlyInspect() { d.handle.inspected.Store(true) }

// OnlyInspects reports whether [Database.OnlyInspect] was called.
func (d Database) OnlyInspects() bool { return d.handle.inspected.Load() }
