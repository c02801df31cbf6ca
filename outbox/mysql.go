package outbox

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/db/mysqlpipe"
	store "github.com/seambus/seambus/internal/store/outboxstore"
)

// OpenMySQL replaces sql.Open("mysql", dsn) for a pool that you record events with. The program
// must import github.com/go-sql-driver/mysql. Databases in the config file are already opened this
// way.
//
// The pool's connections buffer recorded events and write them at commit time, which is how events
// with the same key are published in commit order on MySQL and MariaDB. In any other pool,
// [Outbox.Record] rejects events that have a partition key.
//
// Until the commit, a transaction buffers about 4 MiB of events in memory, and the rest in a
// temporary file in [os.TempDir]. If that file cannot be written, Record fails once the buffer
// exceeds 64 MiB.
func OpenMySQL(dsn string) (*sql.DB, error) {
	unused, err := sql.Open("mysql", dsn) // the only way to find a driver by its name
	if err != nil {
		return nil, fmt.Errorf("outbox: open MySQL: %w", err)
	}
	defer func() { _ = unused.Close() }() // it has no connection
	d, ok := unused.Driver().(driver.DriverContext)
	if !ok {
		return nil, errors.New("outbox: open MySQL: the driver is not github.com/go-sql-driver/mysql")
	}
	connector, err := d.OpenConnector(dsn)
	if err != nil {
		return nil, fmt.Errorf("outbox: open MySQL: %w", err)
	}
	return sql.OpenDB(WrapMySQL(connector)), nil
}

// WrapMySQL is [OpenMySQL] for a connector of github.com/go-sql-driver/mysql. Pass the result to sql.OpenDB,
// or to a library that traces statements.
func WrapMySQL(c driver.Connector) driver.Connector { return mysqlpipe.Wrap(c) }

var errOtherPool = event.Disclose(fmt.Errorf(`%w: replace sql.Open("mysql", dsn) with outbox.OpenMySQL(dsn), or sql.OpenDB(c) with `+
	`sql.OpenDB(outbox.WrapMySQL(c)), and give that pool to your ORM; see docs/reference/databases.md`, mysqlpipe.ErrNotHeld))

// holdTarget identifies the buffered INSERTs whose results are checked in the same way.
type holdTarget struct {
	outbox    *Outbox
	topic     string
	inHandler bool
}

// bufferUntilCommit is [Outbox.insert] on MySQL. It returns the number of new rows that are written already.
func (o *Outbox) bufferUntilCommit(ctx context.Context, tx Execer, keys event.Keys, rows []store.Row) (written int64, _ error) {
	if len(rows) == 0 {
		return 0, nil
	}
	_, commits := tx.(interface{ Commit() error })
	hasKey := slices.ContainsFunc(rows, func(r store.Row) bool { return r.Key != "" })
	isTick := ctx.Value(scheduleKey{}) != nil // its transaction has locked the schedule's row already
	needsOrder := hasKey && !isTick && (commits || !o.cfg.optionalTx)
	t := consume.TransactionOf(ctx)
	inHandler := t != nil && (isInboxTx(t, tx) || t.IsOpenOn(o.pool.Connections().ID()) && autocommitter(tx) == nil)
	target := holdTarget{o, rows[0].Topic, inHandler}
	if inHandler { // tx may be a wrapper that cannot query
		t.Lookup.Lock()
		defer t.Lookup.Unlock()
		if err := o.lookUpIDs(ctx, t.Tx, keys, target, rows); err != nil {
			return 0, err
		}
	}
	for len(rows) > 0 {
		first, _ := store.FirstInsert(rows)
		part := rows[:first]
		rows = rows[first:]
		hold := &mysqlpipe.Hold{Required: needsOrder, Target: target, Data: packRows(part), Written: target.check(tx, keys)}
		n, err := o.store.Writer.Insert(hold.With(ctx), tx, part)
		switch {
		case err != nil, hold.Taken:
		case needsOrder:
			err = errOtherPool
		default:
			written += n
			err = o.checkInserted(ctx, tx, keys, part, n)
		}
		if err != nil {
			return 0, err
		}
	}
	return written, nil
}

// check returns a [mysqlpipe.Hold.Written]. It must not refer to the rows, which would stay in memory.
func (t holdTarget) check(tx Execer, keys event.Keys) func(context.Context, dialect.Execer, []driver.Value, int64, error) error {
	return func(ctx context.Context, x dialect.Execer, data []driver.Value, n int64, err error) error {
		if err == nil {
			err = t.outbox.checkInserted(ctx, x, keys, unpackRows(t.topic, data), n)
		}
		if t.inHandler && errors.Is(err, ErrIDUsed) { // in the next attempt Record returns it, so the handler can catch it
			err = fmt.Errorf("%w: %s", dialect.ErrConflict, err.Error())
		}
		if err != nil {
			return t.outbox.recordError(t.topic, tx, err)
		}
		t.outbox.relay.Recorded(n)
		return nil
	}
}

// lookUpIDs returns [ErrIDUsed] in advance, because a handler cannot catch the error of its commit. It takes no
// locks, so it misses the events of transactions that are still open.
func (o *Outbox) lookUpIDs(ctx context.Context, tx Execer, keys event.Keys, target holdTarget, rows []store.Row) error {
	buffered := make(map[string]*store.Row) // events of this transaction, which the table does not contain yet
	for i := range rows {
		if rows[i].Repeated {
			buffered[rows[i].ID] = nil
		}
	}
	lookup := ctx
	if len(buffered) > 0 {
		lookup = mysqlpipe.Visit(ctx, func(of any, data []driver.Value) {
			for _, r := range unpackRows(target.topic, data) {
				if first, wanted := buffered[r.ID]; wanted && first == nil && of == target {
					r.Payload = slices.Clone(r.Payload)
					buffered[r.ID] = &r
				}
			}
		})
	}
	places, err := o.store.Writer.Recorded(lookup, tx, rows)
	if err != nil {
		return err
	}
	for i := range rows {
		if _, stored := slices.BinarySearch(places, i); stored {
			err = checkDuplicates(ctx, tx, keys, rows[i:i+1], o.store.Writer.CompareVisible)
		} else {
			err = checkSameEvent(ctx, keys, &rows[i], buffered[rows[i].ID])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// packRows returns what [Outbox.checkInserted] needs of the rows. Only chosen ids are compared.
func packRows(rows []store.Row) (data []driver.Value) {
	for i := range rows {
		r := &rows[i]
		if data = append(data, int64(r.Origin)); r.Origin == store.Chosen {
			data = append(data, r.ID, r.Type, r.SchemaVersion, r.ContentType, r.Key, r.Cause, r.Payload, r.Created.UnixMicro())
		}
	}
	return data
}

func unpackRows(topic string, data []driver.Value) (rows []store.Row) {
	next := func() (v driver.Value) {
		v, data = data[0], data[1:]
		return v
	}
	for len(data) > 0 {
		r := store.Row{Topic: topic, Origin: store.IDOrigin(next().(int64))}
		if r.Origin == store.Chosen {
			for _, field := range [...]*string{&r.ID, &r.Type, &r.SchemaVersion, &r.ContentType, &r.Key, &r.Cause} {
				*field = next().(string)
			}
			r.Payload, r.Created = next().([]byte), time.UnixMicro(next().(int64))
		}
		rows = append(rows, r)
	}
	return rows
}
