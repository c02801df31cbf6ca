package inbox_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// Two handlers read a counter before either writes it. READ COMMITTED loses one of the updates.
func TestHandlersKeepARaisedIsolationLevel(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		usual := d.Migrated(t, dialect.SetInbox)
		mustExec(t, usual, `CREATE TABLE stock (sold INTEGER)`)
		mustExec(t, usual, `INSERT INTO stock VALUES (0)`)
		switch {
		case d.Name == dialect.Postgres:
			d.DSN += "&default_transaction_isolation=serializable"
		case strings.Contains(one[string](t, usual, `SELECT version()`), "MariaDB"):
			d.DSN += "&tx_isolation='SERIALIZABLE'"
		default:
			d.DSN += "&transaction_isolation='SERIALIZABLE'"
		}
		raised := d.Open(t)
		for name, c := range map[string]struct {
			db    *sql.DB
			level sql.IsolationLevel
			want  int
		}{
			"default": {usual, sql.LevelDefault, 1}, "raised by the option": {usual, sql.LevelSerializable, 2},
			"raised": {raised, sql.LevelDefault, 2}, "lowered by the option": {raised, sql.LevelReadCommitted, 1},
		} {
			mustExec(t, usual, `UPDATE stock SET sold = 0`)
			in, err := inbox.New(c.db, inbox.WithIsolation(c.level))
			if err != nil {
				t.Fatal(err)
			}
			sellTwice(t, &bundle{db: c.db, in: in})
			if got := one[int](t, usual, `SELECT sold FROM stock`); got != c.want {
				t.Errorf("%s: the counter is %d, want %d", name, got, c.want)
			}
		}
	})
}

func sellTwice(t *testing.T, b *bundle) {
	t.Helper()
	d, err := dialect.For(b.db)
	noError(t, err)
	var handlers, reads sync.WaitGroup
	reads.Add(2)
	for _, key := range []string{"a", "b"} {
		read := sync.OnceFunc(reads.Done)
		handlers.Go(func() {
			defer read()
			noError(t, b.handle(deliver(keyed(event.NewID(), key)), func(msg *message.Message) ([]*message.Message, error) {
				ctx, sold := msg.Context(), 0
				if err := inbox.Tx(ctx).QueryRowContext(ctx, `SELECT sold FROM stock`).Scan(&sold); err != nil {
					return nil, err
				}
				read()
				reads.Wait()
				_, err := inbox.Tx(ctx).ExecContext(ctx, d.Statement(`UPDATE stock SET sold = $1`).Text, sold+1)
				return nil, err
			}))
		})
	}
	handlers.Wait()
}

// lastMoment is MySQL's driver if a short deadline always ends at the last moment of a login.
type lastMoment struct {
	driver.Connector

	armed atomic.Bool
}

func (c *lastMoment) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := c.Connector.Connect(context.WithoutCancel(ctx))
	if deadline, ok := ctx.Deadline(); err == nil && c.armed.Load() && ok && time.Until(deadline) < time.Second {
		<-ctx.Done()
		err = conn.Close()
	}
	return conn, err
}

func TestClaimDoesNotUseASecondConnectionThatCameTooLate(t *testing.T) {
	t.Parallel()
	d := dialecttest.MySQL(t)
	d.Migrated(t, dialect.SetInbox)
	connector := &lastMoment{Connector: d.Pipelined(t)}
	db := sql.OpenDB(connector)
	defer db.Close()
	db.SetMaxIdleConns(0)
	in, err := inbox.New(db, inbox.WithIsolation(sql.LevelSerializable))
	must(t, err)
	connector.armed.Store(true)
	handleOne(t, in, func(context.Context) {})
}

func TestSerializationFailureOfTheCommitIsRepeated(t *testing.T) {
	t.Parallel()
	db := dialecttest.Postgres(t).Migrated(t, dialect.SetInbox)
	mustExec(t, db, `CREATE TABLE effects (id text); CREATE SEQUENCE commits;
CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN IF nextval('commits') < 3 THEN RAISE serialization_failure; END IF; RETURN NULL; END $$;
CREATE CONSTRAINT TRIGGER refuse AFTER INSERT ON effects INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION refuse()`)
	in, err := inbox.New(db)
	noError(t, err)
	b := &bundle{db: db, in: in}
	noError(t, b.handle(deliver(keyed("e1", "k")), b.effect(t)))
	if n := b.effects(t); n != 1 {
		t.Errorf("%d effects, want 1", n)
	}
}

func TestConflictsCostNoAttemptUntilThereAreTooMany(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBundle(t, 1)
		for conflict, free := range map[error]int{
			errVictim: 10, &pgconn.PgError{Code: "40001"}: 10, &pgconn.PgError{Code: "40P01"}: 10, event.Permanent(errVictim): 0,
		} {
			e := keyed(event.NewID(), "k")
			for n := range free + 1 {
				err := b.handle(deliver(e), func(*message.Message) ([]*message.Message, error) { return nil, conflict })
				if !errors.Is(err, conflict) || consume.IsUncounted(err) != (n < free) {
					t.Errorf("delivery %d: %v; not counted: %t", n+1, err, consume.IsUncounted(err))
				}
			}
		}
	})
}

func TestBatchReturnsAConflictForAllItsEvents(t *testing.T) {
	t.Parallel()
	b := newBundle(t, 1)
	for _, conflict := range []error{errVictim, event.BatchError{1: &pgconn.PgError{Code: "40001"}}} {
		calls := 0
		err := b.in.Batch(t.Context(), group, []*message.Message{deliver(keyed("a", "a")), deliver(keyed("b", "b"))},
			func(context.Context, []*message.Message) error { calls++; return conflict })
		if dialect.TroubleOf(err) != dialect.Deadlock || !consume.IsUncounted(err) || calls != 1 {
			t.Errorf("%v after %d calls, want a deadlock that does not count after one", err, calls)
		}
	}
}

func TestUnsupportedIsolationLevelIsRefused(t *testing.T) {
	t.Parallel()
	_, err := inbox.New(newBundle(t, 1).db, inbox.WithIsolation(sql.LevelReadUncommitted))
	if err == nil || !strings.Contains(err.Error(), "isolation is Read Uncommitted, want") {
		t.Errorf("got %v", err)
	}
}
