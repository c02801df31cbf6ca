// Package fleet describes a service as the commands and the console see it. The command makes a
// [Service] from a configuration file, and the console from the handles that a program gives to it.
//
// A Service connects only when asked, so that a status can report a database or a broker that is down.
package fleet

import (
	"cmp"
	"context"
	"database/sql"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/verify"
)

// Service is a producer, a consumer, or both. Services may share tables.
type Service struct { //nolint:recvcheck // WithBroker returns a changed copy
	Name string
	// Declared are groups in addition to those that the inbox knows. Retired groups will not run again.
	Declared, Retired []transport.Subscription
	Outboxes          []*Outbox
	Inbox             *Inbox  // may be nil
	Log               *Tables // of the transport sql; may be nil
	Broker            *Broker // may be nil
	// InProcess is true if the broker runs in the service's process, so that Broker is nil.
	InProcess bool
	// Routes has the transports by topic, if they have names. The empty name stands for all other topics.
	Routes map[string]broker.Route
}

// Tables is a set of tables.
type Tables struct {
	DB *sql.DB
	// Database is the name of DB in the service. Name is that of an outbox.
	Database, Set, Prefix, Name string
	// OnServer is false for SQLite, where a ping would create a missing file.
	OnServer bool
}

// Outbox is an outbox of a [Service].
type Outbox struct {
	// Operator is set only by [OutboxOf]. Code that must report a database that is down calls Open.
	*outbox.Operator

	At     Tables
	Relays bool
	Open   func(context.Context) (*outbox.Operator, error)
}

// Inbox is the inbox of a [Service].
type Inbox struct {
	// Inbox is set only by [InboxOf]. Code that must report a database that is down calls Open.
	*inbox.Inbox

	At   Tables
	Open func(context.Context) (*inbox.Inbox, error)
}

// Of returns a service whose tables are open. in may be nil.
func Of(name string, in *inbox.Inbox, outboxes ...*outbox.Operator) Service {
	s := Service{Name: name}
	if in != nil {
		s.Inbox = InboxOf(in)
	}
	for _, op := range outboxes {
		s.Outboxes = append(s.Outboxes, OutboxOf(op))
	}
	return s
}

// InboxOf returns an inbox that is open.
func InboxOf(in *inbox.Inbox) *Inbox {
	at := Tables{DB: in.DB(), Set: dialect.SetInbox, Prefix: dialect.DefaultPrefix, OnServer: dialect.Name(in.Dialect()) != dialect.SQLite}
	return &Inbox{Inbox: in, At: at, Open: ready(in)}
}

// OutboxOf returns an outbox that is open.
func OutboxOf(op *outbox.Operator) *Outbox {
	db, prefix := outboxstore.Lent(op).Tables()
	at := Tables{DB: db, Set: dialect.SetOutbox, Prefix: prefix, Name: op.Name(), OnServer: outboxstore.Lent(op).Shared()}
	return &Outbox{Operator: op, At: at, Relays: true, Open: ready(op)}
}

func ready[T any](handle T) func(context.Context) (T, error) {
	return func(context.Context) (T, error) { return handle, nil }
}

// Route returns the transports of a topic.
func (s *Service) Route(topic string) broker.Route { return cmp.Or(s.Routes[topic], s.Routes[""]) }

// InboxDB returns the database of the inbox, or nil.
func (s *Service) InboxDB() *sql.DB {
	if s.Inbox == nil {
		return nil
	}
	return s.Inbox.At.DB
}

// ForVerify returns s as the public type of package verify, without its broker.
func (s *Service) ForVerify() verify.Service {
	to := verify.Service{Name: s.Name, Inbox: s.InboxDB(), Subscriptions: s.Declared, Retired: s.Retired}
	for _, box := range s.Outboxes {
		to.Outboxes = append(to.Outboxes, verify.Outbox{DB: box.At.DB, Prefix: box.At.Prefix, Name: box.At.Name})
	}
	return to
}
