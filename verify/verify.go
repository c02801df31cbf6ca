// Package verify answers the question "did everything arrive?". [Compare] checks the events in outboxes
// against the records in inboxes, while the services run or are stopped. [Repair] gives a group the events
// that it has missed. The command `seambus verify` calls both; see docs/operations/restore.md.
//
// An event is missing if these facts were read in this order: the outbox has published it, the broker
// does not have it for the group, and the group has no record of it. A group writes its record before it
// acknowledges an event, so an event that moves on meanwhile is found in one of these places.
//
// # Unknown events
//
// A broker may not show its waiting messages. An event that does not arrive from it is unknown
// until a later event of its key has arrived. An event is also unknown in these cases:
//
//   - The --config of a service is missing, or a database or broker cannot be read.
//   - Producer and consumer have different transports or prefixes.
//   - The group has skipped a step of a change of broker, so the other broker may have the event.
//   - The group has no inbox, or keeps its dead letters outside the inbox.
//   - The inbox may have deleted the event's id, because the event is older than the inbox's
//     retention, or because an operator has run inbox forget. An old event is only left out if the
//     group is known to have read the topic at its time.
//   - The event was recorded before the group's first start. A group with begin_with: new has
//     chosen to leave such events out, so they count as "before the group's time", and the status
//     can be complete. But an event does not count as left out if the relay published it more than
//     a minute after the group's first start.
//   - The group used to ignore the event's type, and a deployment has begun to handle it. The
//     command cannot tell which release got the events that were waiting during the deployment. If
//     the broker does not report the age of its oldest waiting event, all earlier events of this
//     type are unknown.
//
// # Events that the outbox has deleted
//
// These events cannot be compared. The status is unknown if the group may have missed some: it was
// further behind than the broker keeps events, and was not repaired in time; or it has not run since
// they were published. The first doubt ends after 28 days. [Options] Since leaves that time out.
//
// # Orphans that are not a loss
//
// In two cases the command can report an event as an orphan although nothing was lost:
//
//   - The event was sent with Bus.Publish, and an outbox has other events with the same topic and
//     source.
//   - The group handled the event very late, and the outbox's retention has deleted it since. "Very
//     late" means that the group had already handled an event of another key that was newer by more
//     than half of this retention. This affects only events whose id does not tell their age: those
//     that a handler or a saga has recorded, and those with your own EventID.
//
// # Ids that were used twice
//
// A group drops each event whose id it already has. The comparison checks whether that event was a
// copy:
//
//   - An event with another key is missing. A repair stores it as a stale event.
//   - An event with other content and the derived id of a follow-up event is handled, and listed as
//     changed.
//   - An event with other content and any other id is missing. A repair stores it as a stale event.
//   - An encrypted event is unknown if a second outbox has its id too.
//   - An encrypted event with a later time is unknown if its id is not a UUID of version 4, 7 or 8.
//     A repair out of order stores it as a stale event.
//   - An event is unknown if a dead letter, a stale event or a discarded event has its id and
//     another key.
//
// The keys of a group with a decoder are not compared, because a decoder may change them.
package verify

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/together"
	"github.com/seambus/seambus/transport"
)

// Service is a producer, a consumer, or both. Services may share tables.
type Service struct {
	// Name is the service's name in the report.
	Name     string
	Outboxes []Outbox
	// Inbox is the database of the service's inbox, or nil.
	Inbox *sql.DB
	// Transport is asked what still waits for the service's groups. If it is nil, published events that
	// have not arrived are unknown.
	Transport transport.Transport
	// Broker is an optional name for the broker and the prefix of its topics. If a producer and a
	// consumer have different names, events that have not arrived are unknown and are not repaired.
	Broker string
	// Subscriptions are compared in addition to those that the inbox knows. Name those that have no
	// inbox or may never have run.
	Subscriptions []transport.Subscription
	// Retired are left out of this service's inbox. Unlike those of [Options], another service may run them.
	Retired []transport.Subscription
}

