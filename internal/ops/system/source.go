package system

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/transport"
)

// Timeout limits a collection of facts, unless the user has chosen another limit.
const Timeout = 20 * time.Second

// ErrNoFile is the error for a missing SQLite file with a relative path. Its service may run elsewhere.
var ErrNoFile = errors.New("does not exist in this directory")

// Source is a service with connections that only one collection uses. The command opens them from a file,
// and the console takes the handles that a program has given to it.
type Source struct {
	fleet.Service

	File string
	// Err says why the other fields are not set.
	Err error
	// Topics are those that the service names outside its subscriptions.
	Topics []string

	// Databases and Brokers open each part by its name. A collection calls each function at most once.
	Databases map[string]func(context.Context) (Database, error)
	Brokers   map[string]func(context.Context) (Broker, error)
}

// Database is an opened database.
type Database struct {
	// DB is nil for a SQLite database that does not exist yet.
	DB *sql.DB
	// Path identifies a SQLite database. It is optional if the tables exist.
	Path string
	// PoolSize is that of one process of the service, or zero if it is unknown.
	PoolSize int
	Close    func() error // may be nil
}

// Broker is an opened transport. Its Process, its Tables or else its Transport identify it.
type Broker struct {
	// Kind is the transport's scheme. Where describes a broker in a database or a process for people.
	Kind, Where string

	Transport transport.Transport
	// Tables hold the messages. Their Set is empty if they are not those of Seambus.
	Tables *fleet.Tables
	// Process identifies a broker in memory.
	Process string

	// The rest is optional.
	Namer      transport.Namer
	Groups     func(context.Context, *sql.DB) (map[transport.Subscription]transport.GroupState, error)
	CanPublish func(topic string) bool
	Close      func() error
}
