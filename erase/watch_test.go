package erase_test

import (
	"context"
	"strings"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/erase"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestCopiesForWatchersAreErasedAndASlowWatcherIsTold(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s, thaw, seen := newScene(t, d), make(chan struct{}), make(chan string, 4)
		kind, err := dialect.For(s.billing)
		s.must(err)
		s.must(dbschema.Of(kind).Migrate(t.Context(), s.billing, dialect.SetWatch))
		b, err := bus.New(s.log, bus.WithInbox(s.in), bus.WithSource("billing"))
		s.must(err)
		bus.Watch(b, customers, func(ctx context.Context, e moved) {
			seen <- e.Name
			select {
			case <-thaw:
			case <-ctx.Done():
			}
		}, bus.OnMissed(func(context.Context) { seen <- "missed" }))
		s.start(b.Run)
		<-b.Ready()
		s.consume("billing")
		stopRelay := s.start(s.box.Run)
		s.record("z1")
		await.Receive(t, "the watcher is called", seen)
		s.record("a1 z2")
		s.awaitHandled("billing", "a1 z1 z2")
		s.awaitRows(s.billing, `SELECT position FROM seambus_watch`, "1 2 3")
		stopRelay()
		if found := s.search(s.billing); !strings.Contains(found, "watch.payload") {
			t.Fatalf("before the erasure the data is only in %q", found)
		}

		s.erase(erase.Order{Keys: []string{"a"}}, "a1", "")
		s.wantNothingIn(s.shop, s.billing)
		close(thaw)
		if got := await.Receive(t, "a call", seen) + " " + await.Receive(t, "a call", seen); got != "missed z2" {
			t.Errorf("the watcher got %q after the erasure", got)
		}
	})
}

func TestWatchersAreToldOfAnEventThatIsErasedBeforeItsCopy(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s, seen := newScene(t, d), make(chan string, 4)
		kind, err := dialect.For(s.billing)
		s.must(err)
		s.must(dbschema.Of(kind).Migrate(t.Context(), s.billing, dialect.SetWatch))
		b, err := bus.New(s.log, bus.WithInbox(s.in), bus.WithSource("billing"))
		s.must(err)
		bus.Watch(b, customers, func(_ context.Context, e moved) { seen <- e.Name }, bus.OnMissed(func(context.Context) { seen <- "missed" }))
		s.start(b.Run)
		<-b.Ready()
		s.must(b.Pause(customers, "billing-watch"))
		s.consume("billing")
		stopRelay := s.start(s.box.Run)
		s.record("a1 z1")
		s.awaitHandled("billing", "a1 z1")
		stopRelay()

		s.erase(erase.Order{Keys: []string{"a"}, Unhandled: true}, "a1", "")
		s.must(b.Resume(customers, "billing-watch"))
		if got := await.Receive(t, "a call", seen); got != "missed" {
			t.Errorf("the watcher got %q after the erasure, and was not told", got)
		}
	})
}
