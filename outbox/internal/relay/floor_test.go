package relay

import (
	"database/sql"
	"fmt"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	store "github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// idleRelay is an idle relay on PostgreSQL. The test decides when the relay polls, and which rows it has read.
type idleRelay struct {
	*runner
	t  *testing.T
	db *sql.DB
}

func newIdleRelay(t *testing.T) idleRelay {
	db := dialecttest.Postgres(t).Migrated(t, dialect.SetOutbox)
	s, err := store.Open(t.Context(), db, dialect.DefaultPrefix, store.Patience)
	if err != nil {
		t.Fatal(err)
	}
	r := &runner{Relay: &Relay{store: s, notifier: notifier{created: time.Now()}}, tasks: new(tasks)}
	r.connect(nil, nil)
	r.scheduler.polledAt = r.created
	return idleRelay{r, t, db}
}

func (p idleRelay) execute(statement string) {
	if _, err := p.db.Exec(statement); err != nil {
		p.t.Fatal(err)
	}
}

func (p idleRelay) insert(pending int) {
	p.execute(fmt.Sprintf(`INSERT INTO seambus_outbox (event_id, topic, type, partition_key, shard)
SELECT 'e' || n, 'notes', 'note.taken', 'key', 0 FROM generate_series(1, %d) n`, pending))
}

// findsRow polls once, at this time after the relay's start.
func (p idleRelay) findsRow(after time.Duration) bool {
	p.pipelines[0].reader.cursor.slowStart = false // the machine's speed must not decide whether it polls
	nothingPending, err := p.pollIdle(p.t.Context(), p.created.Add(after))
	if err != nil {
		p.t.Fatal(err)
	}
	return !nothingPending
}

func TestRowThatIsMadePendingByHandIsFoundInFiveMinutes(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	p := newIdleRelay(t)
	p.insert(300)
	p.execute(`UPDATE seambus_outbox SET state = 3`)
	if p.findsRow(0) {
		t.Fatal("a poll finds a row, but all are published")
	}
	p.execute(`UPDATE seambus_outbox SET state = 0 WHERE event_id = 'e1'`)
	if p.findsRow(time.Minute) {
		t.Fatal("the polls have no floor above the row, so the test proves nothing")
	}
	if !p.findsRow(5*time.Minute + time.Second) {
		t.Error("after five minutes the polls still leave out the row")
	}
}

func TestFloorPassesDeletedRowsThatWerePendingAtAnEarlierTry(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		firstTry bool
		deleted  string // before the try
	}{
		"the highest rows are deleted first": {false, "seq <> 10"},
		"the first try of the relay":         {true, "seq < 10"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newIdleRelay(t)
			if !c.firstTry {
				p.findsRow(0)
			}
			p.insert(300)
			p.floor.saw(300)
			p.execute(`DELETE FROM seambus_outbox WHERE ` + c.deleted)
			if !p.findsRow(time.Minute) || p.floor.seq != 9 {
				t.Fatalf("the floor is %d, want it just below the pending row 10", p.floor.seq)
			}
			p.execute(`DELETE FROM seambus_outbox`)
			if p.findsRow(2*time.Minute) || p.floor.seq != 300 {
				t.Errorf("the floor is %d, want it at the last deleted row, 300", p.floor.seq)
			}
		})
	}
}

// afterSetval returns a relay whose floor is above the next numbers. One minute has passed.
func afterSetval(t *testing.T) idleRelay {
	p := newIdleRelay(t)
	p.findsRow(0)
	p.insert(300)
	p.floor.saw(300)
	p.execute(`DELETE FROM seambus_outbox`)
	if p.findsRow(time.Minute) || p.floor.seq != 300 {
		t.Fatalf("the floor is %d, so the test proves nothing", p.floor.seq)
	}
	p.execute(`SELECT setval('seambus_outbox_seq_seq', 1)`)
	return p
}

func TestNumbersThatAreSetBackByHandDelayRowsOnlyOnce(t *testing.T) {
	t.Parallel()
	p := afterSetval(t)
	p.insert(1)
	if !p.findsRow(7 * time.Minute) {
		t.Fatal("after five minutes the polls still leave out the row")
	}
	p.execute(`DELETE FROM seambus_outbox`)
	if p.findsRow(8 * time.Minute) {
		t.Fatal("a poll finds a row, but the table is empty")
	}
	p.insert(1)
	if !p.findsRow(9 * time.Minute) {
		t.Errorf("the floor has returned to %d, and the polls leave out the next row", p.floor.seq)
	}
}

func TestNumbersThatAreSetBackWithTheManualsStatementDelayNoRow(t *testing.T) {
	t.Parallel()
	p := afterSetval(t)
	p.execute(`UPDATE seambus_outbox_locks SET changes = changes + 1 WHERE name = 'operator'`)
	p.findsRow(2 * time.Minute) // drops the floor
	if p.findsRow(3 * time.Minute) {
		t.Fatal("a poll finds a row, but the table is empty")
	}
	p.insert(1)
	if !p.findsRow(4 * time.Minute) {
		t.Errorf("the floor has returned to %d, and the polls leave out the next row", p.floor.seq)
	}
}
