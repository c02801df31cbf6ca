package status

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestGapOfAWatcherIsReportedForTenMinutes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startService(t, dialecttest.SQLite(t), 1, inBareWatcher, time.Minute, func(context.Context, placed) error { return nil })
		must(t, s.buses[0].Publish(t.Context(), s.topic, placed{Key: "a"}))
		await.Virtual(time.Second)
		_, err := s.inbox.DB().Exec(`UPDATE seambus_watch_ends SET position = position + 1`) // a copy that expired unread
		must(t, err)
		must(t, s.buses[0].Publish(t.Context(), s.topic, placed{Key: "a"}))
		await.Virtual(time.Minute)
		r, health := s.watcher.Look(t.Context()), s.buses[0].Health(t.Context())
		for _, text := range []string{fmt.Sprintf("%+v", r.Problems), fmt.Sprint(health)} {
			if r.Level != Warning || !strings.Contains(text, "may have missed events since") || !strings.Contains(text, "bus.OnMissed") {
				t.Errorf("the level is %v, and the problems are %s; want a warning about the gap", r.Level, text)
			}
		}
		await.Virtual(10 * time.Minute)
		if r, health = s.watcher.Look(t.Context()), s.buses[0].Health(t.Context()); r.Level != Fine || health != nil {
			t.Errorf("after ten minutes the status has %+v, and health has %v", r.Problems, health)
		}
	})
}
