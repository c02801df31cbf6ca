package dbschema

import (
	"github.com/seambus/seambus/internal/db/dialect"
)

// Use says what a process does with a set of tables. Several uses are combined with |.
type Use int

// Full is for relays and inboxes.
const Full Use = 0

// The other uses that [Schema.Rights] knows.
const (
	// RecordOnly is for processes that only record events in an outbox.
	RecordOnly Use = 1 << iota
	// Restore is for processes that insert the rows that [Schema.Seeded] reports.
	Restore
	// RateLimited is for an inbox whose groups have a rate limit.
	RateLimited
	// BeginsWithNew is for an inbox with watchers, or with a group that begins with new events.
	BeginsWithNew
	// Recurring is for an outbox that has schedules.
	Recurring
	// Routed is for a service that has named transports.
	Routed
	// Retires is for an inbox whose service lists retired subscriptions.
	Retires
	// Starts is for a process that has not read the versions of the tables yet.
	Starts
)

// has reports whether u includes one of the uses in others.
func (u Use) has(others Use) bool { return u&others != 0 }

// need says what the library's statements do with a table. column is any text column.
type need struct {
	table, column string
	does          string // letters for read, insert, update and delete
}

// required returns the rights without which a process cannot work with its use.
func (d Schema) required(set string, use Use) []need {
	all := needs(set, use)
	for _, f := range d.featureNeeds(set, use) {
		if use.has(f.requiredFor) {
			all = append(all, f.need)
		}
	}
	if use.has(Starts) {
		all = append(all, need{"seambus_migrations", "name", "r"})
	}
	if countsChanges(set) && d.Name() == dialect.MySQL { // for the test of clientFoundRows in Check
		all = append(all, need{"seambus_migrations", "name", "u"})
	}
	return all
}

// needs returns the rights that a process needs whatever features it uses.
func needs(set string, use Use) []need {
	switch {
	case set == dialect.SetInbox:
		return []need{
			{"seambus_inbox", "topic", "riud"}, {"seambus_versions", "topic", "riud"}, {"seambus_attempts", "source", "riud"},
			{"seambus_parked", "topic", "riud"}, {"seambus_held", "topic", "riud"}, {"seambus_pauses", "topic", "r"},
		}
	case set == dialect.SetLog:
		return []need{
			{"seambus_log", "topic", "rid"}, {"seambus_log_partitions", "topic", "riu"}, {"seambus_log_groups", "topic", "riu"},
			{"seambus_log_positions", "topic", "riu"}, {"seambus_log_members", "topic", "riud"},
		}
	case set == dialect.SetRecurring:
		return []need{{"seambus_outbox_recurring", "name", "riu"}}
	case set == dialect.SetWatch:
		return []need{{"seambus_watch", "topic", "rid"}, {"seambus_watch_ends", "topic", "riu"}}
	case use.has(RecordOnly):
		return []need{{"seambus_outbox", "topic", "i"}}
	case use.has(Restore):
		return []need{{"seambus_outbox_leases", "owner", "i"}, {"seambus_outbox_locks", "name", "i"}}
	default:
		return []need{
			{"seambus_outbox", "topic", "riud"}, {"seambus_outbox_leases", "owner", "ru"}, {"seambus_outbox_relays", "owner", "riud"},
			{"seambus_outbox_locks", "name", "ru"},
		}
	}
}

// featureNeed is a need of one feature. A process starts without these rights, unless it has
// one of the uses in requiredFor.
type featureNeed struct {
	need
	requiredFor Use
	otherwise   string
}

func (d Schema) featureNeeds(set string, use Use) []featureNeed {
	upsert := "ri" // ON CONFLICT DO NOTHING reads its columns
	if d.Name() == dialect.MySQL {
		upsert = "riu"
	}
	switch {
	case set == dialect.SetInbox:
		const backfill = "old events of the broker may follow a backfill"
		return []featureNeed{
			{need{"seambus_audit", "topic", "ri"}, Retires, "stale events and dead letters do not expire, and dead letters are not redriven automatically"},
			{need{"seambus_retentions", "topic", "riu"}, BeginsWithNew | Retires, "bus.Watch and begin_with: new do not start, and other services do not see this inbox's retentions"},
			{need{"seambus_past_keys", "topic", "rd"}, 0, backfill},
			{need{"seambus_backfills", "topic", "r"}, 0, backfill},
			{need{"seambus_sagas", "state", "riud"}, 0, "the steps of sagas fail"},
			{need{"seambus_routes", "topic", "riu"}, Routed, "groups wait if the service has named transports"},
			{need{"seambus_handlers", "topic", "riu"}, 0, "a plain router refuses a topic with several handlers"},
			{need{"seambus_rates", "grp", "riu"}, RateLimited | Retires, "a group with a rate limit does not start, status misses failing events and members, and a saga's deadlines may wait for an empty backlog"},
		}
	case set == dialect.SetLog, set == dialect.SetRecurring, set == dialect.SetWatch:
		return nil
	case use.has(RecordOnly):
		return []featureNeed{
			{need{"seambus_outbox", "topic", upsert}, Recurring, "Record fails for events with an EventID"},
			{need{"seambus_outbox_scheduled", "topic", upsert + "d"}, 0, "RecordAt or Cancel fails"},
		}
	default:
		return []featureNeed{
			{need{"seambus_outbox_scheduled", "topic", "riud"}, 0, "scheduled events are not published"},
			{need{"seambus_outbox_retentions", "source", "riud"}, 0, "the relay applies its own retention to all rows"},
			{need{"seambus_outbox_routes", "topic", "riu"}, Routed, "the relay waits if the service has named transports"},
			{need{"seambus_outbox_audit", "who", "i"}, 0, "only the log names scheduled events that were dropped as duplicates"},
		}
	}
}
