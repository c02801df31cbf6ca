package outbox_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
)

// glanceText is part of an idle relay's poll.
const glanceText = "coalesce((SELECT changes FROM"

// idleRelay is a relay on PostgreSQL that nothing wakes, so only its polls find rows.
type idleRelay struct {
	server dialecttest.Database
	db     *sql.DB
	broker *fake

	mu         sync.Mutex
	lockReads  int
	floorPolls int    // polls that begin at a floor
	poll       string // the latest one
	pollArgs   []any
	read       string // the latest query for whole rows
	readArgs   []any
}

func startIdleRelay(t *testing.T, opts ...outbox.Option) *idleRelay {
	d := dialecttest.Postgres(t)
	r := &idleRelay{server: d, db: d.Migrated(t, dialect.SetOutbox), broker: newFake()}
	db := d.Hooked(t, dialecttest.Hooks{Before: func(_ context.Context, text string, args []driver.NamedValue) error {
		r.mu.Lock()
		defer r.mu.Unlock()
		switch {
		case strings.Contains(text, "pg_locks"):
			r.lockReads++
		case strings.Contains(text, glanceText), strings.HasPrefix(text, "SELECT seq, event_id") && strings.HasSuffix(text, "ORDER BY seq LIMIT $3"):
			if strings.Contains(text, glanceText) && len(args) > 0 {
				r.floorPolls++
			}
			r.poll, r.pollArgs = text, nil
			for _, arg := range args {
				r.pollArgs = append(r.pollArgs, arg.Value)
			}
			if strings.Contains(text, "payload") {
				r.read, r.readArgs = text, r.pollArgs
			}
		}
		return nil
	}})
	start(t, t.Context(), newBox(t, db, r.broker, append(opts, outbox.WithLeaseTTL(time.Hour), outbox.WithPoll(20*time.Millisecond))...))
	await.That(t, "the relay is idle", func() bool { return r.seen(func() bool { return strings.Contains(r.poll, glanceText) }) })
	return r
}

func (r *idleRelay) seen(condition func() bool) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return condition()
}

func (r *idleRelay) pollsWithFloor() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.floorPolls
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
	return r.blocks(t, text, args)
}

func (r *idleRelay) blocks(t *testing.T, text string, args []any) int {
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
			dialecttest.KeepSnapshot(t, r.db)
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
	// Some reads have no floor, and would find the row by chance. So the test looks at the polls themselves.
	await.That(t, "the relay has polled after a try to raise its floor", func() bool {
		return r.seen(func() bool { return r.lockReads > 1 || r.floorPolls > 0 })
	})
	if r.pollsWithFloor() > 0 {
		t.Fatal("a poll has left out the row of an open transaction")
	}
	check(t, late.Commit())
	r.broker.await(t, 301)
	r.awaitFloor(t)
}

func TestIdlePollsFindARowThatIsReplayed(t *testing.T) {
	t.Parallel()
	r := startIdleRelay(t)
	r.publish(t, 300)
	r.awaitFloor(t)
	// A notification would wake the relay, which then needs no poll.
	op, err := outbox.NewOperator(r.server.Hooked(t, dialecttest.Hooks{Before: func(_ context.Context, text string, _ []driver.NamedValue) error {
		if strings.Contains(text, "pg_notify") {
			return errors.New("the notification is lost")
		}
		return nil
	}}))
	check(t, err)
	_, err = op.Replay(t.Context(), order(outbox.Filter{Topic: "notes", Key: "key-1"}))
	check(t, err)
	most := r.pollsWithFloor() + 1 // the next poll notices the replay
	await.That(t, "the row is published again", func() bool {
		polls := r.pollsWithFloor()
		have, _ := r.broker.progress()
		if have < 301 && polls > most {
			t.Fatal("the polls still leave out the replayed row")
		}
		return have == 301
	})
}

func TestIdlePollsFindRowsAfterTheNumbersHaveBegunAgain(t *testing.T) {
	t.Parallel()
	r := startIdleRelay(t)
	r.publish(t, 300)
	r.awaitFloor(t)
	execute(t, r.db, `TRUNCATE seambus_outbox RESTART IDENTITY`, insertRows("new", 1))
	r.broker.await(t, 301)
}

func TestReadsPassNoPublishedRowsBesideAnOldSnapshot(t *testing.T) {
	t.Parallel()
	r := startIdleRelay(t)
	dialecttest.KeepSnapshot(t, r.db)
	r.publish(t, 2000)
	sent := 2000
	await.Success(t, "the read of an event begins at a floor, and needs few blocks", func() error {
		execute(t, r.db, insertRows(fmt.Sprint(sent), 5))
		sent += 5
		r.broker.await(t, sent)
		r.mu.Lock()
		text, args := r.read, slices.Clone(r.readArgs)
		r.mu.Unlock()
		args[1] = int64(0) // the cursor, which a relay uses only after a slow read
		if blocks := r.blocks(t, text, args); blocks > 25 {
			return fmt.Errorf("it reads %d", blocks)
		}
		return nil
	})
}

func TestIdlePollsPassNoCancelledEventsBesideAnOldSnapshot(t *testing.T) {
	t.Parallel()
	const schedule = `INSERT INTO seambus_outbox_scheduled (event_id, topic, type, due_at) SELECT n, 'notes', 'note.taken', `
	r := startIdleRelay(t)
	dialecttest.KeepSnapshot(t, r.db)
	execute(t, r.db, schedule+`9e15 FROM generate_series(1, 3000) n`, `DELETE FROM seambus_outbox_scheduled`)
	await.That(t, "a poll reads few blocks", func() bool {
		return r.seen(func() bool { return strings.Contains(r.poll, glanceText) && r.blocks(t, r.poll, r.pollArgs) <= 25 })
	})
	execute(t, r.db, schedule+`1 FROM generate_series(1, 1) n`)
	r.broker.await(t, 1)
}
