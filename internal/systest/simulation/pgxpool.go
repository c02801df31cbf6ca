package simulation

import (
	"context"
	"database/sql"
	"fmt"
	"hash/crc32"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/config/pgxdb"
	"github.com/seambus/seambus/inbox/pgxinbox"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/outbox/pgxoutbox"
	"github.com/seambus/seambus/transport/memory"
)

// On PostgreSQL, a plan with the feature pgxpool runs as the guide recommends: the configuration opens
// a pool of pgx, producers use pgxoutbox, and handlers use pgxinbox. Nothing wraps the driver of that
// pool. Its pauses and crashes happen in the sockets; see sockets.go.

func drawPool(offer func(name string, percent int)) {
	offer("pgxpool", 50)
	offer("cancelled-statements", 75)
}

// sharedPoolSize is larger than the pool of a service, because all processes share it.
const sharedPoolSize = 30

const poolFile = `version: 1
transport: memory://
databases: {main: {url: "${env:URL}", max_open: %d}}
`

func (w *world) openPgxPool(size int, adjust func(*pgxpool.Config)) (db *sql.DB, closeDB func() error) {
	cfg, err := config.Parse("seambus.yaml", fmt.Appendf(nil, poolFile, size),
		config.WithEnvironment([]string{"URL=" + w.dsn}), config.WithDrivers(memory.Driver), pgxdb.WithPools(adjust))
	w.must(err)
	stack, err := config.Open(w.ctx, cfg)
	w.must(err)
	return stack.DB("main"), stack.Close
}

func (w *world) openPool() {
	w.db, w.closeDB = w.openPgxPool(sharedPoolSize, func(c *pgxpool.Config) { w.useSockets(c, nil) })
	if w.pool = pgxdb.Pool(w.db); w.pool == nil {
		w.tb.Fatal("the configuration has not opened a pool of pgx")
	}
}

// inTx runs the transaction of a producer.
func (w *world) inTx(box *outbox.Outbox, fn func(tx outbox.Execer) error) error {
	if w.pool == nil {
		return box.InTx(w.ctx, func(tx *sql.Tx) error { return fn(tx) })
	}
	return pgxoutbox.InTx(w.ctx, box, w.pool, func(tx pgx.Tx) error { return fn(pgxoutbox.Tx(tx)) })
}

// applyWithPgx is [world.apply] for the pool. The handler spends the time of its work in a statement.
func (w *world) applyWithPgx(ctx context.Context, group string, b body) error {
	tx, err := pgxinbox.Tx(ctx)
	if err != nil {
		return err
	}
	if b.Script.Work > 0 {
		if err := sleepIn(ctx, tx, b.Script.Work); err != nil {
			return err
		}
	}
	choice := int(crc32.ChecksumIEEE(fmt.Append(nil, w.plan.pauses, group, b.ID)) >> 1)
	if err := inserts[choice%len(inserts)](ctx, tx, []any{int64(w.now()), group, b.ID}); err != nil {
		return err
	}
	if w.plan.has("cancelled-statements") && choice/len(inserts)%4 == 0 {
		if err := w.loseLeaseInStatement(ctx, tx, group, b); err != nil {
			return err
		}
	}
	if !w.serializable {
		return nil
	}
	var n int
	if err := tx.QueryRow(ctx, readCounter, group).Scan(&n); err != nil {
		return err
	}
	_, err = tx.Exec(ctx, writeCounter, group, n+1)
	return err
}

func sleepIn(ctx context.Context, tx pgx.Tx, d time.Duration) error {
	_, err := tx.Exec(ctx, `SELECT pg_sleep($1)`, d.Seconds())
	return err
}

const insertEffect = `INSERT INTO effects (written, grp, id) VALUES ($1, $2, $3)`

// inserts are the ways in which pgx writes a row.
var inserts = []func(ctx context.Context, tx pgx.Tx, row []any) error{
	func(ctx context.Context, tx pgx.Tx, row []any) error {
		_, err := tx.Exec(ctx, insertEffect, row...)
		return err
	},
	func(ctx context.Context, tx pgx.Tx, row []any) error {
		return pgx.BeginFunc(ctx, tx, func(nested pgx.Tx) error {
			return nested.QueryRow(ctx, insertEffect+` RETURNING n`, row...).Scan(new(int))
		})
	},
	func(ctx context.Context, tx pgx.Tx, row []any) error {
		var batch pgx.Batch
		batch.Queue(insertEffect, row...)
		return tx.SendBatch(ctx, &batch).Close()
	},
	func(ctx context.Context, tx pgx.Tx, row []any) error {
		_, err := tx.CopyFrom(ctx, pgx.Identifier{"effects"}, []string{"written", "grp", "id"}, pgx.CopyFromRows([][]any{row}))
		return err
	},
}

// loseLeaseInStatement runs short statements, and meanwhile lets the event's lease expire. It does so
// once for each event and group. An event that comes from the inbox has no lease, and just continues.
func (w *world) loseLeaseInStatement(ctx context.Context, tx pgx.Tx, group string, b body) (err error) {
	if _, again := w.cancelled.LoadOrStore([2]string{group, b.ID}, nil); again || w.calm.Load() {
		return nil
	}
	const step = 5 * time.Millisecond
	expired := make(chan struct{})
	time.AfterFunc(step, func() {
		defer close(expired)
		if w.broker.queues.of(group).ExpireLease(b.Topic, group, b.ID) {
			w.disturbf("%s loses the lease of %s in a statement", group, b.ID)
		}
	})
	for i := 0; i < 6 && err == nil; i++ {
		err = sleepIn(ctx, tx, step)
	}
	<-expired
	return err
}
