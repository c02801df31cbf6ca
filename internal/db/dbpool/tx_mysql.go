package dbpool

import (
	"context"
	"database/sql"
	"sync/atomic"
)

// mysqlTx is the txDriver for MySQL and MariaDB. It ends the transaction itself when the caller's
// context is canceled, because the session's idle timeout must be restored afterwards.
type mysqlTx struct {
	plainTx

	raw           atomic.Value // the driver's connection
	interruptible atomic.Bool
	stop          func() bool // stops watching the caller's context
}

// adopter is implemented by the connections of package mysqlpipe.
type adopter interface {
	AdoptNextTx()
	NoteCommit()
}

// newMySQLTx returns a driver that is interruptible.
func newMySQLTx(t *Tx) *mysqlTx {
	d := &mysqlTx{plainTx: plainTx{t}}
	d.interruptible.Store(true)
	d.stop = context.AfterFunc(t.ctx, func() {
		if d.interruptible.Load() {
			t.cancel()
		}
		t.End(nil)
	})
	return d
}

func (d *mysqlTx) begin(options *sql.TxOptions) (*sql.Tx, error) {
	_ = d.t.Conn.Raw(func(raw any) error { // if the connection is closed, BEGIN fails too
		d.raw.Store(raw)
		if c, ok := raw.(adopter); ok {
			c.AdoptNextTx()
		}
		return nil
	})
	return d.plainTx.begin(options)
}

func (d *mysqlTx) setInterruptible(on bool) { d.interruptible.Store(on) }

func (d *mysqlTx) closeSocket() {
	if socket := socketOf(d.raw.Load()); socket != nil {
		_ = socket.Close()
	}
}

func (d *mysqlTx) commit(block func(context.Context) error) error {
	t := d.t
	if block == nil {
		t.state = txNone
		return t.watchedCommit(t.SQL.Commit)
	}
	if err := t.watchedCommit(func() error { return block(&t.calls) }); err != nil {
		return err
	}
	t.state, t.idle = txNone, 0
	if c, ok := d.raw.Load().(adopter); ok {
		_ = t.Conn.Raw(func(any) error { c.NoteCommit(); return nil })
	}
	_ = t.within(t.SQL.Commit) // only tells database/sql
	return nil
}

func (d *mysqlTx) release() {
	t := d.t
	if d.stop(); t.Conn == nil || t.idle == 0 {
		d.plainTx.release()
		return
	}
	if t.discard || t.pool.Do(t.calls.Context, d.restoreSession) != nil {
		Discard(t.Conn)
	}
}

func (d *mysqlTx) restoreSession(ctx context.Context) error {
	_, err := d.t.Conn.ExecContext(ctx, RestoreOnMySQL)
	return err
}

// blockSavesRoundTrip reports whether [Tx.CommitBy] is faster than [Tx.Commit] on MariaDB: its block
// also restores the session, and package mysqlpipe sends no COMMIT after it.
func (t *Tx) blockSavesRoundTrip() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	d, ok := t.driver.(*mysqlTx)
	if !ok {
		return false
	}
	_, adopted := d.raw.Load().(adopter)
	return adopted || t.idle > 0
}
