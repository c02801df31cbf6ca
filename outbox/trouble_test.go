package outbox_test

import (
	"bytes"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
)

// journal collects log lines.
type journal struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (j *journal) Write(p []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.b.Write(p)
}

func (j *journal) has(parts ...string) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	for line := range strings.Lines(j.b.String()) {
		all := true
		for _, part := range parts {
			all = all && strings.Contains(line, part)
		}
		if all {
			return true
		}
	}
	return false
}

func (j *journal) String() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.b.String()
}

func (j *journal) lines() int {
	j.mu.Lock()
	defer j.mu.Unlock()
	return strings.Count(j.b.String(), "\n")
}

func logged(j *journal) outbox.Option {
	return outbox.WithLogger(slog.New(slog.NewTextHandler(j, nil)))
}

func tryRecord(box *outbox.Outbox, events ...event.Event) error {
	ctx := context.Background()
	return box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, notes, events...) })
}

func TestUnreachableDatabaseAtTheStart(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		d.Migrated(t, dialect.SetOutbox)
		through, p := dialecttest.Behind(t, d)
		p.Cut()
		db := through.Open(t)
		_, err := outbox.New(db, newFake())
		if err == nil || !strings.HasPrefix(err.Error(), "outbox: new: ") || errors.Is(err, dbschema.ErrSchema) || errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("%v; want an error that is not a timeout and does not speak of tables", err)
		}
		p.Restore()
		newBox(t, db, newFake())
	})
	_, err := outbox.New(openFile(t, t.TempDir()+"/no/such/x.db"), newFake())
	if err == nil || !strings.Contains(err.Error(), "unable to open database file") {
		t.Errorf("SQLite without its directory: %v", err)
	}
}

func TestUnreachableDatabaseLater(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		through, p := dialecttest.Behind(t, d)
		inBubble(t, d, func(t *testing.T, watch *sql.DB) {
			f, j := newFake(), new(journal)
			box := newBox(t, through.Open(t), f, logged(j), outbox.WithLeaseTTL(time.Second))
			start(t, t.Context(), box)
			record(t, box, keyed("a", 5)...)
			f.await(t, 5)
			p.Cut()
			if err := tryRecord(box, keyed("b", 1)...); err == nil {
				t.Error("an event was recorded in a database that is away")
			}
			await.That(t, "the log says that the database is away", func() bool { return j.has("WARN", "database unavailable", "error=") })
			await.Virtual(8 * time.Second)
			ageLeases(t, watch, 8*time.Second)
			if tries, lines := p.Refused(), j.lines(); tries < 8 || lines > 5 {
				t.Errorf("%d lines for %d tries, want at most 5 for at least 8: a log must not drown in one outage", lines, tries)
			}
			record(t, newBox(t, watch, newFake()), keyed("c", 5)...) // by another process, which can reach the database
			p.Restore()
			f.await(t, 10)
			await.That(t, "all are marked", func() bool { return count(t, watch, "state = 3") == 10 })
			await.That(t, "the log says that it is over", func() bool { return j.has("INFO", "database available again") })
			wantOrder(t, perKey(f.all())["c"], "c", 5)
		})
	})
}

// A firewall may drop a connection silently. Without a timeout the relay would wait for an answer
// until the kernel gives the connection up.
func TestSilentConnectionIsClosed(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		watch := d.Migrated(t, dialect.SetOutbox)
		through, p := dialecttest.Behind(t, d)
		f, j := newFake(), new(journal)
		box := newBox(t, through.Open(t), f, logged(j), outbox.WithLeaseTTL(200*time.Millisecond)) // an answer within 3 s
		start(t, t.Context(), box)
		record(t, box, keyed("a", 5)...)
		f.await(t, 5)
		// If the relay is late, the guard of its leases may take the silent connection. The relay then gets
		// a new one, and has no error to log. So the test goes on until the relay itself has met one.
		recorded, other := 5, newBox(t, watch, newFake())
		await.That(t, "the log speaks of a silent connection", func() bool {
			if p.Silence() == 0 {
				t.Fatal("there was no connection")
			}
			record(t, other, keyed(fmt.Sprint("b", recorded), 5)...)
			recorded += 5
			f.await(t, recorded)
			await.That(t, "all are marked", func() bool { return count(t, watch, "state = 3") == recorded })
			return j.has("WARN", "trying again")
		})
	})
}

