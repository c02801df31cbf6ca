package sqllog_test

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/readahead"
	"github.com/seambus/seambus/internal/flow/subscribing"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/backlogtest"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
)

func TestBacklogKeepsToTheBudget(t *testing.T) {
	t.Parallel()
	testlevel.Nightly(t)
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		backlogtest.Run(t, func(t *testing.T, partitions, maxWaiting int) (string, transport.Transport) {
			opts := []sqllog.Option{sqllog.WithPartitions(partitions), sqllog.WithLease(longLease), sqllog.WithLogger(logger())}
			if maxWaiting > 0 {
				opts = append(opts, sqllog.WithMaxWaiting(maxWaiting))
			}
			db := d.Another(t).Migrated(t, dialect.SetLog)
			tr, err := sqllog.New(t.Context(), db, opts...)
			check(t, err)
			t.Cleanup(func() { check(t, tr.Close()) })
			return "documents", tr
		})
	})
}

func TestFileChoosesTheLimitOfAPartition(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	for name, c := range map[string]struct {
		file   string
		passes bool
	}{
		"the default budget":                 {"transport: sql://main?partitions=1", true},
		"a small budget":                     {"transport: sql://main?partitions=1\nread_ahead: 1MiB", false},
		"max_waiting with its default value": {"transport: sql://main?partitions=1&max_waiting=2000\nread_ahead: 1MiB", true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db := dialecttest.SQLite(t).Open(t)
				db.SetMaxOpenConns(1)
				file := "version: 1\ninbox: none\ndefaults: {timeout: 1h, concurrency: 2}\n" + c.file
				stack, err := config.Open(t.Context(), parse(t, file, db))
				check(t, err)
				t.Cleanup(func() { check(t, stack.Close()) })
				var passed atomic.Bool
				release := make(chan struct{})
				defer close(release)
				bus.Handle(stack.Bus(), orders, "billing", func(_ context.Context, e placed) error {
					if e.ID == "other" {
						passed.Store(true)
					} else {
						<-release
					}
					return nil
				})
				runUntilEnd(t.Context(), t, stack.Bus().Run)
				events := slices.Repeat([]event.Event{placed{strings.Repeat("x", 200)}}, 1000)
				check(t, stack.Bus().Publish(t.Context(), orders, append(events, placed{"other"})...))
				await.Virtual(time.Minute)
				if passed.Load() != c.passes {
					t.Errorf("another key has passed the slow one: %v", passed.Load())
				}
			})
		})
	}
}

func TestFullBudgetIsAStopLaterIfNoWorkerIsIdle(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := dialecttest.SQLite(t).Migrated(t, dialect.SetLog)
		db.SetMaxOpenConns(1)
		tr, err := sqllog.New(t.Context(), db, sqllog.WithPartitions(1))
		check(t, err)
		defer func() { check(t, tr.Close()) }()
		sub, err := tr.Subscriber(transport.SubscriberConfig{Group: "billing", Concurrency: 2})
		check(t, err)
		out, err := sub.Subscribe(subscribing.With(t.Context(), subscribing.Options{Budget: readahead.New(1)}), "orders")
		check(t, err)
		for round, keys := range []string{"abcdefgh", "aaaaaaaa", "abcdefgh", "aaaaaaaa"} {
			for i, key := range keys {
				check(t, tr.Publisher().Publish("orders", newMessage(string(key), fmt.Sprint(round, "-", i))))
			}
			(<-out).Nack()
			for _, stopped := range []bool{keys == "aaaaaaaa", true} {
				await.Virtual(40 * time.Second)
				if err := tr.Ping(t.Context()); strings.Contains(fmt.Sprint(err), "raise read_ahead") != stopped {
					t.Errorf("keys %s: got %v, want a stop: %t", keys, err, stopped)
				}
			}
			for range keys {
				(<-out).Ack()
			}
			synctest.Wait() // a late ack would count as progress in the next round
		}
	})
}

// A read is sized for the small rows before the large ones.
func TestLargeRowsBehindSmallOnesAreNotSentAgainAndAgain(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		const small, large, size = 500, 60, 50_000
		// Only the second budget has room for so many rows that the partition gets its own query.
		for _, budget := range []int{150_000, 1 << 20} {
			d := d.Another(t)
			d.Migrated(t, dialect.SetLog)
			var sent atomic.Int64
			tr := openQuiet(t, d.Hooked(t, dialecttest.Hooks{Row: func(row []driver.Value) {
				if slices.ContainsFunc(row, func(v driver.Value) bool { b, _ := v.([]byte); return len(b) == size }) {
					sent.Add(1)
				}
			}}))
			sub, err := tr.Subscriber(transport.SubscriberConfig{Group: "billing", Concurrency: 1})
			check(t, err)
			out, err := sub.Subscribe(subscribing.With(t.Context(), subscribing.Options{Budget: readahead.New(budget)}), "orders")
			check(t, err)
			for round := range 2 {
				msgs := make([]*message.Message, small+large)
				for i := range msgs {
					if msgs[i] = newMessage("a", fmt.Sprint(round, "-", i)); i >= small {
						msgs[i].Payload = make([]byte, size)
					}
				}
				check(t, tr.Publisher().Publish("orders", msgs...))
				for _, msg := range msgs {
					receive(t, out, msg.UUID)
				}
			}
			most := int64(2 * 2 * large)
			if d.Name == dialect.Postgres {
				most = 2 * large * 5 / 4 // it counts only payloads, so it sends a few more than a page keeps
			}
			if n := sent.Load(); n < 2*large || n > most {
				t.Errorf("budget %d: the database has sent %d large rows for %d, want at most %d", budget, n, 2*large, most)
			}
		}
	})
}

