package sqllog_test

import (
	"context"
	"database/sql"
	"net"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/seambus/seambus/internal/db/hint"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport/sqllog"
)

// countedConn counts writes. pgx writes once for each round trip.
type countedConn struct {
	net.Conn

	writes *atomic.Int64
}

func (c countedConn) Write(p []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(p)
}

// oneSession returns a pool with one connection, on which a transport sends no notifications.
func oneSession(t *testing.T, mode pgx.QueryExecMode) (db *sql.DB, trips *atomic.Int64) {
	t.Helper()
	cfg, err := pgx.ParseConfig(dialecttest.Postgres(t).DSN)
	check(t, err)
	trips, dial := new(atomic.Int64), cfg.DialFunc
	cfg.DefaultQueryExecMode = mode
	cfg.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		return countedConn{conn, trips}, err
	}
	db = stdlib.OpenDB(*cfg, stdlib.OptionShouldPing(func(context.Context, stdlib.ShouldPingParams) bool { return false }))
	hint.TurnOff(db)
	db.SetMaxOpenConns(1)
	t.Cleanup(func() { check(t, db.Close()) })
	return db, trips
}

func TestPublishTakesTwoRoundTripsOrThreeIfItIsLarge(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	for _, mode := range []pgx.QueryExecMode{pgx.QueryExecModeCacheStatement, pgx.QueryExecModeCacheDescribe, pgx.QueryExecModeExec, pgx.QueryExecModeSimpleProtocol} {
		db, trips := oneSession(t, mode)
		publisher := openQuiet(t, db, sqllog.WithMigrate()).Publisher()
		publish := func(bytes int) int64 {
			before, msg := trips.Load(), newMessage("a", "1")
			msg.Payload = make([]byte, bytes)
			check(t, publisher.Publish("orders", msg))
			return trips.Load() - before
		}
		for _, c := range []struct{ bytes, want int }{{500, 2}, {5000, 3}} {
			publish(c.bytes) // prepares the statements
			if got := publish(c.bytes); got != int64(c.want) {
				t.Errorf("%v: %d bytes took %d round trips, want %d", mode, c.bytes, got, c.want)
			}
		}
		awaitColumn(t, db, `SELECT position FROM seambus_log ORDER BY position`, "0 1 2 3")
	}
}

func TestSmallPublishesAreNotPlannedEachTime(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	db, _ := oneSession(t, pgx.QueryExecModeCacheStatement)
	publisher := openQuiet(t, db, sqllog.WithMigrate()).Publisher()
	for n := range 20 { // PostgreSQL plans the first five calls
		check(t, publisher.Publish("orders", newMessage("a", strconv.Itoa(n))))
	}
	for _, text := range []string{"idle_in_transaction_session_timeout", "ORDER BY part FOR UPDATE", "WITH ends AS"} {
		var reused int
		check(t, db.QueryRow(`SELECT coalesce(max(generic_plans), 0) FROM pg_prepared_statements WHERE strpos(statement, $1) > 0`, text).Scan(&reused))
		if reused < 10 {
			t.Errorf("the statement with %q has used its plan %d times in 20 calls", text, reused)
		}
	}
}

// A trigger shows the settings under which the insert runs.
func TestPublishIsReadCommittedAndHasAnIdleLimit(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	db, _ := oneSession(t, pgx.QueryExecModeCacheStatement)
	publisher := openQuiet(t, db, sqllog.WithMigrate()).Publisher()
	_, err := db.Exec(`CREATE FUNCTION settings() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  NEW.message_uuid = current_setting('transaction_isolation') || ', ' || current_setting('idle_in_transaction_session_timeout');
  RETURN NEW;
END $$;
CREATE TRIGGER settings BEFORE INSERT ON seambus_log FOR EACH ROW EXECUTE FUNCTION settings();
SET default_transaction_isolation = 'repeatable read'`)
	check(t, err)
	check(t, publisher.Publish("orders", newMessage("a", "1")))
	var got string
	check(t, db.QueryRow(`SELECT message_uuid FROM seambus_log`).Scan(&got))
	if want := "read committed, 10s"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
