package board

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"
)

const (
	// maxRead limits the changes that are read from the journal at once.
	maxRead = 500
	// retryEvery is how often Follow tries again after the journal or the cache has failed.
	retryEvery = 500 * time.Millisecond
	// syncEvery limits how far the table of orders is behind the journal.
	syncEvery = 2 * time.Second
	// lastSyncWithin limits how long the last Sync delays a shutdown.
	lastSyncWithin = 10 * time.Second
	// History is the number of changes that are kept for clients that reconnect.
	History = 1024
)

// Audience receives each change once and in order.
type Audience interface {
	// Begin receives the history, and the counts after its last change. It is called before the
	// first Publish.
	Begin(epoch string, history []Change, seq int64, counts map[string]int)
	Publish(changes []Change)
}

// Follow passes new changes of the journal to the cache and then to the audience, and updates the
// table of orders, until ctx ends. The audience does not wait for a cache that fails. Several
// processes may follow the same journal. Call Follow when the bus is ready, because its watcher reports
// the changes.
func (b *Board) Follow(ctx context.Context, to Audience, log *slog.Logger) error {
	if err := b.begin(ctx, to); ctx.Err() != nil {
		return b.end(context.WithoutCancel(ctx))
	} else if err != nil {
		return err
	}
	b.refill(ctx, log)
	retry, sync := time.NewTicker(retryEvery), time.NewTicker(syncEvery)
	defer retry.Stop()
	defer sync.Stop()
	for unread := true; ; {
		if unread {
			err := b.publish(ctx, to, log)
			if unread = err != nil; unread && ctx.Err() == nil {
				log.WarnContext(ctx, "journal could not be read", "error", err)
			}
		}
		select {
		case <-b.wake:
			unread = true
		case <-retry.C:
			if b.cold.Load() {
				b.refill(ctx, log)
			}
		case <-sync.C:
			if err := b.Sync(ctx); err != nil && ctx.Err() == nil {
				log.WarnContext(ctx, "table of orders could not be synchronised", "error", err)
			}
		case <-ctx.Done():
			return b.end(context.WithoutCancel(ctx))
		}
	}
}

// end synchronises the table once more, so that the next start has less to do.
func (b *Board) end(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, lastSyncWithin)
	defer cancel()
	return b.Sync(ctx)
}

// begin sends the history to the audience.
func (b *Board) begin(ctx context.Context, to Audience) error {
	return b.inReadTx(ctx, func(tx querier) error {
		var seq int64
		if err := tx.QueryRowContext(ctx, newest).Scan(&seq); err != nil {
			return fmt.Errorf("board: %w", err)
		}
		history, err := after(ctx, tx, seq-History, History)
		if err != nil {
			return err
		}
		counts, err := countAll(ctx, tx)
		if err != nil {
			return err
		}
		b.passed.Store(seq)
		to.Begin(b.epoch, history, seq, counts)
		return nil
	})
}

// Count adds a change to the counts.
func Count(counts map[string]int, c Change) {
	if c.Status == "" {
		return
	}
	counts[c.Status]++
	if c.From != "" {
		counts[c.From]--
	}
}

// publish passes new changes to the cache and the audience.
func (b *Board) publish(ctx context.Context, to Audience, log *slog.Logger) error {
	for {
		at := b.passed.Load()
		changes, err := after(ctx, b.db, at, maxRead)
		if err != nil || len(changes) == 0 {
			return err
		}
		b.updateCache(ctx, at, changes, log)
		b.passed.Store(changes[len(changes)-1].Seq)
		to.Publish(changes)
	}
}

// updateCache passes changes to the cache. If the cache fails, readers do not use it until refill
// succeeds.
func (b *Board) updateCache(ctx context.Context, after int64, changes []Change, log *slog.Logger) {
	if b.cache == nil || b.cold.Load() {
		return
	}
	err := b.cache.Apply(ctx, b.epoch, after, changes)
	if errors.Is(err, ErrCold) {
		b.cold.Store(true)
		b.refill(ctx, log)
		return
	}
	if err != nil && ctx.Err() == nil {
		b.cold.Store(true)
		log.WarnContext(ctx, "cache update failed, readers use SQL", "error", err)
	}
}

// refill compares the last change in the cache with the one in SQL. If they differ, it fills the
// cache again from SQL.
func (b *Board) refill(ctx context.Context, log *slog.Logger) {
	if b.cache == nil {
		return
	}
	b.cold.Store(true)
	ctx, cancel := context.WithTimeout(ctx, syncEvery)
	defer cancel()
	// Read the cache first. It contains only committed changes, so a cache that is ahead of SQL
	// belongs to another database.
	at, err := b.cache.Seq(ctx, b.epoch)
	if err != nil && !errors.Is(err, ErrCold) {
		log.DebugContext(ctx, "cache unavailable, readers use SQL", "error", err)
		return
	}
	fromSQL, sqlErr := b.fromSQL(ctx)
	if sqlErr != nil {
		log.WarnContext(ctx, "board could not be read", "error", sqlErr)
		return
	}
	if err != nil || at != fromSQL.Seq {
		if err := b.cache.Replace(ctx, fromSQL); err != nil {
			log.WarnContext(ctx, "cache could not be filled, readers use SQL", "error", err)
			return
		}
		log.InfoContext(ctx, "cache filled from SQL", "cache_seq", at, "sql_seq", fromSQL.Seq)
	}
	b.cold.Store(false)
}
