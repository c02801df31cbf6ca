package inboxstore_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	store "github.com/seambus/seambus/internal/store/inboxstore"
)

// On a large inbox the short timeout would cancel these calls each time that they are tried.
func TestStatementsThatMayReadAWholeTableGetTheLongTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, s, tx := openOnFake(t)
		ctx, sub, all := t.Context(), store.Subscription{Group: "billing", Topic: "orders"}, new(store.Filter)
		long := func(_ any, err error) {
			t.Helper()
			server.wantTimeout(t, dbpool.LongPatience, err)
		}

		long(s.Sweeper.IDsAfter(ctx, 0, 1))
		long(s.Sweeper.GroupsWithAttempts(ctx))
		long(s.Sweeper.ParkedTopics(ctx, sub.Group, "dead", time.Hour))
		long(s.Sweeper.SweepDiscarded(ctx, sub, 1, time.Hour))
		long(s.Sweeper.SilentKeys(ctx, sub, 1))
		long(s.Sweeper.SweepPastKeys(ctx, sub, 1))
		long(s.Sweeper.LanesLeftApplying(ctx, sub.Group))
		long(nil, s.Sweeper.EachVersioned(ctx, nil))

		long(s.Lists.List(ctx, all, 0, 1, false))
		long(s.Lists.Bound(ctx, all))
		long(s.Lists.Count(ctx, all))
		long(s.Lists.Backlogs(ctx))
		long(s.Lists.StaleInOrder(ctx, all, 0))
		long(s.Causes.List(ctx, "", time.Now(), 1, 1))
		long(s.Causes.FindCauses(ctx, 1))
		long(s.History.LatestHandled(ctx, "key", sub.Topic, 0, 1, 1))
		long(s.History.AttemptsOf(ctx, []string{"id"}))
		_, _, err := s.History.Rates(ctx)
		long(nil, err)

		long(s.IDs.CountHandled(ctx, tx, sub.Group, "", time.Now()))
		long(s.IDs.ForgetHandled(ctx, tx, sub.Group, "", time.Now()))
		long(nil, s.Backfills.ForgetPastKeys(ctx, tx, sub.Group, "", time.Now()))
		long(s.Backfills.HandlesKeys(ctx, tx, sub.Group, sub.Topic))
		_, err = s.Backfills.End(ctx, tx, sub.Group, sub.Topic)
		server.sent = server.sent[1:] // the first statement changes one row
		long(nil, err)
	})
}

// With the long timeout, a silent connection would stop a subscription for ten minutes.
func TestStatementsForWhichAnEventWaitsGetTheShortTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, s, tx := openOnFake(t)
		ctx, e := t.Context(), store.Event{Lane: store.Lane{Group: "billing", Topic: "orders", Key: "key"}, ID: "id"}
		short := func(_ any, err error) {
			t.Helper()
			server.wantTimeout(t, dbpool.Patience, err)
		}

		short(s.Claims.Claim(ctx, tx, e, 0))
		short(s.IDs.Handled(ctx, tx, e))
		short(s.Parked.Find(ctx, tx, e))
		short(s.Lanes.Due(ctx, e.Group, e.Topic, 1))
		short(s.Attempts.History(ctx, e.Group, e.Source, e.ID))
		short(s.Routers.Returned(ctx, e))
		short(s.Backfills.BehindPast(ctx, tx, e, time.Now(), 0))
		short(s.Subscriptions.Pauses(ctx))
	})
}

func openOnFake(t *testing.T) (*fakePgx, *store.Store, *sql.Tx) {
	t.Helper()
	server := new(fakePgx)
	db := sql.OpenDB(server)
	t.Cleanup(func() { check(t, db.Close()) })
	postgres, err := dialect.For(db)
	check(t, err)
	s, err := store.Open(t.Context(), db, postgres, sql.LevelDefault)
	check(t, err)
	tx, err := db.BeginTx(t.Context(), nil)
	check(t, err)
	return server, s, tx
}

// fakePgx is a driver with empty tables, which notes the deadline of each statement about them.
// Package dialect takes it for PostgreSQL because of its name. SQLite would get no timeouts.
type fakePgx struct{ sent []sentStatement }

type sentStatement struct {
	text     string
	deadline time.Time
}

// wantTimeout checks the statements since its last call. err is their result. It needs a synctest
// bubble, in which no time has passed since they were sent.
func (f *fakePgx) wantTimeout(t *testing.T, want time.Duration, err error) {
	t.Helper()
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		t.Error(err)
	}
	if len(f.sent) == 0 {
		t.Error("the call has sent no statement")
	}
	for _, s := range f.sent {
		if got := time.Until(s.deadline); got != want {
			t.Errorf("the timeout is %v, want %v: %s", got, want, s.text)
		}
	}
	f.sent = nil
}

func (f *fakePgx) note(ctx context.Context, text string) {
	deadline, _ := ctx.Deadline()
	f.sent = append(f.sent, sentStatement{text, deadline})
}

func (f *fakePgx) ExecContext(ctx context.Context, text string, _ []driver.NamedValue) (driver.Result, error) {
	f.note(ctx, text)
	return driver.RowsAffected(1), nil
}

func (f *fakePgx) QueryContext(ctx context.Context, text string, _ []driver.NamedValue) (driver.Rows, error) {
	switch {
	case strings.Contains(text, "seambus_"):
		f.note(ctx, text)
		return new(column), nil
	case strings.Contains(text, "isolation"):
		return &column{"read committed"}, nil
	default: // the clock
		return &column{time.Now().UnixMicro()}, nil
	}
}

func (f *fakePgx) Connect(context.Context) (driver.Conn, error) { return f, nil }
func (f *fakePgx) Open(string) (driver.Conn, error)             { return f, nil }
func (f *fakePgx) Driver() driver.Driver                        { return f }
func (f *fakePgx) Begin() (driver.Tx, error)                    { return f, nil }
func (*fakePgx) Prepare(string) (driver.Stmt, error)            { return nil, errors.ErrUnsupported }
func (*fakePgx) Commit() error                                  { return nil }
func (*fakePgx) Rollback() error                                { return nil }
func (*fakePgx) Close() error                                   { return nil }

// column is a result with one value in each row.
type column []driver.Value

func (*column) Columns() []string { return []string{"value"} }
func (*column) Close() error      { return nil }

func (c *column) Next(row []driver.Value) error {
	if len(*c) == 0 {
		return io.EOF
	}
	row[0], *c = (*c)[0], (*c)[1:]
	return nil
}
