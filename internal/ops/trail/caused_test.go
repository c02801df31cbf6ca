package trail

import (
	"testing"
	"time"

	_ "modernc.org/sqlite" // the driver

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
)

// lastBefore finds where the rows since a time begin, with few statements, even if numbers are missing
// and if the rows are not spread evenly. It may return a few hundred rows too many, but never too few.
func TestRowsSinceATime(t *testing.T) {
	t.Parallel()
	db := dialecttest.SQLite(t).Migrated(t, dialect.SetOutbox)
	began := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	const rows = 20_000
	// Row n was recorded n seconds after began, the second half only a millisecond after each other.
	_, err := db.Exec(`WITH RECURSIVE s(n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM s WHERE n < ?1 - 1)
INSERT INTO seambus_outbox (seq, event_id, topic, type, state, created_at)
SELECT n + 1 + CASE WHEN n > 3000 THEN 1000000 ELSE 0 END, n, 'orders', 'order.placed', 3,
  ?2 + CASE WHEN n < ?1 / 2 THEN n * 1000000 ELSE ?1 / 2 * 1000000 + (n - ?1 / 2) * 1000 END FROM s`, rows, began.UnixMicro())
	if err != nil {
		t.Fatal(err)
	}
	box, err := outbox.NewOperator(db)
	if err != nil {
		t.Fatal(err)
	}
	for seconds, want := range map[int]int{-5: rows, 0: rows, 1000: rows - 1000, 5000: rows - 5000, 9999: rows/2 + 1, 10_005: rows/2 - 5000, 10_010: 0} {
		after, some, err := lastBefore(t.Context(), rowsOf{box: box}, began.Add(time.Duration(seconds)*time.Second))
		if err != nil || some != (want > 0) {
			t.Fatalf("since %d s: %v, %v", seconds, some, err)
		}
		var found int
		if err := db.QueryRow(`SELECT count(*) FROM seambus_outbox WHERE seq > ?`, after).Scan(&found); err != nil {
			t.Fatal(err)
		}
		if some && (found < want || found > want+2*nearby) {
			t.Errorf("since %d s: %d rows, want %d", seconds, found, want)
		}
	}
}

// Handlers record events in the transaction that the inbox remembers. So only the rows of that time
// are searched for what an event has caused.
func TestOnlyRowsOfTheHandlingTimeAreSearched(t *testing.T) {
	t.Parallel()
	at := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	e := &Event{seen: at, Steps: []Step{
		{Time: at, Service: "shop", What: Recorded}, {Time: at.Add(time.Hour), Service: "shipping", What: Handled},
		{Time: at.Add(5 * time.Hour), Service: "shipping", What: Handled}, {What: Waiting},
	}}
	for service, want := range map[string][2]time.Duration{
		"shipping": {time.Hour - clockMargin, 5*time.Hour + longHandler},
		"shop":     {-clockMargin, 5*time.Hour + untracked + longHandler}, // its handlers may have no inbox
	} {
		wantFrom, wantTo := at.Add(want[0]), at.Add(want[1])
		if from, to := e.causing(service); !from.Equal(wantFrom) || !to.Equal(wantTo) {
			t.Errorf("%s: %v to %v, want %v to %v", service, from, to, wantFrom, wantTo)
		}
	}
	if from, to := new(Event).causing("shop"); !from.IsZero() || !to.IsZero() {
		t.Errorf("without any time: %v to %v, want no limits", from, to)
	}
}
