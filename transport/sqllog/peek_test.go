package sqllog_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport/sqllog"
)

func TestPeekKeepsTheOrderOfRowsThatHaveMovedInTheTable(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetLog)
		tr := openQuiet(t, db, sqllog.WithPartitions(1))
		var want, got []string
		for n := range 20 {
			want = append(want, fmt.Sprint("a", n))
			check(t, tr.Publisher().Publish("orders", newMessage("a", want[n])))
		}
		if d.Name == dialect.Postgres { // an UPDATE moves a row, and a small table is read without its index
			_, err := db.Exec(`UPDATE seambus_log SET payload = payload WHERE position % 2 = 0; ANALYZE seambus_log`)
			check(t, err)
		}
		check(t, tr.Peek(t.Context(), "orders", "billing", func(msg *message.Message) { got = append(got, msg.UUID) }))
		if !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

func TestFollowShowsNewMessagesInOrderAndReportsALoss(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetLog)
		tr := openQuiet(t, db, sqllog.WithPartitions(2))
		send := func(name string, n int) (ids []string) {
			var all []*message.Message
			for i := range n {
				ids = append(ids, fmt.Sprint(name, i))
				all = append(all, newMessage("a", ids[i]))
			}
			check(t, tr.Publisher().Publish("orders", all...))
			return ids
		}
		// follow returns a function that reads until there is nothing new.
		follow := func() func(want []string, wantMissed bool) {
			read, stop, err := broker.Of(tr).Follow(t.Context(), "orders")
			check(t, err)
			t.Cleanup(stop)
			return func(want []string, wantMissed bool) {
				t.Helper()
				var got []string
				gotMissed := false
				for more := true; more; {
					messages, missed, err := read(t.Context())
					check(t, err)
					for _, msg := range messages {
						got = append(got, msg.UUID)
					}
					more, gotMissed = len(messages) > 0, gotMissed || missed
				}
				if !slices.Equal(got, want) || gotMissed != wantMissed {
					t.Fatalf("got %v and missed %t, want %v and %t", got, gotMissed, want, wantMissed)
				}
			}
		}
		beforeTheTopic := follow()
		beforeTheTopic(send("old", 2), false)
		shows := follow()
		shows(send("new", 450), false) // more than two pages
		late := send("late", 2)
		_, err := db.Exec(`DELETE FROM seambus_log WHERE message_uuid <> 'late1'`)
		check(t, err)
		shows(late[1:], true)
		shows(send("last", 1), false)
	})
}
