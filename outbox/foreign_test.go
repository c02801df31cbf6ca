package outbox_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// The table must refuse rows that the relay cannot read, because one such row would stop the relay.
func TestUnreadableRowsAreRefusedByTheTable(t *testing.T) {
	t.Parallel()
	everywhere := map[string][]string{
		"shard": {"1024", "-2"}, "state": {"5", "-1"}, "generation": {"-1"}, "attempts": {"-1", "2147483647"}, "payload": {"NULL"}, "metadata": {"NULL"},
	}
	times := map[dialect.Name][]string{
		dialect.SQLite:   {"-1", "9223372036854775807", "'2026-01-01'"},
		dialect.Postgres: {"'infinity'", "'-infinity'", "'294276-12-31'", "'4713-01-01 BC'"},
		dialect.MySQL:    {"'0000-00-00'", "'0001-01-01'"},
	}
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetOutbox)
		ids := 0
		refused := func(column, value string) {
			t.Helper()
			payload, bytes := "payload, ", "'{}', "
			if column == "payload" {
				payload, bytes = "", ""
			}
			ids++ // otherwise the row could be refused as a duplicate
			_, err := db.Exec(fmt.Sprintf("INSERT INTO seambus_outbox (event_id, topic, type, partition_key, %s%s) VALUES ('%d', 'notes', 'x', 'a', %s%s)",
				payload, column, ids, bytes, value))
			if err == nil {
				t.Errorf("%s = %s was taken", column, value)
			}
		}
		for column, values := range everywhere {
			for _, value := range values {
				refused(column, value)
			}
		}
		if d.Name != dialect.MySQL { // MySQL allows no check constraint on an AUTO_INCREMENT column
			refused("seq", "-5")
		}
		for _, value := range times[d.Name] {
			refused("created_at", value)
			if d.Name != dialect.SQLite {
				refused("available_at", value)
			}
		}
	})
}

func TestBrokenForeignRowsAreFailedOnEveryDatabase(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetOutbox)
		never := "'9999-12-31 23:59:59'"
		if d.Name == dialect.SQLite {
			never = "253402300799000000"
		}
		_, err := db.Exec(`INSERT INTO seambus_outbox (event_id, topic, type, partition_key, payload, metadata, available_at, generation) VALUES
			('', 'notes', 'x', 'a', '', '', ` + never + `, 0), ('never', 'notes', 'x', 'b', '', '', ` + never + `, 0)`)
		check(t, err)
		_, err = db.Exec(`INSERT INTO seambus_outbox (event_id, topic, type, partition_key, payload, metadata, generation, aggregate_version) VALUES
			('no type', 'notes', '', 'c', '', '', 0, 1), ('no topic', '', 'x', 'd', '', '', 0, 1), ('no json', 'notes', 'x', 'e', '', 'no json', 0, 1),
			('a list', 'notes', 'x', 'f', '', '[1]', 0, 1), ('null', 'notes', 'x', 'g', '', 'null', 2, 1), ('good', 'notes', 'x', 'h', '{}', '', 0, 1)`)
		check(t, err)
		f := newFake()
		start(t, t.Context(), newBox(t, db, f, outbox.WithPoll(quick)))
		f.await(t, 2)
		await.That(t, "four are failed, two wait, two are sent", func() bool {
			return count(t, db, "state = 2 AND error_class = 'contract' AND last_error <> ''") == 4 && count(t, db, "state = 1") == 2 && count(t, db, "state = 3") == 2
		})
		if got := len(f.all()); got != 2 {
			t.Errorf("sent %v, want null and good", f.ids())
		}
	})
}

// The table cannot or should not refuse some strange rows: the highest sequence number, a date with
// month zero, a very high number of attempts. The relay must continue with the other rows.
func TestStrangeForeignRowsDoNotStopTheRelay(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetOutbox)
		f, failed := newFake(), false
		f.onOne = func(m *message.Message) error {
			if m.UUID == "tried" && !failed {
				failed = true
				return errors.New("not now")
			}
			return nil
		}
		box := newBox(t, db, f, outbox.WithPoll(quick), outbox.WithBackoff(quick, quick))
		start(t, t.Context(), box)
		insert := func(columns, values string) {
			t.Helper()
			_, err := db.Exec("INSERT INTO seambus_outbox (topic, type, partition_key, payload, event_id, " + columns + ") VALUES ('notes', 'x', 'a', '{}', " + values + ")")
			check(t, err)
		}
		insert("attempts", "'tried', 1000000000")
		want := 3
		if d.Name == dialect.MySQL {
			c, err := db.Conn(t.Context())
			check(t, err)
			for _, text := range []string{
				"SET sql_mode = ''", // MySQL refuses such a date by default
				"INSERT INTO seambus_outbox (topic, type, partition_key, payload, event_id, created_at) VALUES ('notes', 'x', 'a', '{}', 'dated', '2024-00-00')",
				"SET sql_mode = DEFAULT",
			} {
				_, err := c.ExecContext(t.Context(), text)
				check(t, err)
			}
			check(t, c.Close())
			want++
		}
		f.await(t, want-2)
		record(t, box, keyed("b", 1)...)
		f.await(t, want-1)
		insert("seq", "'last', 9223372036854775807")
		f.await(t, want)
		if d.Name != dialect.MySQL { // on MySQL no number is left for another row
			record(t, box, keyed("c", 1)...)
			f.await(t, want+1)
		}
		await.That(t, "all are marked", func() bool { return count(t, db, "state <> 3") == 0 })
	})
}

// The relay has read rows, and then it cannot write to them. While many other rows are in flight, it
// does not read from the beginning. It must still send these rows before later ones of their key.
func TestRowsThatCouldNotBeAdoptedKeepTheirOrder(t *testing.T) {
	t.Parallel()
	db, f, log := openDB(t), newFake(), new(journal)
	release := make(chan struct{})
	f.onCall = func(_ context.Context, _ string, msgs []*message.Message) error {
		if transport.Key(msgs[0]) != "a" {
			<-release
		}
		return nil
	}
	box := newBox(t, db, f, logged(log), outbox.WithWorkers(200), outbox.WithPoll(time.Minute))
	start(t, t.Context(), box)
	for i := range 150 {
		record(t, box, keyed(fmt.Sprint("slow", i), 1)...)
	}
	await.That(t, "all rows are in flight", func() bool { return box.Stats().InFlight == 150 })
	insert := func(id string) {
		t.Helper()
		_, err := db.Exec("INSERT INTO seambus_outbox (topic, type, partition_key, payload, event_id) VALUES ('notes', 'x', 'a', '{}', ?)", id)
		check(t, err)
		box.Committed()
	}
	_, err := db.Exec(`CREATE TRIGGER refuse BEFORE UPDATE OF shard ON seambus_outbox BEGIN SELECT RAISE(ABORT, 'not now'); END`)
	check(t, err)
	insert("first")
	await.That(t, "the relay cannot write", func() bool { return strings.Contains(log.String(), "not now") })
	_, err = db.Exec(`DROP TRIGGER refuse`)
	check(t, err)
	insert("second")
	f.await(t, 2)
	close(release)
	f.await(t, 152)
	if got := perKey(f.all())["a"]; !slices.Equal(got, []string{"first", "second"}) {
		t.Errorf("sent %q, want the first one first", got)
	}
}