// A connection may also become silent within one of the relay's transactions. The relay must close
// it too, even while it stops.
func TestSilentConnectionInATransactionIsClosed(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		for _, text := range []string{"SELECT range_id FROM", "UPDATE seambus_outbox ", "COMMIT"} {
			t.Run(text, func(t *testing.T) {
				t.Parallel()
				d := d.Another(t)
				watch := d.Migrated(t, dialect.SetOutbox)
				through, p := dialecttest.Behind(t, d)
				f := newFake()
				f.onCall = func(context.Context, string, []*message.Message) error {
					p.SilenceOn(text) // of the mark
					return nil
				}
				record(t, newBox(t, watch, newFake()), keyed("a", 5)...)
				execute(t, watch, "UPDATE seambus_outbox SET generation = 1 WHERE seq = 5") // PostgreSQL marks other rows without a transaction
				stop := start(t, t.Context(), newBox(t, through.Open(t), f, outbox.WithLeaseTTL(200*time.Millisecond)))
				f.await(t, 5)
				await.That(t, "all are marked", func() bool { return count(t, watch, "state = 3") == 5 })
				if !p.IsSilent() {
					t.Error("no connection fell silent")
				}
				check(t, stop())
			})
		}
	})
}

// The statement that gets no answer fails only after one and a half leases. A relay whose statements go on
// failing must leave its keys to others.
func TestRelayKeepsItsLeasesWhileOneConnectionIsSilent(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		inBubble(t, d, func(t *testing.T, watch *sql.DB) {
			const lease = 3 * time.Minute
			var silent atomic.Bool
			db := d.Hooked(t, dialecttest.Hooks{Before: func(ctx context.Context, text string, _ []driver.NamedValue) error {
				if silent.Load() && !strings.Contains(text, "AND expires_at < ") {
					<-ctx.Done()
				}
				return ctx.Err()
			}})
			start(t, t.Context(), newBox(t, db, newFake(), outbox.WithLeaseTTL(lease)))
			await.Virtual(time.Second)
			silent.Store(true)
			defer silent.Store(false)
			ends := func() (ends [2]string) {
				check(t, watch.QueryRow(`SELECT min(l.expires_at), min(r.expires_at) FROM seambus_outbox_leases l, seambus_outbox_relays r`).Scan(&ends[0], &ends[1]))
				return ends
			}
			var prolonged []int
			for minute := 1; minute <= 8; minute++ {
				before := ends()
				await.Virtual(time.Minute)
				if after := ends(); after[0] != before[0] && after[1] != before[1] {
					prolonged = append(prolonged, minute)
				}
			}
			if got := fmt.Sprint(prolonged); got != "[2 3 4 5]" {
				t.Errorf("the leases were prolonged after the minutes %s, want 2 to 5", got)
			}
		})
	})
}

// All renewals wait for the locks of such a transaction, and have two thirds of the default lease for that.
func TestTransactionThatLocksLeasesMayBeIdleForFiveSeconds(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		d.Migrated(t, dialect.SetOutbox)
		limits := make(chan string, 1)
		db := d.Hooked(t, dialecttest.Hooks{Before: func(_ context.Context, text string, _ []driver.NamedValue) error {
			if strings.Contains(text, "idle_in_transaction_session_timeout") || strings.Contains(text, "LEAST(@@session.wait_timeout") {
				select {
				case limits <- text:
				default:
				}
			}
			return nil
		}})
		box := newBox(t, db, newFake(), outbox.WithLeaseTTL(10*time.Second))
		for len(limits) > 0 {
			<-limits
		}
		start(t, t.Context(), box)
		if text := await.Receive(t, "the first renewal begins", limits); !strings.Contains(text, "CAST(5 AS") && !strings.Contains(text, "wait_timeout, 5)") {
			t.Errorf("the renewal begins with %s", text)
		}
	})
}

func TestReadOnlyDatabase(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		watch := d.Migrated(t, dialect.SetOutbox)
		user, readOnly := readOnlyUser(t, watch, d)
		readOnly(true)
		drop(t, watch, d)
		f, j := newFake(), new(journal)
		box := newBox(t, user, f, logged(j))
		start(t, t.Context(), box)
		err := tryRecord(box, keyed("a", 1)...)
		if err == nil || !strings.Contains(strings.ToUpper(err.Error()), "READ") || dialect.TroubleOf(err) != dialect.ReadOnly {
			t.Errorf("recording gave %v, want an error that says read-only", err)
		}
		await.That(t, "the log says so", func() bool { return j.has("WARN", "database unavailable", `why="the database is read-only"`) })
		record(t, newBox(t, watch, newFake()), keyed("b", 5)...) // this connection can write
		readOnly(false)                                          // for new connections
		f.await(t, 5)
		await.That(t, "all are marked", func() bool { return count(t, watch, "state = 3") == 5 })
		await.That(t, "the service records again", func() bool { return tryRecord(box, keyed("a", 3)...) == nil })
		f.await(t, 8)
	})
}

