package sqllog_test

import (
	"errors"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
)

// receiveUntil acks messages until want has come.
func receiveUntil(t *testing.T, out <-chan *message.Message, want string) {
	t.Helper()
	for got := ""; got != want; {
		msg := await.Receive(t, "message "+want+" comes", out)
		got = msg.UUID
		msg.Ack()
	}
}

// An operator empties tables while a program runs. Every message that is published afterwards must
// reach the running group and one that was stopped meanwhile, without a restart.
func TestEmptiedTablesAreFilledAgain(t *testing.T) {
	t.Parallel()
	const messages, partitions, groups, positions, members = "seambus_log", "seambus_log_partitions", "seambus_log_groups", "seambus_log_positions", "seambus_log_members"
	for name, tables := range map[string][]string{
		"all tables": {messages, partitions, groups, positions, members},
		"messages":   {messages},
		"partitions": {partitions},
		"groups":     {groups, positions, members},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
				db := d.Migrated(t, dialect.SetLog)
				open := func() *sqllog.Transport {
					tr, err := sqllog.New(t.Context(), db, sqllog.WithPartitions(2), sqllog.WithLease(time.Second), sqllog.WithPoll(10*time.Millisecond),
						sqllog.WithCommitInterval(10*time.Millisecond), sqllog.WithLogger(logger()))
					check(t, err)
					t.Cleanup(func() { check(t, tr.Close()) })
					return tr
				}
				publisher := open().Publisher()
				publish := func(id string) {
					t.Helper()
					err := publisher.Publish("orders", newMessage("a", id))
					if errors.Is(err, transport.ErrUnavailable) { // an outbox tries again
						err = publisher.Publish("orders", newMessage("a", id))
					}
					check(t, err)
				}
				running, stopped := subscribe(t, open(), "orders", "billing"), open()
				mail := subscribe(t, stopped, "orders", "mail")
				for _, id := range []string{"1", "2", "3"} {
					publish(id)
					receiveUntil(t, running, id) // copies come first if a busy machine has let the short lease end
					receiveUntil(t, mail, id)
				}
				check(t, stopped.Close())

				tx, err := db.BeginTx(t.Context(), nil)
				check(t, err)
				for _, table := range tables {
					_, err := tx.Exec(`DELETE FROM ` + table)
					check(t, err)
				}
				check(t, tx.Commit())
				for _, id := range []string{"4", "5", "6", "7"} {
					publish(id)
				}
				receiveUntil(t, running, "4")
				receiveUntil(t, running, "7")
				mail = subscribe(t, open(), "orders", "mail")
				receiveUntil(t, mail, "4")
				receiveUntil(t, mail, "7")
			})
		})
	}
}
