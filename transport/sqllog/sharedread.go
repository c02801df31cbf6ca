package sqllog

import (
	"context"
	"database/sql"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/transport"
)

// If events are spread over many topics, a member finds only one or two with each query. So on
// PostgreSQL, the members of a process share their queries. If that takes long, for example because
// its connection is silent, each member reads alone.

// shareFor is the longest time that a member waits for a shared query.
const shareFor = time.Second

// readTopics reads partitions of one or several topics. w.n counts them from 1. The inner limit is
// a constant, so that the planner knows that few rows are read.
const readTopics = `SELECT w.n, ` + pageColumns + `
FROM unnest({array $1 AS text}, {array $2 AS integer}, {array $3 AS bigint}, {array $4 AS integer}, {array $5 AS bigint})
  WITH ORDINALITY AS w (topic, part, next, most, bytes, n), LATERAL (SELECT ` + pageColumns + `, ` + bytesAhead + ` AS ahead FROM (
  SELECT position, message_uuid, partition_key, metadata, payload, {micros published_at},
    (SELECT b.message_uuid FROM seambus_log b WHERE b.topic = w.topic AND b.part = w.part AND b.position = w.next - 1 {noscan b.position})
  FROM seambus_log WHERE topic = w.topic AND part = w.part AND position >= w.next {noscan position} ORDER BY position LIMIT 100)
  AS h (` + pageColumns + `) LIMIT w.most) AS l
WHERE l.ahead <= w.bytes AND ` + keepPlan

// keepPlan is always true, and does no work. PostgreSQL keeps a plan only if it seems cheaper than the
// average of the plans that the session has made for single calls. After the log has grown, that would take
// thousands of calls. So keepPlan adds an estimated cost of 25,000 to each plan that knows $1.
const keepPlan = `(SELECT count(*) = 0 FROM generate_series(1, CASE WHEN $1 IS NOT NULL THEN 2000000 END) WHERE (SELECT false))`

// readers holds the members that wait for a shared query.
type readers struct {
	mu      sync.Mutex
	waiting []*reader
	reading bool
}

// reader is one member's part of a shared query.
type reader struct {
	topic string
	pages []page // belong to the query until done has a result
	done  chan error
}

func (m *member) sharesRead(parts []*ownership) bool {
	return m.log.Name() == dialect.Postgres && len(parts) > 0 && len(parts) <= severalParts
}

// readWithOthers is readPartitions with a shared query. It returns [errAlone] if that is too slow.
func (m *member) readWithOthers(ctx context.Context, parts []*ownership) (more bool, err error) {
	own, t := &reader{m.topic.name, newPages(parts, true), make(chan error, 1)}, m.transport
	r := &t.readers
	r.mu.Lock()
	if r.reading = r.reading || t.start(t.readForAll); r.reading {
		r.waiting = append(r.waiting, own)
	} else {
		own.done <- transport.ErrClosed
	}
	r.mu.Unlock()
	select {
	case err = <-own.done:
	case <-time.After(min(shareFor, t.cfg.Lease/6)):
		err = errAlone
	case <-ctx.Done():
		err = ctx.Err()
	}
	m.joinEpoch() // the query may have run in a later one
	return acceptAll(parts, own.pages, err)
}

// take returns the readers of the next query. After nil, the next reader must start readForAll.
func (r *readers) take() (next []*reader) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for parts := 0; len(r.waiting) > 0 && parts+len(r.waiting[0].pages) <= severalParts; r.waiting = r.waiting[1:] {
		parts += len(r.waiting[0].pages)
		next = append(next, r.waiting[0])
		r.waiting[0] = nil
	}
	r.reading = next != nil
	return next
}

// readForAll reads until no member is waiting. After an error it also fails those that wait, because
// each further query could take as long to fail.
func (t *Transport) readForAll() {
	var err error
	for next := t.readers.take(); next != nil; next = t.readers.take() {
		if err == nil {
			ctx, cancel := context.WithTimeout(t.ctx, max(t.cfg.Lease, leaveTimeout))
			err = t.store.witnessed(t.keeper).conn(ctx, func(ctx context.Context, c *sql.Conn) error { return t.store.readFor(ctx, c, next...) })
			cancel()
		}
		for _, r := range next {
			r.done <- err
		}
	}
}

// readFor fills the pages of the readers.
func (s *store) readFor(ctx context.Context, c dialect.Querier, readers ...*reader) error {
	var topics []string
	var numbers, limits []int32
	var nexts, bytes []int64
	var pages []*page
	for _, r := range readers {
		for i, p := range r.pages {
			topics, numbers, nexts = append(topics, r.topic), append(numbers, int32(p.of.part)), append(nexts, p.of.next.Load())
			limits, bytes, pages = append(limits, int32(p.limit)), append(bytes, int64(p.bytes)), append(pages, &r.pages[i])
		}
	}
	var n int
	var before sql.NullString
	return s.Rows(ctx, c, func(r *sql.Rows) error {
		e := new(entry)
		if err := r.Scan(&n, &e.position, &e.id, &e.key, &e.metadata, &e.payload, &e.published, &before); err != nil {
			return err
		}
		pages[n-1].add(e, before)
		return nil
	}, readTopics, topics, numbers, nexts, limits, bytes)
}
