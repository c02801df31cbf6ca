package outboxstore_test

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	store "github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/internal/store/scan"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestEventsPublishedByHandAreFoundByTopicSourceAndID(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db, o := newOutbox(t, d)
		check(t, o.Audit.NotePublished(t.Context(), "orders", "shop", []string{"a", "ä'?"}))
		check(t, o.Audit.NotePublished(t.Context(), "mails", "shop", []string{"b"}))
		r, err := store.OpenReader(t.Context(), db, dialect.DefaultPrefix, time.Time{})
		check(t, err)
		want := map[scan.Identity]bool{
			{Source: "shop", ID: "a"}: true, {Source: "shop", ID: "ä'?"}: true, {Source: "shop", ID: "b"}: false, {Source: "billing", ID: "a"}: false,
		}
		got := make(map[scan.Identity]bool)
		check(t, r.FindPublishedByHand(t.Context(), "orders", slices.Collect(maps.Keys(want)), got))
		if !maps.Equal(got, want) {
			t.Errorf("got %v", got)
		}
	})
}
