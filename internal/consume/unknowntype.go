package consume

import (
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/seambus/seambus/event"
)

// UnknownType returns the error for a handler, watcher or step of a saga whose type the topic does not list.
func UnknownType(topic *event.Topic, rt reflect.Type) error {
	for _, wire := range topic.Types() {
		current, _ := topic.GoType(wire)
		switch {
		case rt == reflect.PointerTo(current):
			return fmt.Errorf("%s: %w: events are passed by value: accept %s, not a pointer", rt, event.ErrUnknownType, current)
		case slices.Contains(slices.Collect(maps.Values(topic.OldTypes(wire))), rt):
			return fmt.Errorf("%s: %w: this old version of %q is upgraded before it is handled: accept %s", rt, event.ErrUnknownType, wire, current)
		}
	}
	return fmt.Errorf("%s: %w: topic %q has %v", rt, event.ErrUnknownType, topic.Name(), topic.Types())
}
