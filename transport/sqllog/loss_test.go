package sqllog_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/db/failover"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
)

func losses(tr *sqllog.Transport) (found []transport.Incident) {
	for _, i := range tr.Incidents() {
		if i.Kind == transport.Loss {
			found = append(found, i)
		}
	}
	return found
}

func awaitLoss(t *testing.T, tr *sqllog.Transport, group, text string) {
	t.Helper()
	await.That(t, "a loss is reported", func() bool { return losses(tr) != nil })
	if got := losses(tr); len(got) != 1 || got[0].Topic != "orders" || got[0].Group != group || !strings.Contains(got[0].Error(), text) {
		t.Errorf("got %v, want one loss of group %q with %s", got, group, text)
	}
}

func TestPublisherReportsMessagesLostInAFailover(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		d, failOver := dialecttest.Replaceable(t, d)
		tr := openQuiet(t, d.Migrated(t, dialect.SetLog))
		check(t, tr.Publisher().Publish("orders", newMessage("a", "kept")))
		check(t, failOver())
		check(t, tr.Publisher().Publish("orders", newMessage("a", "lost")))
		undo := []string{`DELETE FROM seambus_log WHERE position = 1`}
		if d.Name == dialect.MySQL {
			undo = append(undo, `UPDATE seambus_log_partitions SET next = 1`)
		}
		check(t, failOver(undo...))
		check(t, tr.Publisher().Publish("orders", newMessage("a", "new")))
		awaitLoss(t, tr, "", `"lost" at position 1`)
	})
}

func TestFailoverOfAnInboxOnAnotherServerIsReported(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		other, failOver := dialecttest.Replaceable(t, d.Another(t))
		in, err := inbox.New(other.Migrated(t, dialect.SetInbox))
		check(t, err)
		tr := openQuiet(t, d.Migrated(t, dialect.SetLog))
		check(t, tr.Publisher().Publish("orders", versions(2)...))
		out := subscribe(t, tr, "orders", "billing")
		first := next(t, out)
		check(t, handleIn(in, first))
		first.Ack()
		check(t, failOver())
		if err := handleIn(in, next(t, out)); !errors.Is(err, failover.ErrOtherServer) {
			t.Fatalf("got %v, want %v", err, failover.ErrOtherServer)
		}
		receive(t, out, "1")
		check(t, handleIn(in, next(t, out)))
		awaitLoss(t, tr, "billing", "the inbox is on another database server")
	})
}

func TestMessagesDeletedBeforeTheGroupReadThemAreReported(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetLog)
		tr := openQuiet(t, db, sqllog.WithCommitInterval(50*time.Millisecond))
		check(t, tr.Publisher().Publish("orders", versions(4)...))
		_, err := db.ExecContext(t.Context(), `DELETE FROM seambus_log WHERE position IN (1, 2)`)
		check(t, err)
		out := subscribe(t, tr, "orders", "billing")
		receive(t, out, "1")
		receive(t, out, "4")
		awaitLoss(t, tr, "billing", "positions 1 to 2 of partition 0")
	})
}

func TestStallIsReportedWithItsCause(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := dialecttest.SQLite(t).Open(t)
		db.SetMaxOpenConns(1)
		tr := openQuiet(t, db, sqllog.WithLease(sqllog.DefaultLease))
		subscribe(t, tr, "orders", "billing")
		after := func(statement string, seconds int) string {
			_, err := db.ExecContext(t.Context(), statement)
			check(t, err)
			for range seconds {
				_ = tr.Publisher().Publish("orders", newMessage("a", "1")) // the incidents have its error
				await.Virtual(time.Second)
			}
			return fmt.Sprint(tr.Incidents())
		}
		got := after(`ALTER TABLE seambus_log_partitions RENAME TO away`, 40)
		for _, want := range []string{"cannot publish", "cannot receive", "cannot look", "no such table"} {
			if !strings.Contains(got, want) {
				t.Errorf("got %s, want %q", got, want)
			}
		}
		if got := after(`ALTER TABLE away RENAME TO seambus_log_partitions`, 2); got != "[]" {
			t.Errorf("after the stall got %s", got)
		}
	})
}
