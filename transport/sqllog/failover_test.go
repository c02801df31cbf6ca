package sqllog_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/crash"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/db/failover"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
)

// openQuiet returns a transport whose members neither renew their leases nor store positions during a
// test. So they notice a failover only if a round takes a connection that they have not used before.
func openQuiet(t *testing.T, db *sql.DB, opts ...sqllog.Option) *sqllog.Transport {
	t.Helper()
	tr, err := sqllog.New(t.Context(), db, append(quiet(), opts...)...)
	check(t, err)
	t.Cleanup(func() { check(t, tr.Close()) })
	return tr
}

func quiet() []sqllog.Option {
	return []sqllog.Option{
		sqllog.WithPartitions(1), sqllog.WithLease(time.Hour), sqllog.WithCommitInterval(time.Hour), sqllog.WithLogger(logger()),
	}
}

func runUntilEnd(ctx context.Context, t *testing.T, run func(context.Context) error) {
	t.Helper()
	ended := make(chan error, 1)
	go func() { ended <- run(ctx) }()
	t.Cleanup(func() { check(t, <-ended) })
}

// column returns the results of a query, with spaces between them.
func column(t *testing.T, db *sql.DB, query string) string {
	t.Helper()
	d, err := dialect.For(db)
	check(t, err)
	all, err := dbpool.Collect(t.Context(), dbpool.NewRunner(db, d, ""), db, dbpool.Column[string], query)
	check(t, err)
	return strings.Join(all, " ")
}

func awaitColumn(t *testing.T, db *sql.DB, query, want string) {
	t.Helper()
	await.Success(t, query, func() error {
		if got := column(t, db, query); got != want {
			return fmt.Errorf("got %q, want %q", got, want)
		}
		return nil
	})
}

func handleIn(in *inbox.Inbox, msgs ...*message.Message) error {
	err := in.Batch(msgs[0].Context(), "", msgs, func(context.Context, []*message.Message) error { return nil })
	if named, ok := errors.AsType[event.BatchError](err); ok {
		return errors.Join(named[0], named[1])
	}
	return err
}

func TestInboxWritesNothingThatWasReadBeforeAFailover(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		d, failOver := dialecttest.Replaceable(t, d)
		db := d.Migrated(t, dialect.SetLog, dialect.SetInbox)
		open := func(db *sql.DB, opts ...inbox.Option) *inbox.Inbox {
			in, err := inbox.New(db, opts...)
			check(t, err)
			return in
		}
		in, raised, apart := open(db), open(db, inbox.WithIsolation(sql.LevelRepeatableRead)), open(d.Open(t))
		letter := func(topic string, msg *message.Message) *event.DeadLetter {
			return &event.DeadLetter{Message: msg, Topic: topic, Group: "billing", Key: "a", ID: msg.UUID}
		}
		check(t, in.Hold().Put(t.Context(), letter("held", newMessage("a", "0"))))
		for topic, write := range map[string]func(keyed, keyless *message.Message) error{
			"key":          func(m, _ *message.Message) error { return handleIn(in, m) },
			"no_key":       func(_, m *message.Message) error { return handleIn(in, m) },
			"batch":        func(m, n *message.Message) error { return handleIn(in, m, n) },
			"held":         func(m, _ *message.Message) error { return handleIn(in, m) },
			"raised_level": func(m, _ *message.Message) error { return handleIn(raised, m) },
			"another_pool": func(m, _ *message.Message) error { return handleIn(apart, m) },
			"dead":         func(m, _ *message.Message) error { return in.Put(m.Context(), letter("dead", m)) },
			"delay":        func(m, _ *message.Message) error { _, err := in.Delay(m, time.Hour); return err },
		} {
			t.Run(topic, func(t *testing.T) {
				tr := openQuiet(t, db)
				out := subscribe(t, tr, topic, "billing")
				check(t, tr.Publisher().Publish(topic, newMessage("a", "1"), newMessage("a", "2")))
				receive(t, out, "1")
				keyed := next(t, out)
				check(t, tr.Publisher().Publish(topic, newMessage("", "3")))
				keyless := next(t, out)
				// Otherwise a late round of the member could notice the failover before the inbox does.
				release := tr.OccupyKeptConnection()
				err := failOver()
				if err == nil {
					err = write(keyed, keyless)
				}
				release()
				if !errors.Is(err, failover.ErrOtherServer) {
					t.Fatalf("got %v, want %v", err, failover.ErrOtherServer)
				}
				if got := column(t, db, `SELECT event_id FROM seambus_inbox UNION ALL SELECT event_id FROM seambus_parked`); got != "0" {
					t.Errorf("the inbox has the events %s, want only 0", got)
				}
				if again := []string{next(t, out).UUID, next(t, out).UUID}; !slices.Contains(again, "1") {
					t.Errorf("got %q again, want 1 and 3", again)
				}
				if got := losses(tr); got != nil {
					t.Errorf("nothing is lost, but the transport reports %v", got)
				}
			})
		}
	})
}

type versioned struct{ Version uint64 }

func (versioned) EventType() string          { return "order.changed" }
func (versioned) PartitionKey() string       { return "a" }
func (e versioned) EventID() string          { return fmt.Sprint(e.Version) }
func (e versioned) AggregateVersion() uint64 { return e.Version }

var changes = event.NewTopic("changes", versioned{})

