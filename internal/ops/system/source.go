package system

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/transport"
)

// Timeout limits a collection of facts, unless the user has chosen another limit.
const Timeout = 20 * time.Second

// ErrNoFile is the error for a missing SQLite file with a relative path. Its service may run elsewhere.
var ErrNoFile = errors.New("does not exist in this directory")

// Source says where the facts about a service are. The command makes it from a file, and the console from
// the handles that a program has given to it.
type Source struct {
	// Name and File are those of the [Service].
	Name, File string
	// Err says why the other fields are not set.
	Err error

	Declared, Retired []transport.Subscription
	Inbox             *Tables // may be nil
	Outboxes          []OutboxSource
	// Topics are those that the service names outside its subscriptions.
	Topics []string

	// Route returns the transports of a topic. The empty name stands for the default.
	Route func(topic string) broker.Route
	// Databases and Brokers open each part by its name. A collection calls each function at most once.
	Databases map[string]func(context.Context) (Database, error)
	Brokers   map[string]func(context.Context) (Broker, error)
}

// Tables are a set of tables in a database of a [Source].
type Tables struct{ Database, Set, Prefix string }

// OutboxSource is an outbox of a [Source].
type OutboxSource struct {
	Tables

	Name   string
	Relays bool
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
	Tables *Tables
	// Process identifies a broker in memory.
	Process string

	// The rest is optional.
	Namer      transport.Namer
	Groups     func(context.Context, *sql.DB) (map[transport.Subscription]transport.GroupState, error)
	CanPublish func(topic string) bool
	Close      func() error
}
