package outbox

import (
	"strconv"
	"testing"
	"time"

	store "github.com/seambus/seambus/internal/store/outboxstore"
)

func TestRecordedSetStaysBoundedAndMissesNoOwnEvent(t *testing.T) {
	t.Parallel()
	var set recordedSet
	now := time.Now()
	row := func(id, topic, source string, age time.Duration) *store.Row {
		return &store.Row{ID: id, Topic: topic, Source: source, Created: now.Add(-age)}
	}
	for i := range maxTracked + 1 {
		set.add([]store.Row{*row(strconv.Itoa(i), "orders", "job", 0)})
	}
	own := set.matcher("job")
	if set.hashes != nil || !own(row("0", "orders", "job", 0)) || !own(row(strconv.Itoa(maxTracked), "orders", "job", 0)) {
		t.Errorf("the set keeps %d hashes, or misses an event", len(set.hashes))
	}
	for _, other := range []*store.Row{row("x", "mails", "job", 0), row("x", "orders", "shop", 0), row("x", "orders", "job", time.Hour)} {
		if own(other) {
			t.Errorf("the set matches %+v", other)
		}
	}
}
