package inbox_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// eachServerClaim runs a test on each server, and on MariaDB also with the statements for MySQL.
func eachServerClaim(t *testing.T, fn func(*testing.T, dialecttest.Database)) {
	t.Helper()
	dialecttest.EachServer(t, fn)
	t.Run("without blocks", func(t *testing.T) {
		d := dialecttest.MySQL(t)
		if !strings.Contains(one[string](t, d.Migrated(t, dialect.SetInbox), `SELECT version()`), "MariaDB") {
			t.Skip("only MariaDB has blocks")
		}
		d.DSN += "&sql_mode='ORACLE,STRICT_ALL_TABLES'"
		fn(t, d)
	})
}

func TestWaitingCopyDoesNotStopOtherGroups(t *testing.T) {
	atEachLevel(t, dialecttest.EachServer, func(t *testing.T, b *bundle) {
		// InnoDB also locks the gap before the awaited id, so the other group's name sorts after it.
		other := b.in.Middleware("warehouse " + t.Name())(b.effect(t))
		for _, e := range []event.Envelope{keyed(event.NewID(), "a"), keyed(event.NewID(), ""), versioned(event.NewID(), "b", 1)} {
			var wg sync.WaitGroup
			meanwhile := sync.OnceFunc(func() {
				b.untilItWaits(t, &wg, func() { noError(t, b.handle(deliver(e), b.effect(t))) })
				_, err := other(deliver(e))
				noError(t, err)
			})
			noError(t, b.handle(deliver(e), func(*message.Message) ([]*message.Message, error) {
				meanwhile()
				return nil, nil
			}))
			wg.Wait()
		}
		wantStats(t, b.in, inbox.Stats{Handled: 6, Duplicates: 3})
	})
}

// A later release may migrate the tables while this one runs.
func TestPreparedClaimsWorkAfterAMigration(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		b.db.SetMaxOpenConns(1)
		noError(t, b.handle(deliver(versioned("e1", "a", 1)), b.effect(t)))
		for _, table := range []string{"seambus_inbox", "seambus_parked", "seambus_held", "seambus_versions"} {
			mustExec(t, b.db, `ALTER TABLE `+table+` ADD COLUMN later INTEGER`)
		}
		for _, id := range []string{"e2", "e3", "e1"} {
			noError(t, b.handle(deliver(versioned(id, "a", 2)), b.effect(t)))
		}
		wantStats(t, b.in, inbox.Stats{Handled: 3, Duplicates: 1})
	})
}

func TestPlanForAnEmptyTableFindsParkedEventsByID(t *testing.T) {
	t.Parallel()
	db := dialecttest.Postgres(t).Migrated(t, dialect.SetInbox)
	db.SetMaxOpenConns(1)
	// Of two indexes with the same cost the planner takes the newer one.
	mustExec(t, db, `CREATE INDEX newer ON seambus_parked (grp, source, event_id); ANALYZE seambus_parked`)
	in, err := inbox.New(db)
	if err != nil {
		t.Fatal(err)
	}
	for i := range 20 { // a session keeps a plan after five calls
		var msgs []*message.Message
		for key := range 1 + i%2 {
			msgs = append(msgs, deliver(keyed(event.NewID(), fmt.Sprint(key))))
		}
		noError(t, in.Batch(t.Context(), group, msgs, func(ctx context.Context, _ []*message.Message) error {
			var scans int
			err := inbox.Tx(ctx).QueryRowContext(ctx, `SELECT pg_stat_get_xact_numscans(CAST('seambus_parked_id' AS regclass))`).Scan(&scans)
			if scans < len(msgs) {
				t.Errorf("the claim of %d events has used the index on ids %d times", len(msgs), scans)
			}
			return err
		}))
	}
}
