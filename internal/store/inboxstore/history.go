package inboxstore

import (
	"context"
	"database/sql"
	"strings"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// History tells what the groups have done, for a trace and for the status. It only reads.
type History struct{ run *database }

// Handled is the record of an event that a group has handled, or has dropped without calling the
// handler.
type Handled struct {
	Event

	Sequence int64
	At       time.Time
	Stale    bool
	Place    int64 // sequence among the parked events, or zero if it was not parked
}

const handledColumns = `SELECT seq, grp, source, event_id, topic, partition_key, {micros handled_at}, stale, place FROM seambus_inbox`

// HandledByID returns the records of all groups for some event ids.
func (s *History) HandledByID(ctx context.Context, ids []string) ([]Handled, error) {
	addSources, err := s.run.ofEachSource(ctx, "seambus_inbox")
	if err != nil {
		return nil, err
	}
	q := new(dialect.Query)
	q.Add(handledColumns + ` WHERE `)
	addSources(q)
	q.In(` AND event_id`, ids)
	return s.handled(ctx, q.String(), q.Args...)
}

// LatestHandled returns handled events, newest first, whose sequence is higher than after and not
// higher than upTo. A non-empty key or topic selects the events of that key or topic. No index has
// the topic, so without a key LatestHandled may read all rows between the two numbers.
func (s *History) LatestHandled(ctx context.Context, key, topic string, after, upTo int64, limit int) ([]Handled, error) {
	q := new(dialect.Query)
	q.Add(handledColumns)
	order := whereKey(q, "seambus_inbox_key", key)
	q.Add(` AND seq > ? AND seq <= ? AND source <> ?`, after, upTo, endedSource)
	if topic != "" {
		q.Add(` AND topic = ?`, topic)
	}
	q.Add(order+` LIMIT ?`, limit)
	return s.handled(ctx, q.String(), q.Args...)
}

// whereKey begins the conditions of a query for the latest rows of a key, and returns its ORDER BY. The empty
// key stands for all rows. With =, PostgreSQL drops the key from the order, and may scan the primary key.
func whereKey(q *dialect.Query, index, key string) (order string) {
	if key == "" {
		q.Add(` WHERE true`)
		return ` ORDER BY seq DESC`
	}
	q.Add(` {index `+index+`} WHERE partition_key = {postgres ANY (ARRAY[}?{postgres ])}`, key)
	return ` ORDER BY partition_key DESC, seq DESC`
}

func (s *History) handled(ctx context.Context, text string, args ...any) ([]Handled, error) {
	return dbpool.Collect(ctx, s.run.slow, s.run.db, func(rows *sql.Rows) (h Handled, err error) {
		var at int64
		err = rows.Scan(&h.Sequence, &h.Group, &h.Source, &h.ID, &h.Topic, &h.Key, &at, &h.Stale, &h.Place)
		h.At = dialect.Time(at)
		return h, err
	}, text, args...)
}

// Attempts is the attempt count of an event that is not finished.
type Attempts struct {
	Group, Source, ID string
	Count             int
	Began             time.Time
	History           []event.Failure
}

// AttemptsOf returns the attempt counts of the groups that have not finished the events with these
// ids.
func (s *History) AttemptsOf(ctx context.Context, ids []string) ([]Attempts, error) {
	addSources, err := s.run.ofEachSource(ctx, "seambus_attempts")
	if err != nil {
		return nil, err
	}
	q := new(dialect.Query)
	q.Add(`SELECT grp, source, event_id, attempts, {micros began_at}, history FROM seambus_attempts WHERE attempts > 0 AND `)
	addSources(q)
	q.In(` AND event_id`, ids)
	return dbpool.Collect(ctx, s.run.slow, s.run.db, func(rows *sql.Rows) (a Attempts, err error) {
		var began int64
		var history string
		if err := rows.Scan(&a.Group, &a.Source, &a.ID, &a.Count, &began, &history); err != nil {
			return a, err
		}
		a.Began = dialect.Time(began)
		a.Source, _, _ = strings.Cut(a.Source, "\x01") // see AttemptsSource
		a.History, err = decodeHistory(history)
		return a, err
	}, q.String(), q.Args...)
}
