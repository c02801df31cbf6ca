package inbox_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// These letters do not hold their keys, so a redrive must look for later events. The group has handled
// thousands of events of one other key since, which makes a scan look cheap to a planner.
func TestOrdersDoNotReadTheIDsOfOtherKeys(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetInbox)
		db.SetMaxOpenConns(1)
		in, err := inbox.New(db)
		if err != nil {
			t.Fatal(err)
		}
		const calls = 8 // PostgreSQL may change a plan after five
		for n := range 4 * calls {
			put(t, in, dead(keyed(fmt.Sprint("e", n), fmt.Sprint(n)), time.Now()))
		}
		next := 0
		reads := func(give func(context.Context, inbox.Order) (inbox.Outcome, error)) int64 {
			return d.CostOf(t, db, func() {
				o := fixed
				o.Filter.ID = fmt.Sprint("e", next)
				if out, err := give(t.Context(), o); err != nil || out.Done != 1 {
					t.Fatalf("%+v, %v", out, err)
				}
				next++
			}).Reads
		}
		addIDs := func(source string, n int) {
			d.Exec(t, db, `INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, handled_at)
SELECT $1, $2, concat('later ', n), 'orders', 'busy', {now} FROM `+dialecttest.Numbers(n), group, source)
			d.Analyze(t, db)
		}
		addIDs("first", 10)
		few := reads(in.Redrive) + reads(in.Discard)
		addIDs("second", 10_000)
		if many := reads(in.Redrive) + reads(in.Discard); many > few+50 {
			t.Errorf("%d reads behind 10,000 ids, and %d behind 10", many, few)
		}
	})
}
