package pgxbus_test

import (
	"context"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/seambus/seambus/event"
)

func TestRemedyOfTheLogPreventsDeadlocksOfCounters(t *testing.T) {
	t.Parallel()
	log := countInTwoProcesses(t, "SELECT 1")
	remedy := regexp.MustCompile(`batches are deadlocking.* remedy=".*: (SELECT [^"]*)"`).FindStringSubmatch(log)
	if remedy == nil {
		t.Fatalf("the log names no statement against the deadlock:\n%s", log)
	}
	if log := countInTwoProcesses(t, remedy[1]); strings.Contains(log, "deadlock") {
		t.Errorf("the batches deadlock with %s:\n%s", remedy[1], log)
	}
}

// countInTwoProcesses lets two batches change two counters in opposite orders, and returns the log. Each event queues
// the statement first before it counts. After its first counter a batch waits until both batches wait.
func countInTwoProcesses(t *testing.T, first string) (log string) {
	t.Helper()
	one := newShop(t, "")
	other := &shop{t: t, db: one.db, topic: event.NewTopic("other-orders", placed{}), calls: make(map[int]int)}
	one.exec(`CREATE TABLE counters AS SELECT generate_series(0, 1) AS id, 0 AS total; CREATE TABLE barrier AS SELECT 1 AS id`)
	barrier, err := one.db.BeginTx(t.Context(), nil)
	one.check(err)
	defer barrier.Rollback()
	_, err = barrier.ExecContext(t.Context(), `SELECT FROM barrier FOR UPDATE`)
	one.check(err)

	var releases []func()
	for i, s := range []*shop{one, other} {
		s.more = func(_ context.Context, _ placed, q *pgx.Batch) error {
			q.Queue(first)
			// The batch's own effects tell the event's place in the batch.
			q.Queue(`UPDATE counters SET total = total + 1 WHERE id = ($1 + (SELECT count(*) FROM effects WHERE n > 0)) % 2`, i)
			q.Queue(`SELECT FROM barrier FOR SHARE`)
			return nil
		}
		releases = append(releases, s.inOneBatch(2))
	}
	one.await(`SELECT count(*) FROM pg_stat_activity WHERE application_name = current_schema() AND wait_event_type = 'Lock'`, 2)
	one.check(barrier.Rollback())
	for _, release := range releases {
		release()
	}
	one.await(effects, 6)
	one.want(`SELECT sum(total) FROM counters`, 4)
	return one.log.String() + other.log.String()
}
