// Package metrics defines the names of all metrics of this module and creates their instruments.
// The names are the ones that Prometheus shows. They already contain the unit and, for counters,
// "_total", so exporters do not add them again.
package metrics

import "go.opentelemetry.io/otel/metric"

// Scope is the instrumentation scope of all instruments.
const Scope = "github.com/seambus/seambus"

// Labels. Their values come only from the configuration and from the types that topics list, so
// their number is limited. LabelError is the exception; see [Failing].
const (
	LabelService = "service_name" // many scrapers set the label "service" themselves
	LabelProblem = "problem"
	LabelOutbox  = "outbox"
	LabelTopic   = "topic"
	LabelGroup   = "group"
	LabelType    = "event_type"
	LabelOutcome = "outcome"
	LabelClass   = "class"
	LabelLevel   = "level"
	LabelError   = "error"
	LabelKind    = "kind"
)

// Unknown is the event type of messages that cannot be read or whose type the topic does not list.
// Other is the class of errors that this release does not know.
const (
	Unknown = "unknown"
	Other   = "other"
)

// Names of metrics. The first groups come from a reader of databases and brokers, the next from an
// outbox's process, and the last from a bus.
const (
	StatusLevel       = "seambus_status_level"
	StatusProblem     = "seambus_status_problem"
	GroupLag          = "seambus_group_lag"
	GroupOldest       = "seambus_group_oldest_waiting_seconds"
	GroupMembers      = "seambus_group_members"
	GroupFailing      = "seambus_group_failing_events"
	GroupFailingSince = "seambus_group_failing_since_seconds"

	OutboxOldest      = "seambus_outbox_oldest_unpublished_seconds"
	OutboxUnpublished = "seambus_outbox_unpublished"
	OutboxHeld        = "seambus_outbox_held"
	OutboxFailed      = "seambus_outbox_failed"
	OutboxReaderUp    = "seambus_outbox_reader_up"

	InboxDeadLetters    = "seambus_inbox_dead_letters"
	InboxContractBreaks = "seambus_inbox_contract_breaks"
	InboxOldest         = "seambus_inbox_oldest_parked_seconds"
	InboxHeldKeys       = "seambus_inbox_held_keys"
	InboxHeldEvents     = "seambus_inbox_held_events"
	InboxReadyEvents    = "seambus_inbox_ready_events"
	InboxStaleEvents    = "seambus_inbox_stale_events"
	InboxReaderUp       = "seambus_inbox_reader_up"

	LogIdle     = "seambus_log_group_idle_seconds"
	LogReaderUp = "seambus_log_reader_up"

	VerifyMissing = "seambus_verify_missing_events"
	VerifyOrphans = "seambus_verify_orphan_events"
	VerifyUnknown = "seambus_verify_unknown"

	OutboxRecorded    = "seambus_outbox_recorded_total"
	OutboxPublished   = "seambus_outbox_published_total"
	OutboxAttempts    = "seambus_outbox_attempts_total"
	OutboxLostMarks   = "seambus_outbox_lost_marks_total"
	OutboxInFlight    = "seambus_outbox_in_flight"
	OutboxPaused      = "seambus_outbox_paused"
	OutboxLeases      = "seambus_outbox_leases"
	OutboxPublishTime = "seambus_outbox_commit_to_publish_seconds"

	BusEvents      = "seambus_bus_events_total"
	BusDeadLetters = "seambus_bus_dead_letters_total"
	BusInFlight    = "seambus_bus_in_flight"
	BusLag         = "seambus_bus_lag"
	BusOutage      = "seambus_bus_outage"
	BusOverdue     = "seambus_bus_overdue_calls"
	BusPaused      = "seambus_bus_paused"
	BusIncident    = "seambus_bus_incident"
	BusHandlerTime = "seambus_bus_handler_seconds"
	BusHandledTime = "seambus_bus_commit_to_handled_seconds"
)

// Spec describes an instrument.
type Spec struct {
	Name   string
	Unit   string
	Help   string
	Labels []string
}

const (
	seconds = "s"
	events  = "{event}"
)

