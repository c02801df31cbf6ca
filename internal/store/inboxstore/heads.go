package inboxstore

import (
	"cmp"
	"context"
	"database/sql"
	"slices"
	"strings"

	"github.com/seambus/seambus/internal/db/dialect"
)

// Head is an event at the front of a lane, as [Lanes.Heads] reads it.
type Head struct {
	Parked

	// Partial is true if the event is large or cannot be decoded. [Lanes.Head] then returns the
	// whole event, or the error.
	Partial bool
	// Size is that of the whole payload.
	Size int
	// Next is the following event of the lane, if it was read too and waits only for this one.
	Next *Head
	// Last is true if the lane is known to have had no further event to replay.
	Last bool
}

// headColumns leaves out large payloads, because the events of hundreds of lanes may wait in memory. A
// lane with a lease has no due time.
var headColumns = strings.NewReplacer("payload", "CASE WHEN length(payload) <= 32768{postgres  / depth} THEN payload END", laneDue, "NULL").Replace(parkedColumns)

// withDepth is [Lanes.withFirst] for PostgreSQL, where planning the query takes longer than reading a
// hundred events. It joins up to eight events of a lane whose first event is small and has not failed.
// The outer LIMIT keeps the estimated cost below the threshold of the JIT compiler.
//
//nolint:unqueryvet // the outer query chooses the columns
func (s *Lanes) withDepth(lanes []Lane) (string, []any) {
	where, args := s.run.among(lanesByKey, toRead, each(lanes, Lane.key), lanes[0].Group, lanes[0].Topic)
	return ` FROM (SELECT partition_key AS lane, state = 'replay' AS in_replay, up_to AS token,
  (SELECT CASE WHEN state <> 'dead' AND waiting IS NULL AND length(payload) <= 2048 THEN 8 ELSE 1 END` + blocksRow + ` {noscan seq}` + firstInLane + `) AS depth
  FROM seambus_held` + where + ` LIMIT 1000) lanes, LATERAL (SELECT * FROM (SELECT *` + strings.ReplaceAll(blocksLane, "$3", "lane") + ` {noscan seq}
  ORDER BY partition_key, grp, topic, seq LIMIT coalesce(depth, 0)) events LIMIT 8) seambus_parked`, args
}

// Heads is [Lanes.Head] for several lanes. It returns the events by the keys of their lanes. If limits
// is false, it does not read the tables of backfills, and sets no [Parked.Exempt].
func (s *Lanes) Heads(ctx context.Context, leases []Lease, limits bool) (map[string]*Head, error) {
	lanes, tokens := tokensOf(leases)
	var from string
	var args []any
	if s.run.Name() == dialect.Postgres {
		from, args = s.withDepth(lanes)
	} else {
		from, args = s.withFirst(`{sqlite CROSS JOIN}{mysql STRAIGHT_JOIN}`, lanes)
	}
	exempt := `false`
	if limits {
		exempt = isExempt
	}
	events, depths := make(map[string][]*Head), make(map[string]int)
	err := s.run.Rows(ctx, s.run.db, func(rows *sql.Rows) (err error) {
		var h Head
		var server, token int64
		var size, depth int
		var exempt bool
		if h.Parked, err = scanParked(withMore{rows, []any{&server, &exempt, &size, &token, &depth}}); err != nil && h.Message == nil {
			return err
		}
		h.Server, h.Exempt, h.Size, h.Partial = server, exempt, size, err != nil || len(h.Message.Payload) < size
		if token == tokens[h.Lane] {
			events[h.Lane], depths[h.Lane] = append(events[h.Lane], &h), depth
		}
		return nil
	}, `SELECT `+headColumns+`, `+dialect.ServerID+`, `+exempt+`, length(payload), token, {postgres depth}{sqlite 1}{mysql 1}`+from+
		` WHERE in_replay AND {postgres seq + 0}{sqlite head}{mysql head} <= `+replayedUpTo, args...)
	heads := make(map[string]*Head, len(events))
	for key, all := range events {
		heads[key] = link(all, depths[key])
	}
	return heads, err
}

// link returns the first of a lane's events, of which at most depth were read. It links the others up to
// one that needs more than its turn.
func link(events []*Head, depth int) *Head {
	slices.SortFunc(events, func(a, b *Head) int { return cmp.Compare(a.Sequence, b.Sequence) })
	events[len(events)-1].Last = len(events) < depth
	for i, h := range events[1:] {
		if h.Partial || h.Waiting != nil || !Replay.AllowedIn(State(h.State)) {
			break
		}
		events[i].Next = h
	}
	return events[0]
}