// The failover comes just before version 3, and loses the effects of 1 and 2. If version 3 came first
// on the new server, the others would be stale. With one attempt, a counted failure would show too.
func TestEffectsLostInAFailoverHappenAgainInOrder(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		d, failOver := dialecttest.Replaceable(t, d)
		admin := d.Migrated(t, dialect.SetLog, dialect.SetInbox)
		check(t, openQuiet(t, admin).Publisher().Publish("changes", versions(3)...))
		for group, connections := range map[string]int{"kept": 20, "shared": 4, "batch": 20} {
			t.Run(group, func(t *testing.T) {
				db := d.Open(t)
				db.SetMaxOpenConns(connections)
				in, err := inbox.New(db)
				check(t, err)
				var failed atomic.Bool
				b, err := bus.New(openQuiet(t, db), bus.WithSource(group), bus.WithInbox(in), bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 1}),
					bus.WithMiddleware(func(next message.HandlerFunc) message.HandlerFunc {
						return func(msg *message.Message) ([]*message.Message, error) {
							if msg.UUID == "3" && !failed.Swap(true) {
								if err := failOver(`DELETE FROM seambus_inbox`, `DELETE FROM seambus_versions`); err != nil {
									t.Error(err)
								}
							}
							return next(msg)
						}
					}))
				check(t, err)
				if handle := func(context.Context, versioned) error { return nil }; group == "batch" {
					bus.HandleBatch(b, changes, group, bus.Each(handle))
				} else {
					bus.Handle(b, changes, group, handle)
				}
				runUntilEnd(t.Context(), t, b.Run)
				awaitColumn(t, admin, `SELECT event_id FROM seambus_inbox WHERE stale = 0 AND grp = '`+group+`' ORDER BY seq`, "1 2 3")
			})
		}
	})
}

func versions(n uint64) (msgs []*message.Message) {
	for v := uint64(1); v <= n; v++ {
		env := event.Envelope{ID: fmt.Sprint(v), Source: "sqllog", Type: "order.changed", PartitionKey: "a", Version: v, HasVersion: true, Data: []byte(`{}`)}
		msgs = append(msgs, env.Message())
	}
	return msgs
}

// On the new server the sequence of the parked event belongs to another one.
func TestReplayDoesNotRemoveAnotherEventAfterAFailover(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		d, failOver := dialecttest.Replaceable(t, d)
		in, err := inbox.New(d.Migrated(t, dialect.SetInbox))
		check(t, err)
		msg := newMessage("a", "lost")
		msg.SetContext(transport.WithDelivery(t.Context(), &transport.Delivery{Topic: "orders", Group: "billing"}))
		_, err = in.Delay(msg, 0)
		check(t, err)
		replay, err := in.Replay(transport.SubscriberConfig{Group: "billing"})
		check(t, err)
		defer replay.Close()
		out, err := replay.Subscribe(t.Context(), "orders")
		check(t, err)

		msg = next(t, out)
		check(t, failOver(`UPDATE seambus_parked SET message_uuid = 'new'`))
		if err := handleIn(in, msg); !errors.Is(err, failover.ErrOtherServer) {
			t.Fatalf("got %v, want %v", err, failover.ErrOtherServer)
		}
		msg.Nack()

		if msg = next(t, out); msg.UUID != "new" {
			t.Fatalf("got %s, want new", msg.UUID)
		}
		check(t, failOver(`UPDATE seambus_parked SET message_uuid = 'newer'`))
		msg.Ack() // without the inbox, as for an ignored type
		receive(t, out, "newer")
	})
}

// There is no inbox that could notice the failover. After the crash the server has the same number.
func TestRetryDoesNotOvertakeMessagesAfterAFailoverOrACrash(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		d, failOver := dialecttest.Replaceable(t, d)
		d, proxy := dialecttest.Behind(t, d)
		db := d.Migrated(t, dialect.SetLog)
		db.SetMaxIdleConns(0)
		tr := openQuiet(t, db)
		check(t, tr.Publisher().Publish("orders", newMessage("a", "1"), newMessage("a", "2")))
		out := subscribe(t, tr, "orders", "billing")
		receive(t, out, "1")
		for _, fault := range []func(){func() { check(t, failOver()) }, func() { proxy.Cut(); proxy.Restore() }} {
			msg := next(t, out)
			fault()
			msg.Nack()
			receive(t, out, "1")
		}
	})
}

// The relay has sent version 1, and the failover loses this message. Version 2 must not be the first
// in the new log.
func TestRelaySendsLostMessagesBeforeLaterOnes(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		d, failOver := dialecttest.Replaceable(t, d)
		db := d.Migrated(t, dialect.SetLog, dialect.SetOutbox)
		box, err := outbox.New(db, openQuiet(t, db), outbox.WithBatch(1))
		check(t, err)
		check(t, box.InTx(t.Context(), func(tx *sql.Tx) error { return box.Record(t.Context(), tx, changes, versioned{1}, versioned{2}) }))
		var failed atomic.Bool
		runUntilEnd(crash.With(t.Context(), func(_ context.Context, p crash.Point) error {
			if p != crash.Sent || failed.Swap(true) {
				return nil
			}
			return failOver(`DELETE FROM seambus_log`)
		}), t, box.Run)
		awaitColumn(t, db, `SELECT state FROM seambus_outbox`, "3 3")
		if got := column(t, db, `SELECT message_uuid FROM seambus_log ORDER BY position`); got != "1 2" {
			t.Errorf("the log has %s, want 1 2", got)
		}
	})
}
