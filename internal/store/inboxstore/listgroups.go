package inboxstore

import (
	"cmp"
	"context"

	"github.com/seambus/seambus/internal/db/dialect"
)

// inLists selects all parked events. Only a statement with this condition can use the index that has them
// by subscription and state. On PostgreSQL the last part makes each other plan costly; see {noscan} in package dialect.
const inLists = ` {index seambus_parked_lists} WHERE length(grp) >= 0{postgres  AND (length(grp) >= 0 OR true }{noscan seq}{postgres )}`

// eachWithParked calls fn for each subscription that has parked events.
func (s *database) eachWithParked(ctx context.Context, fn func(group, topic string) error) error {
	return s.eachPair(ctx, `(SELECT grp, topic FROM seambus_parked`+inLists+`) lists`, "topic", fn)
}

// mostParts limits the parts of a UNION. SQLite allows 500.
const mostParts = 200

// parts divides f by subscription and state. It returns nil unless f is best searched by its group or topic.
func (s *Lists) parts(ctx context.Context, f *Filter) (parts []Filter, _ error) {
	if f.State == "" || f.Group+f.Topic == "" || f.ID+f.Key+f.Cause+f.Type != "" || f.Only != nil {
		return nil, nil
	}
	states := []State{State(f.State)}
	if f.State == AnyWaiting {
		states = []State{StateHeld, StateReady, StateApplying}
	}
	parts = []Filter{}
	err := s.run.eachWithParked(ctx, func(group, topic string) error {
		if cmp.Or(f.Group, group) == group && cmp.Or(f.Topic, topic) == topic {
			for _, state := range states {
				part := *f
				part.Group, part.Topic, part.State = group, topic, string(state)
				parts = append(parts, part)
			}
		}
		return nil
	})
	if len(parts) > mostParts {
		return nil, err
	}
	return parts, err
}

// byParts is [Lists.bySequence] for the result of [Lists.parts]. It reads a page of each part.
func byParts(columns string, parts []Filter, after int64, limit int) *dialect.Query {
	q := new(dialect.Query)
	page := func(columns string, part *Filter) {
		q.Add(`SELECT `+columns+` FROM seambus_parked`+inLists+` AND seq > ?`, after)
		part.where(q, everyColumn, "")
		q.Add(` ORDER BY seq LIMIT ?`, limit)
	}
	if len(parts) == 1 {
		page(columns, &parts[0])
		return q
	}
	q.Add(`SELECT ` + columns + ` FROM (SELECT 0 AS n`) // no event has this number
	for i := range parts {
		q.Add(` UNION ALL SELECT seq FROM (`)
		page(`seq`, &parts[i])
		q.Add(`) part`)
	}
	q.Add(`) page {sqlite CROSS }JOIN seambus_parked ON seq = n ORDER BY seq LIMIT ?`, limit)
	return q
}
