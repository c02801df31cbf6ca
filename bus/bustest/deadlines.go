package bustest

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/store/sagastore"
)

// A saga runs deadlines and events in the order of their times. [EveryOrder] leaves out the other
// orders, because the saga would only wait, and then do the same.

// Lag is that of the memory transport. In [EveryOrder] it is zero, so that a saga does not wait for
// events that the order keeps back.
func (w *wire) Lag(ctx context.Context, topic, group string) (int64, error) {
	if w.kit.order != nil {
		return 0, nil
	}
	return w.Transport.Lag(ctx, topic, group)
}

// waitsInSaga reports whether d must follow one of the other deliveries. A deadline follows the earlier
// events of its group. A later event follows the deadline of its key, and each deadline that waits: the
// event's key need not be the id of its instance.
func (d *delivery) waitsInSaga(others []*delivery) bool {
	at, isDeadline := d.time()
	return slices.ContainsFunc(others, func(other *delivery) bool {
		if other.group != d.group || other.ignored || d.ignored {
			return false
		}
		otherAt, otherIsDeadline := other.time()
		switch {
		case isDeadline:
			return !otherIsDeadline && !otherAt.After(at)
		case otherIsDeadline:
			return at.After(otherAt) && (other.Key == d.Key || other.waitsInSaga(others))
		}
		return false
	})
}

// time returns the time of a saga's deadline, or when any other event was recorded.
func (m *logged) time() (at time.Time, isDeadline bool) {
	env, err := event.FromMessage(m.msg)
	if err != nil {
		return at, false
	}
	var deadline struct {
		At time.Time `json:"at"`
	}
	if env.Type == sagastore.DeadlineType && json.Unmarshal(env.Data, &deadline) == nil {
		return deadline.At, true
	}
	return env.Time, false
}
