package inbox_test

import (
	"errors"
	"testing"

	"github.com/seambus/seambus/inbox"
)

func TestDiscardIncludesOnlyTheSelectedBlockedEvents(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		for _, key := range []string{"a", "b", "c"} {
			b.die(t, key+"0", key, "bad data", 0)
			b.wait(t, key+"1", key)
			b.wait(t, key+"2", key)
		}
		discard := func(o inbox.Order, wantBlocked int) {
			t.Helper()
			o.By, o.Why = "ada", "test"
			if out, err := b.in.Discard(t.Context(), o); err != nil || out.Done != 1 || out.Blocked != wantBlocked || len(out.Refused) > 0 {
				t.Fatalf("Discard = %+v, %v, want 1 dead letter and %d blocked events", out, err, wantBlocked)
			}
		}
		dead := b.selected(t, inbox.Filter{State: inbox.StateDead, Key: "a"}, "")
		previewed, err := b.in.SelectBlocked(t.Context(), dead.Sequences, inbox.Filter{}, "")
		if err != nil {
			t.Fatal(err)
		}
		b.wait(t, "a3", "a")
		if _, err := b.in.SelectBlocked(t.Context(), dead.Sequences, inbox.Filter{ID: "a1"}, previewed.Seal); !errors.Is(err, inbox.ErrChanged) {
			t.Errorf("SelectBlocked with the token of another selection = %v, want ErrChanged", err)
		}
		confirmed, err := b.in.SelectBlocked(t.Context(), dead.Sequences, inbox.Filter{}, previewed.Seal)
		if err != nil {
			t.Fatal(err)
		}
		discard(inbox.Order{Filter: dead.Filter, Blocked: &confirmed.Filter, DryRun: true}, 2)
		discard(inbox.Order{Filter: dead.Filter, Blocked: &confirmed.Filter}, 2)
		discard(inbox.Order{Filter: inbox.Filter{Key: "b"}}, 0)
		// The events of b are no longer blocked, so the empty filter must not match them.
		discard(inbox.Order{Filter: inbox.Filter{Key: "c"}, Blocked: &inbox.Filter{}, Erase: true}, 2)

		b.wait(t, "a1", "a") // a late duplicate
		b.wait(t, "c3", "c")
		b.wantListed(t, inbox.Filter{State: inbox.StateDiscarded}, "a0 a1 a2 b0 c0 c1 c2")
		b.wantListed(t, inbox.Filter{State: inbox.StateWaiting}, "b1 b2 a3")
		if audits, err := b.in.Audits(t.Context(), 0, 100); err != nil || len(audits) != 7 {
			t.Errorf("%d audit entries, %v, want one per discarded event", len(audits), err)
		}
	})
}
