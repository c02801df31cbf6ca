package outbox_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// MySQL's old character set utf8 has no emoji, and the server refuses texts that contain one.
func TestTextThatTheConnectionCannotStore(t *testing.T) {
	t.Parallel()
	d := dialecttest.MySQL(t)
	d.Migrated(t, dialect.SetOutbox)
	address, _, _ := strings.Cut(d.DSN, "?")
	d.DSN = address + "?charset=utf8"
	db, f := d.Open(t), newFake()
	f.onOne = func(msg *message.Message) error {
		if transport.Key(msg) == "a" {
			return fmt.Errorf("policy «😀»: %w", transport.ErrRefused)
		}
		return nil
	}
	box := newBox(t, db, f)
	record(t, box, keyed("a", 2)...)
	start(t, t.Context(), box)
	await.That(t, "the row is failed", func() bool { return count(t, db, `state = 2 AND last_error LIKE '%U0001f600%'`) == 1 })
	record(t, box, keyed("b", 1)...)
	f.await(t, 1)
	op := newOperator(t, db)
	if n, err := op.Discard(t.Context(), outbox.Order{Filter: outbox.Filter{ID: "a-1"}, By: "Zoë", Why: "customer wrote 😀"}); n != 1 || err != nil {
		t.Errorf("discarded %d, %v", n, err)
	}
	notes, err := op.Audit(t.Context(), 0, 10)
	check(t, err)
	if len(notes) != 1 || notes[0].Why != `customer wrote \U0001f600` {
		t.Errorf("audit %+v", notes)
	}
}

// The database refuses to write one row, even with a simple error text. The relay must still
// publish the other rows and store other failures.
func TestRowThatCannotBeWrittenStopsNoOther(t *testing.T) {
	t.Parallel()
	db, f := openDB(t), newFake()
	f.onOne = func(msg *message.Message) error {
		if key := transport.Key(msg); key != "good" {
			return errors.Join(errors.New("about "+key), transport.ErrRefused)
		}
		return nil
	}
	box := newBox(t, db, f)
	_, err := db.Exec(`CREATE TRIGGER refuse BEFORE UPDATE ON seambus_outbox WHEN NEW.state = 2 AND NEW.partition_key = 'bad'
		BEGIN SELECT RAISE(ABORT, 'no'); END`)
	check(t, err)
	record(t, box, append(keyed("bad", 2), keyed("refused", 1)...)...)
	start(t, t.Context(), box)
	await.That(t, "the other failure is written", func() bool { return count(t, db, "state = 2 AND partition_key = 'refused'") == 1 })
	record(t, box, keyed("good", 1)...)
	await.That(t, "the good row is marked", func() bool { return count(t, db, "state = 3") == 1 })
	if n := count(t, db, "partition_key = 'bad' AND state IN (0, 1)"); n != 2 {
		t.Errorf("%d rows of the bad key wait, want 2", n)
	}
	_, err = db.Exec("DROP TRIGGER refuse")
	check(t, err)
	await.That(t, "the bad row is failed", func() bool { return count(t, db, "state = 2 AND partition_key = 'bad'") == 1 })
}