// All returns all instruments in the order of docs/tables/metrics.md.
func All() []Spec {
	outbox, parked := []string{LabelOutbox}, []string{LabelGroup}
	handled := []string{LabelTopic, LabelGroup, LabelType}
	group := []string{LabelService, LabelTopic, LabelGroup}
	return []Spec{
		{StatusLevel, "", "Level of the worst problem: 0 healthy, 1 warning, 2 unknown, 3 critical.", nil},
		{StatusProblem, "", "1 for each problem.", append(group[:3:3], LabelOutbox, LabelProblem)},
		{GroupLag, events, "Events waiting for the group, on the broker and in the inbox.", group},
		{GroupOldest, seconds, "Age of the oldest event waiting for the group.", group},
		{GroupMembers, "{member}", "Live members of the group.", group},
		{GroupFailing, events, "Events that are failing or were dead-lettered. With --show-errors, the error label contains their most common cause.", append(group[:3:3], LabelProblem, LabelLevel, LabelError)},
		{GroupFailingSince, seconds, "When these failures began, as a Unix time.", append(group[:3:3], LabelProblem)},

		{OutboxOldest, seconds, "Age of the oldest pending or held row; 0 if there is none.", outbox},
		{OutboxUnpublished, events, "Rows that are pending or held.", outbox},
		{OutboxHeld, events, "Rows waiting for a retry, or blocked by a failed row with the same key.", outbox},
		{OutboxFailed, events, "Rows that cannot be published until an operator retries or discards them.", outbox},
		{OutboxReaderUp, "", "1 if the outbox's tables could be read, 0 if not.", outbox},

		{InboxDeadLetters, events, "Dead letters that an operator must redrive or discard. Inbox counts are capped at 100,000.", []string{LabelGroup, LabelClass}},
		{InboxContractBreaks, events, "Dead letters caused by a contract violation.", parked},
		{InboxOldest, seconds, "Time since the oldest parked event was parked.", parked},
		{InboxHeldKeys, "{key}", "Keys whose new events are parked.", parked},
		{InboxHeldEvents, events, "Events blocked by an earlier event with the same key.", parked},
		{InboxReadyEvents, events, "Parked events that are about to be handled again.", parked},
		{InboxStaleEvents, events, "Events that were stored instead of handled, because a later version of their key arrived first.", parked},
		{InboxReaderUp, "", "1 if the inbox's tables could be read, 0 if not.", nil},

		{LogIdle, seconds, "Time since the group last had a member, while events are retained for it; 0 if it has a member.", []string{LabelTopic, LabelGroup}},
		{LogReaderUp, "", "1 if the sql transport's tables could be read, 0 if not.", nil},

		{VerifyMissing, events, "Published events that are missing from both the broker and the group.", []string{LabelTopic, LabelGroup}},
		{VerifyOrphans, events, "Events that the group has handled but their producer has lost.", []string{LabelTopic, LabelGroup}},
		{VerifyUnknown, "", "1 if the latest comparison of outboxes and inboxes could not check everything, or is overdue.", nil},

		{OutboxRecorded, events, "Rows written, including those of transactions that were rolled back.", outbox},
		{OutboxPublished, events, "Rows marked as published.", outbox},
		{OutboxAttempts, events, "Attempts to send a row to the broker, by result.", []string{LabelOutbox, LabelOutcome}},
		{OutboxLostMarks, events, "Rows that could not be marked as published because the lease had expired. They were published twice.", outbox},
		{OutboxInFlight, events, "Rows that were read but not yet marked.", outbox},
		{OutboxPaused, "", "1 while a broker is unavailable and the relay only sends it probes.", outbox},
		{OutboxLeases, "{lease}", "Key ranges leased by this process's relay, out of 16. It is 0 on standby.", outbox},
		{OutboxPublishTime, seconds, "Latency from recording an event, in its transaction, until the broker accepts it. Replays are excluded.", outbox},

		{BusEvents, events, "Deliveries, by outcome.", append(handled[:3:3], LabelOutcome)},
		{BusDeadLetters, events, "Events that became dead letters, by error class.", append(handled[:3:3], LabelClass)},
		{BusInFlight, events, "Deliveries that this process is working on.", handled[:2:2]},
		{BusLag, events, "Events that the group has not finished, in all processes, as reported by the broker.", handled[:2:2]},
		{BusOutage, "", "1 during an outage: events of many keys fail and none succeeds, so this process only probes with single events.", handled[:2:2]},
		{BusOverdue, "{call}", "Handlers in this process still running 5 seconds after their timeout, and watchers still running after 35 seconds.", handled[:2:2]},
		{BusPaused, "", "1 while the subscription is paused, by an operator or by this process.", handled[:2:2]},
		{BusIncident, "", "1 while the transport is stalled, and for an hour after it detects lost or possibly reordered events.", append(handled[:2:2], LabelKind)},
		{BusHandlerTime, seconds, "Duration of one handler call.", append(handled[:3:3], LabelOutcome)},
		{BusHandledTime, seconds, "End-to-end latency from recording an event, in its transaction, until it has been handled.", handled},
	}
}

func spec(name string) Spec {
	for _, s := range All() {
		if s.Name == name {
			return s
		}
	}
	return Spec{Name: name}
}

// described returns the unit and the description of an instrument.
func described(name string) (unit, help metric.InstrumentOption) {
	s := spec(name)
	return metric.WithUnit(s.Unit), metric.WithDescription(s.Help)
}

// buckets range from a millisecond to an hour, because a relay publishes within milliseconds, or
// after an outage.
func buckets() metric.HistogramOption {
	return metric.WithExplicitBucketBoundaries(0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300, 900, 3600)
}
