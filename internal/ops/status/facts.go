// Package status judges the health of services. A [Watcher] reads [Facts] from their tables and
// brokers, and the pure function [Judge] makes a [Report] of them. The console, `seambus status` and
// `seambus metrics` only show reports.
//
// # What processes report
//
// The inbox has the error of each parked event. The rest only a process knows: events that fail on the
// broker, calls that are slow or overdue, an outage, and failures of watchers. While it has any of these,
// it writes a summary into seambus_rates every 2 to 10 seconds. A plain Watermill router writes none, and
// its group is judged by the age of its events. During an outage a process tries only single events, so
// the count says "or more".
//
// A group without an inbox shows progress only when its lag falls or its oldest event changes, so
// it may be reported as stalled instead of behind.
//
// # The age on a broker that only counts
//
// The age is that of the oldest published event that an outbox has and the inbox lacks. JSON marks
// it as estimated. If the broker cannot count either, the number of these events is the lag.
//
//   - An event that the outbox's retention has deleted does not count.
//   - The events of the group's last repair keep their original age until they are handled. The age
//     of a backfill's events counts from the time at which they were stored in the inbox. The same
//     holds for a repaired event if a later event of its key has overtaken it.
//
// The age is unknown if messages wait and one of these holds:
//
//   - The group has no inbox, or gets events that are in no known outbox.
//   - The queue has more messages than the known outboxes explain. At 10 or more events a second, a
//     difference of one second's events is tolerated. On RabbitMQ the events of the last 45 seconds
//     explain the count too.
//   - An outbox keeps published events for 3 minutes or less.
//   - The queue may hold events that the group is not expected to have, such as those from before
//     its first start.
//   - The search needs more than 500,000 rows for one group, or more than 20 seconds. The metrics
//     and the console continue each search where the last one stopped.
package status

import (
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// Facts are what was read about one service.
type Facts struct {
	Service           string
	Declared, Retired []transport.Subscription
	Outboxes          []OutboxFacts
	Inbox             []inbox.Activity
	Parked            map[transport.Subscription]ParkedFacts
	Failing           map[transport.Subscription]FailingFacts
	Busiest           map[transport.Subscription]BusiestKey
	HasInbox          bool
	InboxErr          error
	InboxReadOnly     bool
	InboxAsked        time.Time // when the read of the inbox began
	Broker            BrokerFacts
	Transports        func(topic string) []string // the names of its transports; may be nil
}

// OutboxFacts are what was read from an outbox.
type OutboxFacts struct {
	outbox.Status
	Name     string
	Err      error
	Topics   []string // of its latest rows
	Untimed  bool     // a pending row has no time
	Recorded int      // in the time Within
	Within   time.Duration
	// Refusals has an error for each topic whose rows wait for another attempt. It is read only if rows are late.
	Refusals map[string]string

	Schedules    []outbox.Schedule
	SchedulesErr error
	// Ahead are the schedules whose last run lies in the future. Prefix is that of their table.
	Ahead  []outboxstore.Recurring
	Prefix string
}

// BrokerFacts are what a service's broker has answered.
type BrokerFacts struct {
	Pending bool // there is no recent answer
	Err     error
	Groups  map[transport.Subscription]GroupFacts
}

// GroupFacts are what is known about a group's events before they reach the inbox.
type GroupFacts struct {
	transport.GroupState
	Err error
	// Missing names a topic, a queue or another part that the group needs, and that does not exist.
	Missing string
	// Unprepared is true if that part belongs to the new broker of a change, where the group is not known to
	// have run.
	Unprepared bool
	// Skipped says why events may wait on a broker that the file no longer has for the topic.
	Skipped error
	// MovedTo names the transport that the group reads, if the file does not have it for the topic.
	MovedTo string
	// Copies says whether the GroupState leaves out messages; see change.go.
	Copies Copies
	// MissingErr says why the search for such a part has failed.
	MissingErr error
	// Age is nil unless events may wait, and the broker does not say for how long.
	Age *Age
	// Asked is the time of the question.
	Asked time.Time
	// At is the time of the answer. Events have been waiting in each answer since Since. Advanced is when
	// the lag last fell or the oldest event changed.
	At, Since, Advanced time.Time

	beforeChange bool // the group has not entered the change of broker that the file has
}

var unknownState = transport.GroupState{Lag: -1, Oldest: -1, Members: -1}

// follow sets Since and Advanced from the previous answer.
func (g *GroupFacts) follow(before *GroupFacts) {
	g.Since, g.Advanced = g.At, before.Advanced
	if before.Lag <= 0 || g.Lag < 0 {
		return
	}
	g.Since = before.Since
	// The age of an event that stays grows with the time. Half of it allows for slow answers.
	if g.Lag < before.Lag || g.Oldest > 0 && g.Oldest < before.Oldest+g.At.Sub(before.At)/2-time.Second {
		g.Advanced = g.At
	}
}

// activity returns nil if the inbox does not know the subscription.
func (f *Facts) activity(sub transport.Subscription) *inbox.Activity {
	for i := range f.Inbox {
		if a := &f.Inbox[i]; a.Topic == sub.Topic && a.Group == sub.Group {
			return a
		}
	}
	return nil
}

// subscriptions returns the set of those that the configuration or the inbox names.
func (f *Facts) subscriptions() map[transport.Subscription]bool {
	all := make(map[transport.Subscription]bool)
	for _, sub := range f.Declared {
		all[sub] = true
	}
	for i := range f.Inbox {
		all[transport.Subscription{Topic: f.Inbox[i].Topic, Group: f.Inbox[i].Group}] = true
	}
	return all
}

// Waiting returns the number of rows that are pending or held, or -1.
func (f *OutboxFacts) Waiting() int64 {
	if f.Err != nil {
		return -1
	}
	return f.Pending + f.Held
}