// SQLite lets one handler with a transaction run at a time. First steps need no connection.
func TestWorkersThatWaitForAConnectionGetNoEventsBeyondTheBudget(t *testing.T) {
	t.Parallel()
	const partitions, concurrency, size = 4, 32, 5000
	hang := func(ctx context.Context, _ document) error { <-ctx.Done(); return ctx.Err() }
	first := func(ctx context.Context, e document) (bool, error) { return false, hang(ctx, e) }
	for name, c := range map[string]struct {
		handler     bus.SubscribeOption
		least, most int64
	}{
		"Handle": {bus.On(hang), 8, 16},
		"Call":   {bus.Call(first, func(context.Context, document, bool) error { return nil }), concurrency, 2 * concurrency},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d, inboxDB := dialecttest.SQLite(t), dialecttest.SQLite(t).Open(t)
				d.Migrated(t, dialect.SetLog)
				var read atomic.Int64
				db := d.Hooked(t, dialecttest.Hooks{Row: func(row []driver.Value) {
					if slices.ContainsFunc(row, func(v driver.Value) bool { b, _ := v.([]byte); return len(b) > size }) {
						read.Add(1)
					}
				}})
				db.SetMaxOpenConns(1)
				inboxDB.SetMaxOpenConns(1)
				tr, err := sqllog.New(t.Context(), db, sqllog.WithPartitions(partitions))
				check(t, err)
				t.Cleanup(func() { check(t, tr.Close()) })
				in, err := inbox.New(inboxDB, inbox.WithMigrate())
				check(t, err)
				b, err := bus.New(tr, bus.WithInbox(in), bus.WithReadAhead(1), bus.WithConcurrency(concurrency), bus.WithDrainTimeout(0))
				check(t, err)
				for i := range 4 * concurrency {
					check(t, b.Publish(t.Context(), documents, document{fmt.Sprint(i), strings.Repeat("x", size)}))
				}
				bus.Subscribe(b, documents, "index", c.handler)
				ended := make(chan error)
				go func() { ended <- b.Run(await.RarePolls(t.Context())) }()
				t.Cleanup(func() { <-ended }) // it has cancelled handlers
				await.Virtual(time.Second)
				if n := read.Load(); n < c.least || n > c.most {
					t.Errorf("the process has read %d events, want %d to %d", n, c.least, c.most)
				}
			})
		})
	}
}

// The process holds only a few events, because SQLite lets one handler run at a time.
func TestGoodEventIsReadBehindFailingOnesThatFillTheBudget(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	for _, partitions := range []int{1, 16} {
		synctest.Test(t, func(t *testing.T) {
			db, inboxDB := dialecttest.SQLite(t).Migrated(t, dialect.SetLog), dialecttest.SQLite(t).Open(t)
			db.SetMaxOpenConns(1)
			inboxDB.SetMaxOpenConns(1)
			tr, err := sqllog.New(t.Context(), db, sqllog.WithPartitions(partitions))
			check(t, err)
			t.Cleanup(func() { check(t, tr.Close()) })
			in, err := inbox.New(inboxDB, inbox.WithMigrate())
			check(t, err)
			b, err := bus.New(tr, bus.WithInbox(in), bus.WithReadAhead(1), bus.WithLogger(slog.New(slog.DiscardHandler)))
			check(t, err)
			for i := range 200 {
				check(t, b.Publish(t.Context(), documents, document{fmt.Sprint(i), "bad"}))
			}
			check(t, b.Publish(t.Context(), documents, document{"last", "good"}))
			var calls atomic.Int64
			good, began := make(chan struct{}), time.Now()
			bus.Handle(b, documents, "index", func(_ context.Context, e document) error {
				if calls.Add(1); e.Text == "bad" {
					return errors.New("the archive refuses it")
				}
				close(good)
				return nil
			})
			runUntilEnd(t.Context(), t, b.Run)
			select {
			case <-good:
				t.Logf("%d partitions: after %v and %d calls", partitions, time.Since(began), calls.Load())
			case <-time.After(time.Minute):
				t.Errorf("%d partitions: the good event was not handled after %d calls", partitions, calls.Load())
			}
		})
	}
}

type document struct{ ID, Text string }

func (document) EventType() string      { return "document.scanned" }
func (e document) PartitionKey() string { return e.ID }

var documents = event.NewTopic("documents", document{})
