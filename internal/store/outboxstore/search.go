package outboxstore

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"math"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// No index has all rows by key or by topic, because producers would have to write it. So a search joins
// three parts: the pending rows, the held and failed rows, and the finished rows, which are published or
// discarded. It reads the first two parts whole. It uses one statement, because rows move between the parts.
const (
	anyBlocked = blocked + ` AND (state IN (1, 2)` + orCostly + `)`
	finished   = ` WHERE state >= 3 AND (state >= 3` + orCostly + `)`

	// finishedOfTopic needs a condition on the state, and finishedOfKey one on keyColumn.
	finishedOfTopic = ` FROM seambus_outbox {index seambus_outbox_topic}` + finished
	finishedOfKey   = ` FROM seambus_outbox {index seambus_outbox_key}` + finished + ` AND partition_key <> ''`
	keyColumn       = `{postgres left(}partition_key{postgres , 255)}`
	isKey           = keyColumn + ` = {postgres left(}?{postgres , 255)}`

	isFinished = ` AND state IN (3, 4)`
	scheduled  = ` FROM seambus_outbox_scheduled {index seambus_outbox_scheduled_key} WHERE true`
)

// topicsOf returns the empty topic, and the topics of some sets of rows. It needs one lookup for each topic,
// so an index must have the rows of each set by topic.
func topicsOf(ctx context.Context, run *dbpool.Runner, db *sql.DB, sets ...string) ([]string, error) {
	all := []string{""}
	for _, rows := range sets {
		for topic := ""; ; all = append(all, topic) {
			err := run.Row(ctx, db, `SELECT topic`+rows+` AND topic > $1 ORDER BY topic LIMIT 1`, topic).Scan(&topic)
			if errors.Is(err, sql.ErrNoRows) {
				break
			}
			if err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

var finishedSets = []string{finishedOfTopic + ` AND state = 3`, finishedOfTopic + ` AND state = 4`}

// list returns the rows that f selects.
func (s *Operations) list(ctx context.Context, f Filter) ([]Detail, error) {
	switch {
	case f.ID != "", f.State == Scheduled.String():
		return s.byNumber(ctx, f)
	case f.Key != "", f.State == Pending.String():
		return s.byIndexes(ctx, f)
	case f.Topic == "" && f.Since.IsZero() && (f.State == "" || f.State == Published.String()):
		return s.byNumber(ctx, f)
	}
	// The indexes do not have these rows in order, so a search reads all of them. If there are many, the
	// next rows of the table probably fill the page.
	near, whole, err := s.near(ctx, f)
	if err != nil {
		return nil, err
	}
	rows, err := s.byNumber(ctx, near)
	if err != nil || whole || len(rows) == f.Limit {
		return rows, err
	}
	return s.byIndexes(ctx, f)
}

// nearRowsOfList is how many rows of the table a list reads before it uses the indexes.
const nearRowsOfList = 1000

// near limits f to the next rows of the table. whole is true if there are no others.
func (s *Operations) near(ctx context.Context, f Filter) (_ Filter, whole bool, _ error) {
	var last int64
	err := s.Row(ctx, s.db, `SELECT seq FROM seambus_outbox `+byNumber+` WHERE seq > $1 AND seq <= $2 ORDER BY seq`+f.direction()+` LIMIT 1 OFFSET $3`,
		f.After, cmp.Or(f.UpTo, math.MaxInt64), nearRowsOfList+min(f.Limit, math.MaxInt32)).Scan(&last)
	if errors.Is(err, sql.ErrNoRows) {
		return f, true, nil
	}
	if f.Newest {
		f.After = last
	} else {
		f.UpTo = last
	}
	return f, false, err
}

func (f *Filter) direction() string {
	if f.Newest {
		return ` DESC`
	}
	return ``
}

// byNumber reads the table in order. Only an id, and the key of a scheduled event, have an index.
func (s *Operations) byNumber(ctx context.Context, f Filter) ([]Detail, error) {
	q := new(dialect.Query)
	q.Add(`SELECT ` + detailColumns(f.State, f.Payload))
	if f.State == Scheduled.String() && f.Key != "" && f.ID == "" {
		topics, err := topicsOf(ctx, s.Runner, s.db, scheduled)
		if err != nil {
			return nil, err
		}
		q.In(scheduled+` AND topic`, topics)
	} else {
		q.Add(` FROM ` + tableOf(f.State) + ` WHERE true`)
	}
	f.where(q, states[f.State])
	q.Add(` ORDER BY seq`+f.direction()+` LIMIT ?`, f.Limit)
	return s.details(ctx, q)
}

// clockMargin is how much earlier than its recording a row may seem to be published.
const clockMargin = time.Minute

// byIndexes reads a page of each part of the table that may have rows for f.
func (s *Operations) byIndexes(ctx context.Context, f Filter) (_ []Detail, err error) {
	var topics []string
	if f.Key == "" && f.Topic == "" && !f.Since.IsZero() {
		if topics, err = topicsOf(ctx, s.Runner, s.db, finishedSets...); err != nil {
			return nil, err
		}
	}
	q := new(dialect.Query)
	q.Add(`SELECT ` + detailColumns(f.State, f.Payload) + ` FROM (`)
	for i, part := range f.parts() {
		if i > 0 {
			q.Add(` UNION ALL `)
		}
		q.Add(`SELECT n FROM (SELECT seq AS n` + part)
		switch {
		case part == finishedOfKey:
			q.Add(` AND `+isKey, f.Key)
		case part == finishedOfTopic+isFinished && !f.Since.IsZero():
			q.Add(` AND published_at >= {time ?}`, dialect.Micros(f.Since.Add(-clockMargin)))
			if topics != nil {
				q.In(` AND topic`, topics)
			}
		}
		f.where(q, states[f.State])
		q.Add(` ORDER BY seq`+f.direction()+` LIMIT ?) part`, f.Limit)
	}
	q.Add(`) page {sqlite CROSS }JOIN seambus_outbox ON seq = n {noscan seq} ORDER BY seq`+f.direction()+` LIMIT ?`, f.Limit)
	return s.details(ctx, q)
}

// parts returns the parts of the table that have the rows of f's state.
func (f *Filter) parts() []string {
	last := finishedOfTopic + isFinished
	if f.Key != "" {
		last = finishedOfKey
	}
	switch f.State {
	case "":
		return []string{inOrder, anyBlocked, last}
	case Pending.String():
		return []string{inOrder}
	case Held.String(), Failed.String():
		return []string{anyBlocked}
	}
	return []string{last}
}

// inAllParts returns a query for a column of the rows that meet a condition. Finished rows must also meet
// the condition ifFinished.
func inAllParts(column, condition, ifFinished string) string {
	return `SELECT ` + column + finishedOfTopic + isFinished + condition + ifFinished + `
UNION ALL SELECT ` + column + anyBlocked + condition + ` UNION ALL SELECT ` + column + inOrder + condition
}
