// Package verify checks that every event has reached its consumers, for example after a database
// restore or a broker failure. [Compare] reconciles the events in outboxes with the records in
// inboxes, whether or not the services are running. [Repair] delivers the events that a group has
// missed. `seambus verify` calls both; see docs/operations/restore.md.
//
// An event is reported as missing if three checks hold, in this order: the outbox has published it,
// it is not waiting for the group on the broker, and the group has no record of it. Because a group
// writes its record before it acknowledges an event, an event that is in transit during the
// comparison is always found by one of the checks.
//
// # Unknown events
//
// Some brokers can't be inspected for waiting messages. An event that has not arrived from such a
// broker is unknown until a later event with the same key arrives. An event is also unknown in
// these cases:
//
//   - A service's --config is missing, or a database or broker can't be read.
//   - The producer and consumer use different transports or prefixes.
//   - The group skipped a step while switching brokers, so the event may be on the other broker.
//   - The group has no inbox, or stores its dead letters outside the inbox.
//   - The inbox may have deleted the event's ID, because the event is older than the inbox's
//     retention or an operator ran `seambus inbox forget`. An old event is excluded from the
//     comparison only if the broker has confirmed that the group caught up after it was published.
//   - The event was recorded before the group first started. A group with begin_with: new skips
//     such events on purpose, so they are counted separately ([Group].BeforeGroup) and the status
//     can still be complete. This does not apply to an event that the relay published more than a
//     minute after the group first started.
//   - The group used to ignore the event's type, and a deployment added a handler for it. There is
//     no way to tell which release received the events that were waiting during the deployment. If
//     the broker does not report the age of its oldest waiting event, all earlier events of that
//     type are unknown.
//
// # Groups that have moved
//
// A record counts for a group if it is in the inbox of any given service, even one that has retired
// the subscription. After a group has moved, pass its old service too, so that the events handled
// there are neither reported nor repaired. If both services list or run the subscription and divide
// its events, the status is unknown. Reused IDs are not detected in the old inbox.
//
// A service that lists a subscription as retired records that in its inbox, and records when the
// subscription runs again. Absent events from such a period are unknown and are not repaired, unless
// the service that ran the group at that time is given too.
//
// # Events without an outbox
//
// Requests of package rpc and events from `seambus publish` never pass through an outbox, so they
// can't be compared. They are recognized by their IDs, are counted separately ([Group].Direct), and
// do not change the status. A lost request is noticed by its caller instead, whose call times out.
// If the broker can't be inspected, a topic that no outbox contains is unknown while messages are
// waiting, because they may be other events.
//
// # Expired events
//
// Events that the outbox has deleted can't be compared. The status is unknown if the group may have
// missed some of them, either because its lag exceeded the broker's retention and it was not
// repaired in time, or because it has not run since they were published. The first of these doubts
// expires after 28 days. Use [Options] Since to exclude the period.
//
// # Orphans
//
// An orphan is an event that a group has applied but that is missing from its producer's outbox,
// typically because the producer's database was restored from a backup. In two cases, an event can
// be reported as an orphan even though nothing was lost:
//
//   - It was sent with Bus.Publish, and an outbox contains other events with the same topic and
//     source.
//   - The group handled it very late, and it has since expired from the outbox. "Very late" means
//     that the group had already handled an event with another key that was newer by more than half
//     of the outbox's retention. This affects only events whose IDs contain no timestamp: those
//     recorded by a handler or saga, and those with your own EventID.
//
// # Reused IDs
//
// If an event reuses a known ID with both a different key and different content, the inbox
// dead-letters it under a derived ID, and the comparison finds it there. Otherwise a group drops an
// event whose ID it already has. The comparison checks whether a dropped event really was a
// duplicate:
//
//   - If its key differs, it is missing. A repair stores it as a stale event.
//   - If its content differs and it has the derived ID of a follow-up event, it counts as handled
//     and is listed as changed.
//   - If its content differs and it has any other ID, it is missing. A repair stores it as a stale
//     event.
//   - If it is encrypted and a second outbox also contains its ID, it is unknown.
//   - If it is encrypted, has a later timestamp, and its ID is not a version 4, 7 or 8 UUID, it is
//     unknown. An out-of-order repair stores it as a stale event.
//   - If a dead letter, stale event or discarded event has the same ID and a different key, it is
//     unknown.
//
// Keys are not compared for a group with a decoder, because the decoder may change them.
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
	// Transport is queried for the events that are still waiting for the service's groups. If it is
	// nil, published events that have not arrived are unknown.
	Transport transport.Transport
	// Broker is an optional name for the broker and the prefix of its topics. If a producer and a
	// consumer have different names, events that have not arrived are unknown and are not repaired.
	Broker string
	// Subscriptions are compared in addition to those that the inbox knows. List those that have no
	// inbox or may never have run.
	Subscriptions []transport.Subscription
	// Retired subscriptions are not compared in this service. Unlike those in [Options], they may
	// still be run by another service, for which the records in this inbox then count.
	Retired []transport.Subscription
}

// Outbox identifies the tables of an outbox.
type Outbox struct {
	DB *sql.DB
	// Prefix is the prefix of the tables. Default: "seambus_".
	Prefix string
	// Name distinguishes a service's outboxes in the report. Default: its position, starting at 1.
	Name string
}

// Options select what is compared. The zero value selects everything that is still in the outboxes.
type Options struct {
	// Since excludes events that were published before it. Until excludes events that were recorded
	// at or after it. For orphans, both apply to the time when the event was handled.
	Since, Until time.Time
	// Topics and Groups select by name. Default: all.
	Topics, Groups []string
	// Retired subscriptions are not compared, because they will not run again. The status is
	// unknown while their inbox contains dead letters, or retrying or blocked events.
	Retired []transport.Subscription
	// MaxIDs limits each list of events in the report, but no count and no repair. Default: 1,000.
	MaxIDs int
	// Progress is called after each page of rows, from the calling goroutine. It may be nil.
	Progress func(topic, group string, done, total int64)
}

// Compare reports what each group has done with the events in the outboxes. It is read-only. It
// returns an error only if the arguments are invalid or ctx is canceled; anything it can't read is
// reported as [Unknown].
//
// A durable transport that is not a [transport.Peeker], such as SQS, can't be inspected for waiting
// events. Compare then waits, for all groups concurrently, until no outstanding event has arrived
// for 10 seconds, and for at most a minute. An event that is still outstanding is missing if a
// later event with the same key has arrived, and unknown otherwise.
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
		errs = append(errs, errors.New("no service is given: specify the producers and the consumers"))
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
