package metadata

// A history adds these notes to past events. The backfill removes them, so handlers do not see them.
const (
	// HistoryBegins is a time in RFC 3339. The history may lack events that were recorded before it.
	HistoryBegins = "seambus_history_begins"
	// Snapshot is set if the event contains all changes of its key, up to and including its version.
	Snapshot = "seambus_snapshot"
)
