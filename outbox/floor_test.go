package outbox_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
)

// idleRelay is a relay on PostgreSQL that nothing wakes, so only its polls find rows.
type idleRelay struct {
	db     *sql.DB
	broker *fake

	mu        sync.Mutex
	lockReads int
	polls     int
	poll      string // the latest one
	pollArgs  []any
}

func startIdleRelay(t *testing.T, opts ...outbox.Option) *idleRelay {
	d := dialecttest.Postgres(t)
	r := &idleRelay{db: d.Migrated(t, dialect.SetOutbox), broker: newFake()}
	db := d.Hooked(t, dialecttest.Hooks{Before: func(_ context.Context, text string, args []driver.NamedValue) error {
		r.mu.Lock()
		defer r.mu.Unlock()
		switch {
		case strings.Contains(text, "pg_locks"):
			r.lockReads++
		case strings.Contains(text, "(SELECT min(due_at) FROM"), strings.Contains(text, "SELECT min(seq) FROM seambus_outbox WHERE state = 0"):
			r.polls++
			r.poll, r.pollArgs = text, nil
			for _, arg := range args {
				r.pollArgs = append(r.pollArgs, arg.Value)
			}
		}
		return nil
	}})
	start(t, t.Context(), newBox(t, db, r.broker, append(opts, outbox.WithLeaseTTL(time.Hour), outbox.WithPoll(20*time.Millisecond))...))
	await.That(t, "the relay is idle", func() bool { return r.seen(func() bool { return strings.Contains(r.poll, "min(due_at)") }) })
	return r
}

func (r *idleRelay) seen(condition func() bool) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return condition()
}

func insertRows(name string, n int) string {
	return fmt.Sprintf(`INSERT INTO seambus_outbox (event_id, topic, type, partition_key, shard)
SELECT '%s-' || n, 'notes', 'note.taken', 'key-' || n, 0 FROM generate_series(1, %d) n`, name, n)
}

// publish inserts n rows, and waits until they are marked.
func (r *idleRelay) publish(t *testing.T, n int) {
	execute(t, r.db, insertRows("old", n))
	await.That(t, "all rows are marked", func() bool { return count(t, r.db, "state = 0") == 0 })
}

func (r *idleRelay) awaitFloor(t *testing.T) {
	await.That(t, "a poll has a floor", func() bool { return r.seen(func() bool { return len(r.pollArgs) == 1 }) })
}

// pollBlocks repeats the latest poll, and returns the blocks that the server has read for it.
func (r *idleRelay) pollBlocks(t *testing.T) int {
	r.mu.Lock()
	text, args := r.poll, r.pollArgs
	r.mu.Unlock()
	var answer []byte
	check(t, r.db.QueryRow(`EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) `+text, args...).Scan(&answer))
	var plans []struct{ Plan map[string]any }
	check(t, json.Unmarshal(answer, &plans))
	return int(plans[0].Plan["Shared Hit Blocks"].(float64) + plans[0].Plan["Shared Read Blocks"].(float64))
}

func TestIdlePollsPassNoPublishedRowsBesideAnOldSnapshot(t *testing.T) {
	t.Parallel()
	for name, retention := range map[string]time.Duration{"kept": time.Hour, "deleted": 0} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := startIdleRelay(t, outbox.WithRetention(retention))
			backup, err := r.db.BeginTx(t.Context(), &sql.TxOptions{Isolation: sql.LevelRepeatableRead, ReadOnly: true})
			check(t, err)
			defer func() { _ = backup.Rollback() }()
			_, err = backup.Exec(`SELECT count(*) FROM seambus_outbox`)
			check(t, err)
			r.publish(t, 2000) // about 40 blocks
			await.Success(t, "a poll reads few blocks", func() error {
				if blocks := r.pollBlocks(t); blocks > 15 {
					return fmt.Errorf("it reads %d", blocks)
				}
				return nil
			})
		})
	}
}

func TestIdlePollsFindARowThatCommitsAfterManyLaterOnes(t *testing.T) {
	t.Parallel()
	r := startIdleRelay(t)
	late := begin(t, r.db)
	defer func() { _ = late.Rollback() }()
	_, err := late.Exec(insertRows("late", 1))
	check(t, err)
	r.publish(t, 300)
	await.That(t, "the relay has tried to raise its floor", func() bool { return r.seen(func() bool { return r.lockReads > 0 }) })
	var polls int
	r.seen(func() bool { polls = r.polls; return true })
	await.That(t, "the relay has polled since", func() bool { return r.seen(func() bool { return r.polls > polls }) })
	check(t, late.Commit())
	r.broker.await(t, 301)
}

func TestIdlePollsFindARowThatIsReplayed(t *testing.T) {
	t.Parallel()
	r := startIdleRelay(t)
	r.publish(t, 300)
	r.awaitFloor(t)
	op, err := outbox.NewOperator(r.db)
	check(t, err)
	_, err = op.Replay(t.Context(), order(outbox.Filter{Topic: "notes", Key: "key-1"}))
	check(t, err)
	r.broker.await(t, 301)
}

func TestIdlePollsFindRowsAfterTheNumbersHaveBegunAgain(t *testing.T) {
	t.Parallel()
	r := startIdleRelay(t)
	r.publish(t, 300)
	r.awaitFloor(t)
	execute(t, r.db, `TRUNCATE seambus_outbox RESTART IDENTITY`, insertRows("new", 1))
	r.broker.await(t, 301)
}
