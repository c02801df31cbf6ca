package inbox_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/metricstest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// The counts of the groups are those of the whole table, and stop at the limit.
func TestBacklogOfEachGroup(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		for _, state := range []string{inbox.StateHeld, inbox.StateDead} {
			db := d.Another(t).Migrated(t, dialect.SetInbox)
			in, err := inbox.New(db)
			if err != nil {
				t.Fatal(err)
			}
			fillParked(t, d.Name, db, 3000, state)
			asked := time.Now()
			want, err := in.Backlogs(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			got, err := in.GroupBacklogs(t.Context(), 10_000)
			if err != nil {
				t.Fatal(err)
			}
			for name, b := range got { // the age has grown between the two calls
				wantSince(t, "the second call by the age of "+name, asked.Add(b.Oldest-want[name].Oldest), asked)
			}
			if diff := cmp.Diff(want, got, cmpopts.IgnoreFields(inbox.Backlog{}, "Oldest")); diff != "" || len(got) != 2 {
				t.Errorf("%s: %d groups: %s", state, len(got), diff)
			}
			got, err = in.GroupBacklogs(t.Context(), 7)
			if b := got[group]; err != nil || b.HeldKeys != 7 || b.Dead["permanent"] != 7 {
				t.Errorf("%s: %+v, %v, want counts up to 7", state, b, err)
			}
		}
	})
}

func TestGaugesStopCountingAtMaxBacklog(t *testing.T) {
	testlevel.All(t)
	t.Parallel()
	db := dialecttest.SQLite(t).Migrated(t, dialect.SetInbox)
	in, err := inbox.New(db)
	if err != nil {
		t.Fatal(err)
	}
	fillParked(t, dialect.SQLite, db, inboxstore.MaxBacklog+parkedKeys+parkedRare+1, inbox.StateHeld)
	figures := metricstest.New(t)
	stop, err := in.Observe(figures)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = stop() }()
	figures.Want(t, `seambus_inbox_held_events{group="fulfillment"} 100000`)
}