// readOnlyUser returns connections of a user, and a function that makes the database read-only for
// new connections of this user. This is like a server that was the primary before a failover.
func readOnlyUser(t *testing.T, admin *sql.DB, d dialecttest.Database) (user *sql.DB, set func(on bool)) {
	t.Helper()
	if d.Name == dialect.MySQL {
		return readOnlyMySQL(t, d)
	}
	d.NeedSuperuser(t)
	u, err := url.Parse(d.DSN)
	check(t, err)
	name := u.Query().Get("search_path")
	execute(t, admin, "CREATE ROLE "+name+" LOGIN PASSWORD 'only-for-tests'", "GRANT ALL ON SCHEMA "+name+" TO "+name, "GRANT ALL ON ALL TABLES IN SCHEMA "+name+" TO "+name)
	t.Cleanup(func() { execute(t, admin, "DROP OWNED BY "+name, "DROP ROLE "+name) })
	u.User = url.UserPassword(name, "only-for-tests")
	d.DSN = u.String()
	return d.Open(t), func(on bool) {
		execute(t, admin, fmt.Sprintf("ALTER ROLE %s SET default_transaction_read_only = %t", name, on))
	}
}

// readOnlyMySQL does not use SET GLOBAL read_only. That statement waits for all transactions of the
// server, and all later transactions would wait for it.
func readOnlyMySQL(t *testing.T, d dialecttest.Database) (user *sql.DB, set func(on bool)) {
	t.Helper()
	cfg, err := mysql.ParseDSN(d.DSN)
	check(t, err)
	connector, err := mysql.NewConnector(cfg)
	check(t, err)
	c := &readOnlyConnector{Connector: outbox.WrapMySQL(connector)}
	user = sql.OpenDB(c)
	t.Cleanup(func() { _ = user.Close() })
	return user, c.on.Store
}

// readOnlyConnector makes connections whose transactions are read-only while it is on.
type readOnlyConnector struct {
	driver.Connector
	on atomic.Bool
}

func (c *readOnlyConnector) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := c.Connector.Connect(ctx)
	if err != nil || !c.on.Load() {
		return conn, err
	}
	_, err = conn.(driver.ExecerContext).ExecContext(ctx, "SET SESSION TRANSACTION READ ONLY", nil)
	return conn, err
}

func execute(t *testing.T, db *sql.DB, statements ...string) {
	t.Helper()
	for _, s := range statements {
		if _, err := db.ExecContext(context.Background(), s); err != nil {
			t.Errorf("%s: %v", s, err)
		}
	}
}

func TestReadOnlySQLiteFile(t *testing.T) {
	t.Parallel()
	path := t.TempDir() + "/x.db"
	writer := openFile(t, path)
	record(t, newBox(t, writer, newFake()), keyed("a", 5)...)
	db, err := sql.Open("sqlite", "file:"+path+"?mode=ro&_pragma=busy_timeout(10000)")
	check(t, err)
	defer db.Close()
	f, j := newFake(), new(journal)
	box := newBox(t, db, f, logged(j))
	start(t, t.Context(), box)
	if err := tryRecord(box, keyed("b", 1)...); err == nil || !strings.Contains(err.Error(), "readonly") {
		t.Errorf("recording gave %v, want an error that says readonly", err)
	}
	await.That(t, "the log says so", func() bool { return j.has("WARN", "trying again", `why="the database is read-only"`) })
	if n := len(f.all()); n != 0 {
		t.Errorf("%d rows were sent without a lease", n)
	}
	start(t, t.Context(), newBox(t, writer, f)) // this relay can write
	f.await(t, 5)

	empty := t.TempDir() + "/empty.db"
	check(t, os.WriteFile(empty, nil, 0o600))
	none, err := sql.Open("sqlite", "file:"+empty+"?mode=ro")
	check(t, err)
	defer none.Close()
	if _, err := outbox.New(none, newFake()); err == nil || dialect.TroubleOf(err) != dialect.ReadOnly {
		t.Errorf("an outbox without tables in a file that is read-only: %v", err)
	}
}

