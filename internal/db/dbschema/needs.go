package dbschema

import (
	"github.com/seambus/seambus/internal/db/dialect"
)

// Use says what a process does with a set of tables.
type Use int

// The uses that [Schema.Rights] knows.
const (
	// Full is for relays and inboxes.
	Full Use = iota
	// RecordOnly is for processes that only record events in an outbox.
	RecordOnly
	// Restore is for processes that insert the rows that [Schema.Seeded] reports.
	Restore
	// RateLimited is [Full] for an inbox whose groups have a rate limit.
	RateLimited
)

// need says what the library's statements do with a table. column is any text column.
type need struct {
	table, column string
	does          string // letters for read, insert, update and delete
}

// needs returns the rights without which a process cannot work.
func needs(set string, use Use) []need {
	switch {
	case use == RateLimited:
		return append(needs(set, Full), rates)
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
	case use == RecordOnly:
		return []need{{"seambus_outbox", "topic", "i"}}
	case use == Restore:
		return []need{{"seambus_outbox_leases", "owner", "i"}, {"seambus_outbox_locks", "name", "i"}}
	default:
		return []need{
			{"seambus_outbox", "topic", "riud"}, {"seambus_outbox_leases", "owner", "ru"}, {"seambus_outbox_relays", "owner", "riud"},
			{"seambus_outbox_locks", "name", "ru"},
		}
	}
}

var rates = need{"seambus_rates", "grp", "riu"}

// featureNeed is a need of one feature. A process starts without these rights.
type featureNeed struct {
	need
	otherwise string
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
			{need{"seambus_audit", "topic", "ri"}, "stale events and dead letters do not expire"},
			{need{"seambus_retentions", "topic", "riu"}, "other services do not see this inbox's retentions"},
			{need{"seambus_past_keys", "topic", "rd"}, backfill},
			{need{"seambus_backfills", "topic", "r"}, backfill},
			{need{"seambus_members", "topic", "riud"}, "the members of groups on SQS and memory are unknown"},
			{need{"seambus_sagas", "state", "riud"}, "the steps of sagas fail"},
			{need{"seambus_routes", "topic", "riu"}, "groups wait if the service has named transports"},
			{need{"seambus_handlers", "topic", "riu"}, "a plain router refuses a topic with several handlers"},
			{rates, "a group with a rate limit does not start, status misses failing events, and a saga's deadlines may wait for an empty backlog"},
		}
	case set == dialect.SetLog, set == dialect.SetRecurring, set == dialect.SetWatch:
		return nil
	case use == RecordOnly:
		return []featureNeed{
			{need{"seambus_outbox", "topic", upsert}, "Record fails for events with an EventID"},
			{need{"seambus_outbox_scheduled", "topic", upsert + "d"}, "RecordAt or Cancel fails"},
		}
	default:
		return []featureNeed{
			{need{"seambus_outbox_scheduled", "topic", "riud"}, "scheduled events are not published"},
			{need{"seambus_outbox_retentions", "source", "riud"}, "the relay applies its own retention to all rows"},
			{need{"seambus_outbox_routes", "topic", "riu"}, "the relay waits if the service has named transports"},
			{need{"seambus_outbox_audit", "who", "i"}, "only the log names scheduled events that were dropped as duplicates"},
		}
	}
}
