// Package kitlink lets the test kit open a service's file through package config. Users cannot name
// its types, so the public API does not grow.
package kitlink

import (
	"database/sql"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/payload"
	"github.com/seambus/seambus/transport"
)

// Replacer is implemented by the option of package config that the kit passes.
type Replacer interface{ Replacements() *Replacements }

// Replacements stand in for the brokers, databases and secrets of a file.
type Replacements struct {
	// Transport replaces all brokers.
	Transport transport.Transport
	// Database returns the replacement of a database. It is called once for each name, in their order.
	Database func(name string) *sql.DB
	// SQLite is true if these databases run one transaction at a time.
	SQLite bool
	// Keys replace the keys of each encrypted topic.
	Keys event.Keys
	// Payloads replaces the bucket of the payload store.
	Payloads payload.Bucket
	// Limit receives the limits of the file's transports by topic, before Transport is used. The empty
	// name stands for all other topics.
	Limit func(map[string]transport.Limits)
	// Note gets each setting that does not apply as in production, and each warning about the file.
	Note func(text string)
}

// Partial is implemented by the option of package bus that the kit passes with a file. The bus then
// accepts settings for a subscription without handlers, because a test may register only some.
type Partial interface{ MayLackHandlers() }

// IsPartial reports whether option implements [Partial].
func IsPartial[O any](option O) bool {
	_, ok := any(option).(Partial)
	return ok
}

// Link has the private parts of a stack that the kit has opened.
type Link struct {
	// Check returns the error with which Stack.Run would refuse the registered handlers.
	Check func() error
	// Close closes the stack. The kit has stopped its bus.
	Close func() error
}

// Port hides a [Link] in the type that embeds it.
type Port struct{ hidden *Link }

// NewPort returns the port for l.
func NewPort(l *Link) Port { return Port{l} }

func (p Port) link() *Link { return p.hidden }

// Of returns the link of a *config.Stack.
func Of(stack interface{ link() *Link }) *Link { return stack.link() }