// Two transactions record the same two ids in opposite order.
func TestDeadlockInRecordReachesTheCaller(t *testing.T) {
	t.Parallel()
	eachServer(t, func(t *testing.T, db *sql.DB) {
		f := newFake()
		box := newBox(t, db, f)
		start(t, t.Context(), box)
		first, second := begin(t, db), begin(t, db)
		check(t, box.Record(t.Context(), first, notes, note{Key: "a", ID: "x"}))
		check(t, box.Record(t.Context(), second, notes, note{Key: "a", ID: "y"}))
		run(t, first, `/*! DO 1 */`) // MySQL runs this comment, so the rows are written before it
		run(t, second, `/*! DO 1 */`)
		results := make(chan error, 2)
		finish := func(tx *sql.Tx, id string) {
			err := box.Record(context.Background(), tx, notes, note{Key: "a", ID: id})
			if err == nil {
				err = tx.Commit()
			} else {
				_ = tx.Rollback()
			}
			results <- err
		}
		go finish(first, "y")
		go finish(second, "x")
		err, other := <-results, <-results
		if err == nil {
			err, other = other, err
		}
		var pg *pgconn.PgError
		var my *mysql.MySQLError
		coded := errors.As(err, &pg) && pg.Code == "40P01" || errors.As(err, &my) && my.Number == 1213
		if !coded || other != nil || dialect.TroubleOf(err) != dialect.Deadlock || !strings.Contains(err.Error(), `outbox: record in "notes"`) {
			t.Errorf("%v and %v, want one deadlock with the driver's error in it", err, other)
		}
		box.Committed()
		f.await(t, 2) // the two events of the transaction that was not rolled back
	})
}

// PostgreSQL looks for a deadlock only once in each wait. So the mark must close the cycle: a third
// transaction stops it at its first row until the other one waits for the mark's leases.
func TestDeadlockOfAMarkIsTriedAgain(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		if d.Name == dialect.Postgres {
			d.NeedSuperuser(t)
			d.DSN += "&deadlock_timeout=100ms"
		}
		db := d.Migrated(t, dialect.SetOutbox)
		f, j := newFake(), new(journal)
		called, release := make(chan struct{}), make(chan struct{})
		f.onCall = func(context.Context, string, []*message.Message) error { close(called); <-release; return nil }
		box := newBox(t, db, f, logged(j), outbox.WithPoll(time.Hour), outbox.WithLeaseTTL(longLease))
		record(t, box, keyed("a", 2)...)
		execute(t, db, "CREATE TABLE ballast (n INTEGER)")
		start(t, t.Context(), box)
		<-called
		gate, other := begin(t, db), begin(t, db)
		defer func() { _ = gate.Rollback() }()
		defer func() { _ = other.Rollback() }()
		// The database rolls back the relay's transaction, not this one: this one does not look for
		// deadlocks and has changed more rows.
		if d.Name == dialect.Postgres {
			_, err := other.Exec("SET LOCAL deadlock_timeout = '1h'")
			check(t, err)
		}
		for range 100 {
			_, err := other.Exec("INSERT INTO ballast VALUES (1)")
			check(t, err)
		}
		_, err := gate.Exec("UPDATE seambus_outbox SET error_class = 'x' WHERE seq = 1")
		check(t, err)
		_, err = other.Exec("UPDATE seambus_outbox SET error_class = 'x' WHERE seq = 2")
		check(t, err)
		close(release)
		await.That(t, "the mark has its leases and waits for the first row", func() bool { return waiters(t, db, d) == 1 })
		updated := make(chan error, 1)
		go func() {
			_, err := other.Exec("UPDATE seambus_outbox_leases SET token = token")
			updated <- err
		}()
		await.That(t, "the other transaction waits for the leases", func() bool { return waiters(t, db, d) == 2 })
		check(t, gate.Rollback())
		check(t, await.Receive(t, "the other transaction gets the leases", updated))
		check(t, other.Commit())
		await.That(t, "the rows are marked", func() bool { return count(t, db, "state = 3") == 2 })
		if !j.has("WARN", "could not be marked, trying again", "two transactions waited for each other") {
			t.Error("the relay met no deadlock, so nothing was shown")
		}
		if n := len(f.all()); n != 2 {
			t.Errorf("%d sends of two rows", n)
		}
	})
}

// waiters counts the test's connections that wait for a lock.
func waiters(t *testing.T, db *sql.DB, d dialecttest.Database) (n int) {
	t.Helper()
	// InnoDB does not update its own table of transactions while it is read often.
	text := `SELECT count(*) FROM information_schema.processlist WHERE db = DATABASE() AND info LIKE 'UPDATE%' AND time >= 1
		AND id <> CONNECTION_ID()`
	if d.Name == dialect.Postgres {
		text = `SELECT count(*) FROM pg_stat_activity WHERE application_name = current_setting('application_name') AND wait_event_type = 'Lock'`
	}
	check(t, db.QueryRow(text).Scan(&n))
	return n
}
