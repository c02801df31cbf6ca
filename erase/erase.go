// Package erase removes the content of events from all Seambus tables, for example to honor a
// request to delete personal data. It removes payloads, headers, error texts, operator notes and
// saga states. IDs, keys, types, versions and timestamps are kept, because deduplication and
// ordering depend on them. `seambus erase` calls [Events]; see docs/operations/erase.md.
//
// Services can keep running. Because an event may move to another table in the meantime, Events
// searches again after erasing, and the report describes the result of the last search.
//
// # What is removed
//
//   - In an outbox: the payload, the error text, and all headers except the ID of the event that
//     caused this one.
//   - In the sql transport: payload and headers.
//   - In an inbox: the payload and its checksum, headers, error texts, failed attempts, and an
//     operator's note on the dead letter's cause.
//   - The errors that processes report to `seambus status`.
//   - The whole copy for watchers.
//   - In a payload store: the event's objects.
//   - In the audit log: the reasons and details of earlier commands about the event.
//   - In sagas: events that wait for the start of their instance. Erasing a key also removes the
//     instance with this ID.
package erase

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/metadata"
	"github.com/seambus/seambus/payload"
	"github.com/seambus/seambus/transport"
)

// Service is a producer, a consumer, or both. Services may share tables.
type Service struct {
	// Name is the service's name in the report.
	Name string
	// Outboxes are the tables of its outboxes, and Logs those of its sql transport.
	Outboxes, Logs []Tables
	// Inbox is the database of its inbox and sagas, or nil.
	Inbox *sql.DB
	// Transport is queried for waiting events and for its retention. If it is nil and there are no
	// Logs, the report lists these as unknown.
	Transport transport.Transport
	// Payloads is the bucket of its payload store, or nil.
	Payloads payload.Bucket
	// Subscriptions adds groups that have no inbox or may never have run.
	Subscriptions []transport.Subscription
}

// Tables identifies a set of tables.
type Tables struct {
	DB *sql.DB
	// Prefix is the prefix of the tables. Default: "seambus_".
	Prefix string
}

// Order is a request that specifies what to erase.
type Order struct {
	// Keys selects all events of these partition keys, and the saga instances with these IDs. IDs
	// selects single events. Together they must have between 1 and 1,000 values.
	Keys, IDs []string
	// Topics limits the request to these topics and their dead letters, and excludes saga
	// instances. Default: all.
	Topics []string
	// Retired are groups that will not run again. No event waits for them, unless their inbox has parked it.
	Retired []transport.Subscription
	// Unhandled also erases events that a group has yet to handle, and unfinished saga instances. Their
	// work then never happens. By default they are listed and stay unchanged in all tables.
	Unhandled bool
	// DryRun searches and changes nothing.
	DryRun bool
	// By identifies the operator, and Why states the reason. Both are required unless DryRun is
	// set. They are stored in the audit logs, so they must not contain personal data.
	By, Why string
}

const (
	maxValues = 1000
	// maxRounds ends an erasure even if a producer keeps recording events of the key.
	maxRounds = 4
)

// Events erases the events that o selects. A nil error does not mean that everything was erased;
// check [Report].Complete.
//
// Each event is erased in its own short transaction. If a database can't be read at the start,
// nothing is changed. After any other error, call Events again to erase the rest. Inside an inbox
// transaction it returns [inbox.ErrNested].
func Events(ctx context.Context, services []Service, o Order) (*Report, error) {
	if inbox.Tx(ctx) != nil {
		return nil, fmt.Errorf("erase: %w", inbox.ErrNested)
	}
	if err := errors.Join(checkServices(services), o.check()); err != nil {
		return nil, fmt.Errorf("erase: %w", err)
	}
	s, err := newSearch(ctx, services, o)
	if err == nil {
		err = s.run(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("erase: nothing was changed: %w", err)
	}
	for round := 0; round < maxRounds && !o.DryRun; round++ {
		work := s.plan()
		if work == nil {
			break
		}
		if err = eraseAll(ctx, work); err == nil {
			err = s.run(ctx)
		}
		if err != nil {
			return nil, fmt.Errorf("erase: not finished, run the erasure again: %w", err)
		}
	}
	return s.report(ctx), nil
}

// plan returns the places to erase, in order. Within a table the latest event is first. Otherwise
// erasing a dead letter would release the events behind it to the handler or the broker.
func (s *search) plan() (work []place) {
	for _, it := range s.selected() {
		if left := it.left(); left != nil && s.mayErase(it) {
			if it.before == nil {
				it.before = it.places
			}
			work = append(work, left...)
		}
	}
	slices.SortStableFunc(work, func(a, b place) int {
		return cmp.Or(cmp.Compare(a.stage, b.stage), cmp.Compare(b.sequence, a.sequence))
	})
	return work
}

func (s *search) mayErase(it *item) bool {
	return s.Unhandled || !slices.ContainsFunc(it.places, func(p place) bool { return p.Unhandled })
}

func eraseAll(ctx context.Context, work []place) error {
	for _, p := range work {
		if err := dialect.RetryDeadlocks(ctx, func() error { return p.erase(ctx) }); err != nil {
			return fmt.Errorf("%s of service %q: %w", p.Name, p.Service, err)
		}
	}
	return nil
}

func checkServices(services []Service) error {
	var errs []error
	if !slices.ContainsFunc(services, func(s Service) bool { return s.Inbox != nil || len(s.Outboxes)+len(s.Logs) > 0 }) {
		errs = append(errs, errors.New("no service has tables: specify the producers and the consumers"))
	}
	for i := range services {
		s := &services[i]
		for _, t := range slices.Concat(s.Outboxes, s.Logs) {
			if t.DB == nil {
				errs = append(errs, fmt.Errorf("service %q: the DB of an outbox or log is nil", s.Name))
			}
			errs = append(errs, dialect.CheckPrefix(cmp.Or(t.Prefix, dialect.DefaultPrefix)))
		}
		if len(s.Logs) == 0 && slices.ContainsFunc(slices.Collect(maps.Values(broker.Of(s.Transport).Parts())), isLog) {
			errs = append(errs, fmt.Errorf("service %q uses the sql transport: list its tables in Logs", s.Name))
		}
	}
	return errors.Join(errs...)
}

func (o *Order) check() error {
	var errs []error
	if n := len(o.Keys) + len(o.IDs); n == 0 || n > maxValues {
		errs = append(errs, fmt.Errorf("the request has %d keys and IDs, want 1 to %d", n, maxValues))
	}
	if slices.Contains(slices.Concat(o.Keys, o.IDs, o.Topics), "") {
		errs = append(errs, errors.New("a key, ID or topic is empty: remove it"))
	}
	for _, id := range o.IDs {
		if !metadata.Printable(id) {
			errs = append(errs, fmt.Errorf("id is %.80q, want text without control characters", id))
		}
	}
	if !o.DryRun && !dialect.Signed(o.By, o.Why) {
		errs = append(errs, fmt.Errorf("by is %q and why is %q: both are required for the audit", o.By, o.Why))
	}
	return errors.Join(errs...)
}