// Outbox names the tables of an outbox.
type Outbox struct {
	DB *sql.DB
	// Prefix is the prefix of the tables. Default: "seambus_".
	Prefix string
	// Name tells the outboxes of a service apart in the report. Default: its position, from 1.
	Name string
}

// Options select what is compared. The zero value selects all that the outboxes still have.
type Options struct {
	// Since leaves out events that were published before it. Until leaves out events that were recorded
	// at that time or later. For orphans, both apply to the time of the effect.
	Since, Until time.Time
	// Topics and Groups select by name. Default: all.
	Topics, Groups []string
	// Retired are left out, because they will not run again.
	Retired []transport.Subscription
	// MaxIDs limits each list of events in the report, but no count and no repair. Default: 1,000.
	MaxIDs int
	// Progress is called after each page of rows, from the calling goroutine. It may be nil.
	Progress func(topic, group string, done, total int64)
}

// Compare reports what each group has done with the events of the outboxes. It changes nothing. It returns
// an error only if the arguments are invalid or ctx ends: what it cannot read is [Unknown] in the report.
//
// A durable transport that is not a [transport.Peeker], such as SQS, does not show which events wait. Compare
// then waits for the events that a group lacks: until none has arrived for 10 seconds, and at most for a minute.
// It waits for all groups at the same time. An event that is left is missing if a later one of its key has
// arrived, and otherwise unknown.
func Compare(ctx context.Context, services []Service, o Options) (*Report, error) {
	if err := check(services, &o); err != nil {
		return nil, fmt.Errorf("verify: %w", err)
	}
	return compare(ctx, services, &o, nil, nil)
}

// compare calls repair, unless order is nil, for each subscription that it could compare.
func compare(ctx context.Context, services []Service, o *Options, order *Order, repair func(*comparison)) (*Report, error) {
	end := func(c *comparison, err error) {
		if err == nil {
			err = c.end(ctx)
		}
		switch {
		case err != nil:
			c.result.Doubts = doubt(c.result.Doubts, "not compared completely: %v", err)
		case order != nil:
			repair(c)
		default:
			c.doubtRepair(ctx)
		}
		c.result.Status = c.result.status()
	}
	r := &Report{At: time.Now().UTC()}
	subs := survey(ctx, services, o, r)
	r.Groups = make([]Group, len(subs))
	all := make([]*comparison, len(subs))
	for i, sub := range subs {
		all[i] = newComparison(sub, o, order, &r.Groups[i])
	}
	lagging := together.Each(all, func(c *comparison) bool {
		return c.quiet && c.inbox != nil && !c.partial && len(c.sides) > 0 && c.lags(ctx)
	})
	var waiting []*comparison
	for i, c := range all {
		all[i] = nil // a finished comparison may have much memory
		c.lagging = lagging[i]
		if err := c.begin(ctx); err == nil && c.waits() {
			waiting = append(waiting, c)
		} else {
			end(c, err)
		}
	}
	awaitArrivals(ctx, waiting, end)
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("verify: %w", err)
	}
	r.Status = r.status()
	return r, nil
}

func check(services []Service, o *Options) error {
	var errs []error
	if len(services) == 0 {
		errs = append(errs, errors.New("no service is given: name the producers and the consumers"))
	}
	for _, s := range services {
		for i, box := range s.Outboxes {
			if box.DB == nil {
				errs = append(errs, fmt.Errorf("service %q: the DB of outbox %d is nil", s.Name, i))
			}
			if box.Prefix != "" {
				errs = append(errs, dialect.CheckPrefix(box.Prefix))
			}
		}
	}
	if o.Since.After(time.Now()) {
		errs = append(errs, fmt.Errorf("since is %s, want a time in the past", o.Since.Format(time.RFC3339)))
	}
	if !o.Until.IsZero() && !o.Until.After(o.Since) {
		errs = append(errs, fmt.Errorf("until is %s, want a time after since", o.Until.Format(time.RFC3339)))
	}
	if o.MaxIDs < 0 {
		errs = append(errs, fmt.Errorf("MaxIDs is %d, want zero for the default or more", o.MaxIDs))
	}
	return errors.Join(errs...)
}
