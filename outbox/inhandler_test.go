package outbox_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
)

// shop has an inbox, an outbox and the table names in one database.
type shop struct {
	*testing.T

	db  *sql.DB
	box *outbox.Outbox
	in  *inbox.Inbox
}

func newShop(t *testing.T, d dialecttest.Database) shop {
	t.Helper()
	db := d.Migrated(t, dialect.SetOutbox, dialect.SetInbox)
	run(t, db, `CREATE TABLE names (name varchar(20))`)
	in, err := inbox.New(db)
	check(t, err)
	return shop{t, db, newBox(t, db, newFake()), in}
}

func newMessage() *message.Message {
	return (&event.Envelope{ID: event.NewID(), Source: "shop", Type: "order.placed"}).Message()
}

func (s shop) handle(fn func(ctx context.Context) error) error {
	_, err := s.in.Middleware("billing")(func(msg *message.Message) ([]*message.Message, error) { return nil, fn(msg.Context()) })(newMessage())
	return err
}

// save is a function that requests and handlers share. It calls between after Record, and before its INSERT.
func (s shop) save(ctx context.Context, name string, between func(*sql.Tx) error) error {
	return s.box.InTx(ctx, func(tx *sql.Tx) error {
		err := s.box.Record(ctx, tx, notes, note{Key: name})
		if between != nil {
			err = errors.Join(err, between(tx))
		}
		_, failed := tx.ExecContext(ctx, `INSERT INTO names VALUES ('`+name+`')`)
		return errors.Join(err, failed)
	})
}

// want compares both the rows and the events with names, and deletes them.
func (s shop) want(names ...string) {
	s.Helper()
	rows, events := observe(s.T, s.db, `SELECT name FROM names ORDER BY name`), observe(s.T, s.db, `SELECT partition_key FROM seambus_outbox ORDER BY seq`)
	if want := fmt.Sprint(names, nil); rows != want || events != want {
		s.Errorf("got the rows %s and the events %s, want %s", rows, events, names)
	}
	run(s.T, s.db, `DELETE FROM names`, `DELETE FROM seambus_outbox`)
}

func TestInTxJoinsTheTransactionOfItsHandler(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s, failure := newShop(t, d), errors.New("out of stock")
		if err := s.handle(func(ctx context.Context) error { return errors.Join(s.save(ctx, "a", nil), failure) }); !errors.Is(err, failure) {
			t.Errorf("got %v, want the handler's error", err)
		}
		s.want()

		check(t, s.handle(func(ctx context.Context) error {
			check(t, s.save(ctx, "a", func(*sql.Tx) error {
				if err := s.save(ctx, "nested", nil); !errors.Is(err, inbox.ErrNested) {
					t.Errorf("an overlapping call returns %v, want ErrNested", err)
				}
				return nil
			}))
			if err := s.save(ctx, "failed", func(*sql.Tx) error { return failure }); !errors.Is(err, failure) {
				t.Errorf("got %v, want the function's error", err)
			}
			_ = s.save(ctx, "invalid", func(tx *sql.Tx) error { _, err := tx.ExecContext(ctx, `SELECT unknown FROM names`); return err })
			func() {
				defer func() { _ = recover() }()
				_ = s.save(ctx, "panicked", func(*sql.Tx) error { panic(failure) })
			}()
			canceled, cancel := context.WithCancel(ctx)
			defer cancel()
			_ = s.save(canceled, "canceled", func(*sql.Tx) error { cancel(); return nil })
			return s.save(context.WithoutCancel(ctx), "b", nil)
		}))
		s.want("a", "b")

		check(t, s.in.Batch(t.Context(), "billing", []*message.Message{newMessage(), newMessage()}, func(ctx context.Context, _ []*message.Message) error {
			_ = s.save(ctx, "failed", func(*sql.Tx) error { return failure })
			return errors.Join(s.save(ctx, "a", nil), s.save(ctx, "b", nil))
		}))
		s.want("a", "b")
	})
}

