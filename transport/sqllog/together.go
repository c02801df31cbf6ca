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

// together holds the batches that wait for a shared transaction.
type together struct {
	mu      sync.Mutex
	alone   int // running transactions of single topics
	waiting []*guest
	writing bool
}

// guest is a batch in a shared transaction.
type guest struct {
	*batch

	calls []*call
	done  chan error // errAlone if nothing was written
}

var errAlone = errors.New("the call cannot be shared with other topics")

// writeBatch writes b, alone or together with the batches of other topics.
func (t *Transport) writeBatch(b *batch, calls []*call, alone func() error) error {
	g := &t.together
	g.mu.Lock()
	if t.store.Name() == dialect.Postgres && g.alone >= aloneMost && len(b.rows) <= severalRows {
		own := &guest{b, calls, make(chan error, 1)}
		if g.writing = g.writing || t.start(t.writeGuests); g.writing {
			g.waiting = append(g.waiting, own)
			g.mu.Unlock()
			if err := <-own.done; !errors.Is(err, errAlone) {
				return err
			}
			g.mu.Lock()
		}
	}
	g.alone++
	g.mu.Unlock()
	defer func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.alone--
	}()
	return alone()
}

// take returns the batches of the next transaction. After nil, the next guest must start a writer.
func (g *together) take() (guests []*guest) {
	g.mu.Lock()
	defer g.mu.Unlock()
	topics := make(map[string]bool) // a topic that was created again may have two writers for a moment
	for bytes := 0; len(g.waiting) > 0 && bytes < maxBytes && !topics[g.waiting[0].topic]; g.waiting = g.waiting[1:] {
		guests = append(guests, g.waiting[0])
		topics[g.waiting[0].topic] = true
		for _, c := range g.waiting[0].calls {
			bytes += c.bytes
		}
		g.waiting[0] = nil
	}
	g.writing = guests != nil
	return guests
}

// writeGuests writes until no batch is waiting.
func (t *Transport) writeGuests() {
	for guests := t.together.take(); guests != nil; guests = t.together.take() {
		ctx, cancel := context.WithTimeout(t.ctx, t.cfg.writeTimeout)
		var written map[*batch]bool // nil until COMMIT is sent
		err := t.store.tx(ctx, func(ctx context.Context, tx dialect.Querier) (err error) {
			written, err = t.store.appendGuests(ctx, tx, guests)
			return err
		})
		cancel()
		for _, g := range guests {
			if written[g.batch] || err != nil && written == nil && concernsAll(err) {
				g.done <- err
			} else {
				g.done <- errAlone
			}
		}
	}
}

// lockFree is lockPartitions for several topics, but skips the partitions that are locked.
const lockFree = `SELECT p.topic FROM unnest(CAST($1 AS text[]), CAST($2 AS integer[])) AS w (topic, part), LATERAL (
  SELECT topic FROM seambus_log_partitions WHERE topic = w.topic AND part = w.part FOR UPDATE SKIP LOCKED) AS p`

// lockGuests returns the batches whose partitions it could all lock at once.
func (s *store) lockGuests(ctx context.Context, tx dialect.Querier, guests []*guest) (free []*batch, err error) {
	var batches []*batch
	for _, g := range guests {
		batches = append(batches, g.batch)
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

// appendGuests returns the batches that it has written, or nil and an error.
func (s *store) appendGuests(ctx context.Context, tx dialect.Querier, guests []*guest) (map[*batch]bool, error) {
	free, err := s.lockGuests(ctx, tx, guests)
	if err != nil {
		return nil, err
	}
	written, err := s.insertLocked(ctx, tx, free...)
	if err != nil {
		return nil, err
	}
	for _, g := range guests {
		if !written[g.batch] {
			continue
		}
		if err := checkFences(g.calls, g.server); err != nil {
			return nil, err
		}
	}
	return written, nil
}
