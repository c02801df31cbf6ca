package status

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// placedElsewhere has a schema version, and no payload whose fields can be seen.
type placedElsewhere struct{ placed }

func (placedElsewhere) SchemaVersion() string { return "2" }

type otherCodec struct{ event.JSON }

func TestEventThatMayHaveWrongValuesIsAWarningForTenMinutes(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	for _, place := range []string{inHandler, inFirstStep, inWatcher} {
		synctest.Test(t, func(t *testing.T) {
			topic := event.NewTopic("orders", placed{}).WithCodec(otherCodec{})
			s := startServiceOn(t, topic, dialecttest.SQLite(t), 1, place, time.Second, func(context.Context, placed) error { return nil })
			// The second event of a cycle makes the warning last longer.
			for cycle := range 2 {
				for range 2 {
					must(t, s.buses[0].Publish(t.Context(), event.NewTopic("orders", placedElsewhere{}), placedElsewhere{placed{"a"}}))
					await.Virtual(9 * time.Minute)
					r := s.watcher.Look(t.Context())
					if len(r.Problems) != 1 || r.Level != Warning || !strings.Contains(r.Problems[0].Text, `order.placed: the event has schema version "2"`) {
						t.Errorf("%s, cycle %d: the status is %v, with %+v", place, cycle+1, r.Level, r.Problems)
					}
				}
				await.Virtual(2 * time.Minute)
				if r := s.watcher.Look(t.Context()); r.Level != Fine {
					t.Errorf("%s, cycle %d: later the status has %+v", place, cycle+1, r.Problems)
				}
			}
		})
	}
}
