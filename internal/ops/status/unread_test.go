package status

import (
	"context"
	"database/sql"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/outbox"
)

func TestStatusNamesEachTopicThatNoGroupReads(t *testing.T) {
	withShop(t, 0, func(s *shop) {
		box, err := outbox.New(s.db, s.tr)
		must(t, err)
		ctx, stop := context.WithCancel(s.t.Context())
		ended := make(chan error, 1)
		go func() { ended <- box.Run(ctx) }()
		for _, topic := range []string{"fines", "orders", "refunds"} {
			must(t, box.InTx(ctx, func(tx *sql.Tx) error {
				return box.Record(ctx, tx, event.NewTopic(topic, placed{}), placed{}, placed{})
			}))
		}
		problems := func(after time.Duration) []Problem {
			await.Virtual(after)
			var f OutboxFacts
			must(t, f.read(ctx, s.service.Outboxes[0]))
			return judgeOutbox("shop", &f).Problems
		}
		if early := problems(59 * time.Second); len(early) > 0 {
			t.Errorf("within the first minute: %v", early)
		}
		got := problems(2 * time.Second)
		for i, topic := range []string{`"fines"`, `"refunds"`} {
			if len(got) != 2 || got[i].Kind != "unpublished" || !strings.Contains(got[i].Text, topic) || !strings.HasSuffix(got[i].Text, "under the unread setting") {
				t.Errorf("got %v, want a problem of %s with the remedy", got, topic)
			}
		}
		stop()
		must(t, <-ended)
	})
}
