package inbox_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
)

// again returns another inbox on the same database.
func (b *bundle) again(t *testing.T, opts ...inbox.Option) *inbox.Inbox {
	t.Helper()
	in, err := inbox.New(b.db, opts...)
	if err != nil {
		t.Fatal(err)
	}
	return in
}

// restarted returns the inbox of the same group with other settings.
func (b *bundle) restarted(t *testing.T, opts ...inbox.Option) *inbox.Inbox {
	t.Helper()
	in := b.again(t, opts...)
	in.Middleware(group)
	return in
}

func sweep(t *testing.T, in *inbox.Inbox) {
	t.Helper()
	if _, err := in.Sweep(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// A dead letter is discarded when its retention is over. The discarded letter has a separate
// retention, which begins at that time.
func TestDeadLettersExpireAfterTheirRetention(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		put(t, b.in, dead(keyed("old", "k"), time.Now().Add(-90*24*time.Hour)))
		put(t, b.in, dead(keyed("new", "k"), time.Now()))
		states := func() (all string) {
			for _, p := range parked(t, b.in, inbox.Filter{}) {
				all += p.ID + " " + p.State + " "
			}
			return all
		}
		sweep(t, b.in)
		if got := states(); got != "old dead new dead " {
			t.Fatalf("by default: %s", got)
		}
		sweep(t, b.restarted(t, inbox.WithDeadLetterRetention(time.Hour)))
		if got := states(); got != "old discarded new dead " {
			t.Fatalf("after an hour: %s", got)
		}
		if notes, err := b.in.Audits(t.Context(), 0, 0); err != nil || len(notes) != 1 || notes[0].By != "seambus" || notes[0].ID != "old" {
			t.Errorf("the audit has %+v, %v", notes, err)
		}
		// A copy of the discarded event is still dropped.
		if err := b.handle(deliver(keyed("old", "k")), b.effect(t)); err != nil || b.effects(t) != 0 {
			t.Errorf("%d effects, %v", b.effects(t), err)
		}
		soon := b.restarted(t, inbox.WithDiscardedRetention(time.Second))
		await.Success(t, "the record is deleted", func() error {
			sweep(t, soon)
			if got := states(); got != "new dead " {
				return fmt.Errorf("parked are %s", got)
			}
			return nil
		})
	})
}

// The version of a key is needed while an id or a dead letter of the key is kept.
func TestVersionsOfSilentKeysExpire(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		for _, key := range []string{"silent", "dead", "live"} {
			if err := b.handle(deliver(versioned(key, key, 1<<63+5)), b.effect(t)); err != nil {
				t.Fatal(err)
			}
		}
		put(t, b.in, dead(keyed("letter", "dead"), time.Now()))
		mustExec(t, b.db, `DELETE FROM seambus_inbox WHERE partition_key <> 'live'`)
		versions := func() int { return one[int](t, b.db, `SELECT count(*) FROM seambus_versions`) }
		sweep(t, b.in)
		if n := versions(); n != 3 {
			t.Fatalf("by default %d versions are left, want 3", n)
		}
		sweep(t, b.restarted(t, inbox.WithVersionExpiry()))
		if n := versions(); n != 2 || one[int](t, b.db, `SELECT count(*) FROM seambus_versions WHERE partition_key = 'silent'`) != 0 {
			t.Errorf("%d versions are left, want those of the keys dead and live", n)
		}
	})
}

func TestRetentionsBelowASecondAreRefused(t *testing.T) {
	t.Parallel()
	b := newBundle(t, 1)
	for _, o := range []inbox.Option{inbox.WithDeadLetterRetention(time.Millisecond), inbox.WithDiscardedRetention(-time.Hour)} {
		if _, err := inbox.New(b.db, o); err == nil {
			t.Error("a wrong retention is accepted")
		}
	}
}
