package outbox_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// eachPosition runs fn with an idle relay, which reads from the lowest pending row, and with one that
// has more than 100 rows in flight, which reads from its cursor.
func eachPosition(t *testing.T, fn func(t *testing.T, db *sql.DB, f *fake, box *outbox.Outbox)) {
	t.Helper()
	for _, inFlight := range []int{0, 200} {
		t.Run(fmt.Sprint(inFlight, " in flight"), func(t *testing.T) {
			t.Parallel()
			eachServer(t, func(t *testing.T, db *sql.DB) {
				f, called, release := newFake(), make(chan struct{}), make(chan struct{})
				f.onCall = func(_ context.Context, _ string, msgs []*message.Message) error {
					if transport.Key(msgs[0]) == "stuck" {
						called <- struct{}{}
						<-release
						return transport.ErrUnavailable
					}
					return nil
				}
				box := newBox(t, db, f, outbox.WithPoll(time.Second))
				start(t, t.Context(), box)
				t.Cleanup(func() { close(release) })
				if inFlight > 0 {
					record(t, box, keyed("stuck", inFlight)...)
					<-called
				}
				fn(t, db, f, box)
			})
		})
	}
}

// A transaction inserts a row. Before it commits, rows of other keys with higher numbers are
// published. Directly after the commit another row of the same key is recorded. It must not
// overtake the first one.
func TestALateCommitIsSentBeforeTheNextOfItsKey(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	eachPosition(t, func(t *testing.T, db *sql.DB, f *fake, box *outbox.Outbox) {
		rounds := testlevel.Size(10, 20, 200)
		for i := range rounds {
			n := 3 * i
			late := begin(t, db)
			check(t, box.Record(t.Context(), late, notes, note{Key: "a", N: 2*i + 1, ID: fmt.Sprintf("a-%d", 2*i+1)}))
			record(t, box, note{Key: "b", N: i + 1, ID: fmt.Sprintf("b-%d", i+1)})
			f.await(t, n+1) // the relay has read beyond the late row
			check(t, late.Commit())
			record(t, box, note{Key: "a", N: 2*i + 2, ID: fmt.Sprintf("a-%d", 2*i+2)})
			f.await(t, n+3)
		}
		wantOrder(t, perKey(f.all())["a"], "a", 2*rounds)
		wantOrder(t, perKey(f.all())["b"], "b", rounds)
	})
}

// The same with a transaction of more rows than the relay can remember numbers. Their order must be
// kept too.
func TestALateCommitOfVeryManyRowsKeepsTheirOrder(t *testing.T) {
	t.Parallel()
	eachPosition(t, func(t *testing.T, db *sql.DB, f *fake, box *outbox.Outbox) {
		const many = 6000
		late := begin(t, db)
		check(t, box.Record(t.Context(), late, notes, keyed("a", many)...))
		record(t, box, note{Key: "b", N: 1, ID: "b-1"})
		f.await(t, 1) // the relay has read beyond all of them
		check(t, late.Commit())
		record(t, box, note{Key: "a", N: many + 1, ID: fmt.Sprintf("a-%d", many+1)})
		f.await(t, many+2)
		wantOrder(t, perKey(f.all())["a"], "a", many+1)
	})
}

// Each round leaves out more numbers than the relay lists. The open transaction is that of another
// program, and its row keeps its number, as if the commit itself were slow.
func TestALateCommitIsSentFirstAfterManyUnusedNumbers(t *testing.T) {
	t.Parallel()
	eachPosition(t, func(t *testing.T, db *sql.DB, f *fake, box *outbox.Outbox) {
		const rounds = 6
		_, _ = db.Exec(`ALTER TABLE seambus_outbox DISABLE TRIGGER seambus_outbox_renumber`) // only PostgreSQL has it
		for i := range rounds {
			late, undone := begin(t, db), begin(t, db)
			_, err := late.Exec(fmt.Sprintf(foreignNote, "a", 2*i+1))
			check(t, err)
			for n := range 3 + 3*(i%2) { // more than 2,000, and more than 5,000
				_, err = undone.Exec(`INSERT INTO seambus_outbox (event_id, topic, type, payload) VALUES ` + thousandRows(n))
				check(t, err)
			}
			check(t, undone.Rollback())
			for n := 2*i + 1; n <= 2*i+2; n++ { // the second read checks the numbers
				record(t, box, note{Key: "b", N: n, ID: fmt.Sprint("b-", n)})
				f.await(t, n+2*i)
			}
			_, err = late.Exec(fmt.Sprintf(foreignNote, "a", 2*i+2)) // above the cursor
			check(t, errors.Join(err, late.Commit()))
			box.Committed()
			f.await(t, 4*i+4)
		}
		wantOrder(t, perKey(f.all())["a"], "a", 2*rounds)
	})
}

func thousandRows(n int) string {
	rows := make([]string, 1000)
	for i := range rows {
		rows[i] = fmt.Sprintf(`('undone-%d-%d', 'notes', 'note', '')`, n, i)
	}
	return strings.Join(rows, ", ")
}

// A relay that is busy from time to time looks only once for each missing number.
func TestRelayLooksOnceForMissingNumbers(t *testing.T) {
	t.Parallel()
	const waves, each = 10, 300
	d := dialecttest.Postgres(t)
	plain := d.Migrated(t, dialect.SetOutbox)
	queries, numbers := 0, int64(0)
	db := d.Hooked(t, dialecttest.Hooks{Before: func(_ context.Context, query string, args []driver.NamedValue) error {
		if strings.Contains(query, "WHERE NOT (state = 0") {
			after, _ := args[1].Value.(int64)
			upTo, _ := args[2].Value.(int64)
			queries, numbers = queries+1, numbers+upTo-after
		}
		return nil
	}})
	box := newBox(t, db, newFake())
	stop := start(t, t.Context(), box)
	for i := range waves {
		tx := begin(t, plain)
		check(t, box.Record(t.Context(), tx, notes, note{Key: "none"}))
		check(t, tx.Rollback()) // its number stays missing
		record(t, box, keyed(fmt.Sprint("k", i), each)...)
		await.Success(t, "all rows are marked", func() error {
			if n := count(t, plain, "state = 0"); n > 0 {
				return fmt.Errorf("%d rows are pending", n)
			}
			return nil
		})
	}
	check(t, stop())
	if most := int64(waves * (each + 1)); queries == 0 || numbers > most {
		t.Errorf("%d queries passed %d numbers, want at most %d", queries, numbers, most)
	}
}
