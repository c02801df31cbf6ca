package metadata

import "context"

// A history adds these notes to past events. The backfill removes them, so handlers do not see them.
const (
	// HistoryBegins is a time in RFC 3339. The history may lack events that were recorded before it.
	HistoryBegins = "seambus_history_begins"
	// Snapshot is set if the event contains all changes of its key, up to and including its version.
	Snapshot = "seambus_snapshot"
	// Overtaken is set if a repair lets the event reach the handler although its version may be old.
	Overtaken = "seambus_overtaken"
	// Reused is set if the group has applied another event with this id. A repair keeps the event as stale.
	Reused = "seambus_reused"
)

// ErasedEvent is an event that a history leaves out, although the broker may still deliver a copy.
type ErasedEvent struct{ Source, ID, Key string }

type onErasedKey struct{}

// WithOnErased returns a context in which [ReportErased] calls fn. Erased events do not go through a history's add
// function, because programs that wrap it expect a payload.
func WithOnErased(ctx context.Context, fn func(context.Context, []ErasedEvent) error) context.Context {
	return context.WithValue(ctx, onErasedKey{}, fn)
}

// ReportErased passes events to the backfill that is reading a history, if there is one.
func ReportErased(ctx context.Context, events []ErasedEvent) error {
	if fn, ok := ctx.Value(onErasedKey{}).(func(context.Context, []ErasedEvent) error); ok && len(events) > 0 {
		return fn(ctx, events)
	}
	return nil
}

// UnderOtherKey is the value of [Reused] if the group has had no event of this key under the id.
const UnderOtherKey = "other key"

// RepairPosition is the stored position of a backfill that is a repair.
const RepairPosition = "repair"

// NothingForgotten is the detail in the audit of an order to forget that has deleted no id. Such an order
// does not explain why a group lacks an event.
const NothingForgotten = "no event matched"
