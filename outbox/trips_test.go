package outbox_test

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
)

// statements collects the statements of a pool.
type statements struct {
	mu    sync.Mutex
	texts []string
}

func watchStatements(t *testing.T, d dialecttest.Database) (plain, watched *sql.DB, s *statements) {
	t.Helper()
	plain, s = d.Migrated(t, dialect.SetOutbox), new(statements)
	connector := &failingDB{driver: plain.Driver(), dsn: d.DSN}
	connector.when(func(query string) bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.texts = append(s.texts, query)
		return false
	})
	watched = sql.OpenDB(connector)
	t.Cleanup(func() { check(t, watched.Close()) })
	return plain, watched, s
}

// containing returns the statements so far that contain part.
func (s *statements) containing(part string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.texts), func(text string) bool { return !strings.Contains(text, part) })
}

func TestIdleRelayPollsWithOneQueryAndFindsAllWork(t *testing.T) {
	t.Parallel()
	const glance = "coalesce((SELECT changes FROM"
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		plain, watched, s := watchStatements(t, d)
		f := newFake()
		listen := outbox.WithListener(func(ctx context.Context, _ string, wake func()) error {
			wake()
			<-ctx.Done()
			return nil
		})
		start(t, t.Context(), newBox(t, watched, f, listen, outbox.WithLeaseTTL(time.Hour)))
		awaitIdle := func() {
			before := len(s.containing(""))
			await.That(t, "two polls in a row are one query each", func() bool {
				texts := strings.Join(s.containing("")[before:], "\x00")
				return slices.ContainsFunc(strings.Split(texts, glance)[1:], func(between string) bool {
					return strings.Count(between, "\x00") == 1 && !strings.HasSuffix(texts, between)
				})
			})
		}
		awaitIdle()
		execute(t, plain, `INSERT INTO seambus_outbox (event_id, topic, type, partition_key, payload) VALUES ('1', 'notes', 'note.taken', 'a', '{}')`)
		f.await(t, 1)
		awaitIdle()
		execute(t, plain, `INSERT INTO seambus_outbox_scheduled (event_id, topic, type, partition_key, payload, metadata, due_at)
VALUES ('2', 'notes', 'note.taken', 'a', '{}', '', 1)`)
		f.await(t, 2)
	})
}

func TestRenewalAndMarkNeedNoTransactionOnPostgres(t *testing.T) {
	t.Parallel()
	plain, watched, s := watchStatements(t, dialecttest.Postgres(t))
	start(t, t.Context(), newBox(t, watched, newFake(), outbox.WithLeaseTTL(time.Hour)))
	record(t, newBox(t, plain, newFake()), keyed("a", 50)...)
	await.That(t, "all are marked", func() bool { return count(t, plain, "state = 3") == 50 })
	if n := len(s.containing("BEGIN ISOLATION")); n != 2 {
		t.Errorf("%d transactions, want 2: to claim the leases, and to forget earlier retentions", n)
	}

	_, watched, s = watchStatements(t, dialecttest.Postgres(t))
	start(t, t.Context(), newBox(t, watched, newFake(), outbox.WithLeaseTTL(300*time.Millisecond)))
	await.That(t, "most renewals are one statement", func() bool {
		return len(s.containing("WITH own AS")) > 2*len(s.containing("INSERT INTO seambus_outbox_relays"))
	})
}

// Each batch of the sweep takes 50 ms. With its usual pauses it would delete 100 rows a second.
func TestSweepKeepsUpWithABusyRelay(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		plain, slow := openFailing(t)
		slow.when(func(query string) bool {
			if strings.Contains(query, "END AS young") {
				await.Work(50 * time.Millisecond)
			}
			return false
		})
		db, f := sql.OpenDB(slow), newFake()
		t.Cleanup(func() { check(t, db.Close()) })
		f.onCall = func(context.Context, string, []*message.Message) error {
			await.Work(300 * time.Millisecond) // so that a call always runs
			return nil
		}
		box := newBox(t, db, f, outbox.WithRetention(time.Second))
		start(t, t.Context(), box)
		const perSecond, seconds = 300, 12
		for i := range 5 * seconds {
			record(t, box, keyed(fmt.Sprint("k", i), perSecond/5)...)
			await.Virtual(200 * time.Millisecond)
		}
		if n := count(t, plain, "state = 3"); n > 4*perSecond {
			t.Errorf("%d published rows are left, want those of at most 4 seconds", n)
		}
	})
}
