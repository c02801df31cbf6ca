package sqllog

import (
	"context"
	"database/sql"
	"errors"
	"slices"
	"sync"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// Each topic has its own writer, so that a topic that is locked or refuses messages delays no other.
// If events are spread over many topics, each transaction then has only one or two of them. So on
// PostgreSQL, batches that arrive while several others are being written share one transaction. It
// waits for no lock. A batch that it cannot write goes back to its own writer.

// aloneMost is how many topics are written at the same time in transactions of their own.
const aloneMost = 2

// sharedWrites holds the batches that wait for a shared transaction.
type sharedWrites struct {
	mu      sync.Mutex
	alone   int // running transactions of single topics
	waiting []*sharedBatch
	writing bool
}

// sharedBatch is a batch in a shared transaction.
type sharedBatch struct {
	*batch

	calls []*call
	done  chan error // errAlone if nothing was written
}

var errAlone = errors.New("the call cannot be shared with other topics")

// writeBatch writes b, alone or together with the batches of other topics.
func (t *Transport) writeBatch(b *batch, calls []*call, alone func() error) error {
	w := &t.writes
	w.mu.Lock()
	if t.store.Name() == dialect.Postgres && w.alone >= aloneMost && len(b.rows) <= severalRows {
		own := &sharedBatch{b, calls, make(chan error, 1)}
		if w.writing = w.writing || t.start(t.writeShared); w.writing {
			w.waiting = append(w.waiting, own)
			w.mu.Unlock()
			if err := <-own.done; !errors.Is(err, errAlone) {
				return err
			}
			w.mu.Lock()
		}
	}
	w.alone++
	w.mu.Unlock()
	defer func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.alone--
	}()
	return alone()
}

// take returns the batches of the next transaction. After nil, the next batch must start a writer.
func (w *sharedWrites) take() (shared []*sharedBatch) {
	w.mu.Lock()
	defer w.mu.Unlock()
	topics := make(map[string]bool) // a topic that was created again may have two writers for a moment
	for bytes := 0; len(w.waiting) > 0 && bytes < maxBytes && !topics[w.waiting[0].topic]; w.waiting = w.waiting[1:] {
		shared = append(shared, w.waiting[0])
		topics[w.waiting[0].topic] = true
		for _, c := range w.waiting[0].calls {
			bytes += c.bytes
		}
		w.waiting[0] = nil
	}
	w.writing = shared != nil
	return shared
}

// writeShared writes until no batch is waiting.
func (t *Transport) writeShared() {
	for shared := t.writes.take(); shared != nil; shared = t.writes.take() {
		ctx, cancel := context.WithTimeout(t.ctx, t.cfg.writeTimeout)
		var written map[*batch]bool // nil until COMMIT is sent
		err := t.store.tx(ctx, func(ctx context.Context, tx dialect.Querier) (err error) {
			written, err = t.store.appendShared(ctx, tx, shared)
			return err
		})
		cancel()
		for _, one := range shared {
			if written[one.batch] || err != nil && written == nil && concernsAll(err) {
				one.done <- err
			} else {
				one.done <- errAlone
			}
		}
	}
}

// lockFree is lockPartitions for several topics, but skips the partitions that are locked.
const lockFree = `SELECT p.topic FROM unnest({array $1 AS text}, {array $2 AS integer}) AS w (topic, part), LATERAL (
  SELECT topic FROM seambus_log_partitions WHERE topic = w.topic AND part = w.part FOR UPDATE SKIP LOCKED) AS p`

// lockShared returns the batches whose partitions it could all lock at once.
func (s *store) lockShared(ctx context.Context, tx dialect.Querier, shared []*sharedBatch) (free []*batch, err error) {
	var batches []*batch
	for _, one := range shared {
		batches = append(batches, one.batch)
	}
	locked := make(map[string]int)
	topics, parts := partitionsOf(batches)
	err = s.Rows(ctx, tx, func(r *sql.Rows) error {
		topic, err := dbpool.Column[string](r)
		locked[topic]++
		return err
	}, lockFree, topics, parts)
	return slices.DeleteFunc(batches, func(b *batch) bool { return locked[b.topic] != len(b.parts) }), err
}

// appendShared returns the batches that it has written, or nil and an error.
func (s *store) appendShared(ctx context.Context, tx dialect.Querier, shared []*sharedBatch) (map[*batch]bool, error) {
	free, err := s.lockShared(ctx, tx, shared)
	if err != nil {
		return nil, err
	}
	insert, written := insertLocked(shared[0].buffer, free...)
	if err := s.Steps(ctx, tx, insert); err != nil {
		return nil, err
	}
	for _, one := range shared {
		if !written[one.batch] {
			continue
		}
		if err := checkFences(one.calls, one.server); err != nil {
			return nil, err
		}
	}
	return written, nil
}
