package outbox_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// A topic refuses rows, and then its calls hang. It has more rows than the relay keeps in memory.
func TestRefusingTopicDoesNotOccupyTheRelay(t *testing.T) {
	t.Parallel()
	testlevel.Long(t)
	eachDialect(t, func(t *testing.T, db *sql.DB) {
		const keys = 300
		f, fixed := newFake(), make(chan struct{})
		var refused atomic.Int64
		f.onCall = func(ctx context.Context, topic string, msgs []*message.Message) error {
			if topic != bills.Name() {
				return nil
			}
			if refused.Load() >= 150 {
				select {
				case <-fixed:
				case <-ctx.Done():
				}
				return ctx.Err()
			}
			refused.Add(int64(len(msgs)))
			err := &transport.PublishError{Topic: topic}
			for i := range msgs {
				err.Failures = append(err.Failures, transport.Failure{Index: i, Err: errors.New("access denied")})
			}
			return err
		}
		box := newBox(t, db, f, outbox.WithWorkers(2), outbox.WithInFlight(150), outbox.WithBackoff(time.Second, 10*time.Second))
		for n := range 2 {
			events := make([]event.Event, keys)
			for i := range events {
				events[i] = note{Key: fmt.Sprint(i), ID: fmt.Sprint(i, "-", n)}
			}
			check(t, recordIn(t, box, bills, events...))
		}
		record(t, box, keyed("other", 1)...)
		start(t, t.Context(), box)
		await.That(t, "the other topic continues", func() bool { return len(f.all()) == 1 })
		if err := box.Failing(); !strings.Contains(fmt.Sprint(err), `"bills" are not published: access denied`) || box.Stats().Paused {
			t.Errorf("Failing returns %v, and Stats %+v", err, box.Stats())
		}
		close(fixed)
		await.That(t, "all rows are sent", func() bool { return len(f.all()) == 1+2*keys })
		next := make(map[string]int)
		for _, s := range f.all()[1:] {
			if want := fmt.Sprint(s.key, "-", next[s.key]); s.id != want {
				t.Fatalf("sent %s, want %s", s.id, want)
			}
			next[s.key]++
		}
		await.Success(t, "the error is forgotten", box.Failing)
	})
}
