package sqllog_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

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