func TestTheCommitOfAHandlerWaitsForARunningInTx(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s, running, returned, done := newShop(t, d), make(chan struct{}), make(chan struct{}), make(chan error, 1)
		var kept context.Context
		go func() {
			done <- s.handle(func(ctx context.Context) error {
				kept = context.WithoutCancel(ctx) //nolint:fatcontext // the test uses it after the handler has returned
				go func() { done <- s.save(kept, "a", func(*sql.Tx) error { close(running); <-returned; return nil }) }()
				<-running
				return nil
			})
		}()
		await.Receive(t, "InTx runs", running)
		tx := consume.TransactionOf(kept)
		await.That(t, "the handler has returned", func() bool { return !tx.IsOpenOn(tx.Pool) })
		close(returned)
		check(t, errors.Join(<-done, <-done))
		check(t, s.save(kept, "b", nil)) // it commits on its own
		s.want("a", "b")
	})
}

func TestOnMySQLAHandlerThatIgnoresADeadlockInInTxRunsAgain(t *testing.T) {
	t.Parallel()
	s, calls := newShop(t, dialecttest.MySQL(t)), 0
	dialecttest.Deadlocks(t, s.db)
	check(t, s.handle(func(ctx context.Context) error {
		if calls++; calls == 1 {
			check(t, s.save(ctx, "lost", nil))
			_ = s.box.InTx(ctx, func(tx *sql.Tx) error { return dialecttest.LoseDeadlock(t, s.db, tx) })
		}
		_ = s.save(ctx, "b", nil)
		return nil
	}))
	s.want("b")
}

func TestAHandlerCanCatchErrIDUsed(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := newShop(t, d)
		ask := func(ctx context.Context, id string, n int) error {
			return s.box.Record(ctx, inbox.Tx(ctx), notes, note{Key: "a", N: n, ID: id})
		}
		record(t, s.box, note{Key: "a", ID: "stored"})
		check(t, s.handle(func(ctx context.Context) error {
			check(t, errors.Join(ask(ctx, "stored", 0), ask(ctx, "own", 0), ask(ctx, "own", 0)))
			for _, id := range []string{"stored", "own"} {
				if err := ask(ctx, id, 1); !errors.Is(err, outbox.ErrIDUsed) {
					t.Errorf("%s: got %v, want ErrIDUsed", id, err)
				}
			}
			run(t, inbox.Tx(ctx), `SAVEPOINT p`)
			check(t, ask(ctx, "undone", 0))
			run(t, inbox.Tx(ctx), `ROLLBACK TO p`)
			return ask(ctx, "undone", 1)
		}))
		if n := count(t, s.db, "true"); n != 3 {
			t.Errorf("%d events are stored, want 3", n)
		}
		if d.Name != dialect.MySQL {
			return
		}
		var results []error
		check(t, s.handle(func(ctx context.Context) error {
			if results = append(results, ask(ctx, "raced", 1)); len(results) == 1 {
				record(t, s.box, note{Key: "a", ID: "raced"})
			}
			return nil
		}))
		if len(results) != 2 || !errors.Is(results[1], outbox.ErrIDUsed) {
			t.Errorf("Record has returned %v, want nil and then ErrIDUsed", results)
		}
	})
}

func TestOnMySQLAHandlerRepeatsAnEventThroughAWrapperThatCannotQuery(t *testing.T) {
	t.Parallel()
	s, topic := newShop(t, dialecttest.MySQL(t)), event.NewTopic("dates", dated{})
	for range 2 {
		check(t, s.handle(func(ctx context.Context) error {
			return s.box.Record(ctx, struct{ outbox.Execer }{inbox.Tx(ctx)}, topic, dated{ID: "a", At: time.Now()})
		}))
	}
}

// MySQL cannot run a second query on a connection while the rows of the first are being read.
func TestGoroutinesOfAHandlerCanRepeatStoredIDsOnMySQL(t *testing.T) {
	t.Parallel()
	s := newShop(t, dialecttest.MySQL(t))
	stored := note{Key: "a", ID: "stored"}
	record(t, s.box, stored)
	check(t, s.handle(func(ctx context.Context) error {
		errs := make([]error, 50)
		var calls sync.WaitGroup
		for i := range errs {
			calls.Go(func() { errs[i] = s.box.Record(ctx, inbox.Tx(ctx), notes, stored) })
		}
		calls.Wait()
		if err := errors.Join(errs...); err != nil {
			t.Error(err)
		}
		return nil
	}))
	if n := count(t, s.db, "true"); n != 1 {
		t.Errorf("%d events are stored, want 1", n)
	}
}
