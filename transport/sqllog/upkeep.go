package sqllog

import (
	"context"
	"database/sql"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/flow/clock"
)

// This file has what the [keeper] does by itself: it pings the kept connection, replaces it, and closes it.

// run looks after the kept connection until ctx ends, and then closes it. The pings notice
// its loss while no member needs it, and keep a proxy from closing it.
func (k *keeper) run(ctx context.Context) {
	defer k.close()
	pings := time.NewTicker(k.pingPause)
	defer pings.Stop()
	forget := time.NewTicker(dbpool.IdleConnTime)
	defer forget.Stop()
	var changing sync.WaitGroup
	defer changing.Wait()
	changing.Go(func() { k.changeConnections(ctx) })
	for {
		select {
		case <-pings.C:
			k.pingKept(ctx)
		case <-forget.C:
			k.mu.Lock()
			clear(k.known)
			k.mu.Unlock()
		case <-ctx.Done():
			return
		}
	}
}

func (k *keeper) pingKept(ctx context.Context) {
	if !k.awaitTurn(ctx) {
		return
	}
	defer k.endTurn()
	if k.conn != nil {
		_ = k.store.Pool.Do(ctx, func(ctx context.Context) error { // lost reports it
			return k.useKept(ctx, k.epoch, ping)
		})
	}
}

func ping(ctx context.Context, c *sql.Conn) error { return c.PingContext(ctx) }

// changeConnections replaces the kept connection after each [dbpool.Database.KeepTime].
func (k *keeper) changeConnections(ctx context.Context) {
	keepTime := dbpool.Of(k.store.db).KeepTime()
	if keepTime == 0 {
		return
	}
	for clock.Sleep(ctx, keepTime); ctx.Err() == nil; clock.Sleep(ctx, keepTime) {
		if err := k.store.Pool.Do(ctx, k.changeConnection); err != nil && ctx.Err() == nil {
			k.unchanged(err)
		}
	}
}

// changeConnection keeps another connection. The epoch goes on if the old one still reaches the server
// of the next: no crash or failover then lies between the two. It waits for a full pool or a login
// before it takes its turn.
func (k *keeper) changeConnection(ctx context.Context) error {
	next, err := k.store.db.Conn(ctx)
	if err != nil {
		return err
	}
	server, err := k.prepare(ctx, next)
	if err != nil {
		dbpool.Discard(next)
		return err
	}
	select {
	case k.turn <- struct{}{}:
		defer k.endTurn()
	case <-ctx.Done():
		dbpool.Discard(next)
		return ctx.Err()
	}
	goesOn := k.conn != nil && k.useKept(ctx, k.epoch, func(ctx context.Context, old *sql.Conn) error {
		if server != k.server {
			return errEpoch
		}
		return k.checkServer(ctx, old)
	}) == nil
	if !goesOn {
		dbpool.Discard(next)
		return nil
	}
	dbpool.Discard(k.conn)
	k.mu.Lock()
	defer k.mu.Unlock()
	k.conn = next
	return nil
}

func (k *keeper) close() {
	k.turn <- struct{}{}
	defer k.endTurn()
	if k.conn != nil {
		dbpool.Discard(k.conn)
	}
	k.closed = true
	k.endEpoch()
	k.release()
}
