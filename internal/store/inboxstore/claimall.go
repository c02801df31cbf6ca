package inboxstore

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// ClaimAll claims several events of one group and topic with a few statements. It returns false if
// an event cannot be claimed, or not in this way. The caller must then roll back, and claim each
// event separately. ClaimAll also removes the parked events of those that have a place. It is not for SQLite.
func (s *Claims) ClaimAll(ctx context.Context, tx *sql.Tx, all []Event) (bool, error) {
	if len(all) == 0 || s.LocksGaps() {
		return false, nil
	}
	lane, keys := all[0].Lane, make(map[string]bool)
	server := cmp.Or(each(all, func(e Event) int64 { return e.Server })...) // parked events have one, and those of a broker may not
	for _, e := range all {
		if e.Group != lane.Group || e.Topic != lane.Topic || e.Server != 0 && e.Server != server ||
			e.Key != "" && keys[e.Key] || !utf8.ValidString(e.Source+e.ID+e.Key) {
			return false, nil // one statement cannot raise a key's version twice, and JSON can contain only valid text
		}
		keys[e.Key] = true
	}
	// All processes take their locks in this order, so they cannot deadlock.
	all = slices.SortedFunc(slices.Values(all), func(a, b Event) int { return cmp.Compare(a.Key, b.Key) })
	for i := range all {
		all[i].Server = server
		all[i].Version.Known = all[i].Version.Known && all[i].Key != ""
	}
	claim := s.claimRows
	if s.Name() == dialect.Postgres {
		claim = s.claimJSON
	}
	if done, err := claim(ctx, tx, lane, all); err != nil || !done {
		return false, err
	}
	return s.parked.takeAll(ctx, tx, all)
}

// claimAllText returns one number, which shows whether all events were claimed and all versions
// raised. The function runs after the count, and so after all ids are locked.
const claimAllText = `WITH wanted AS MATERIALIZED (
  SELECT source, id, key, version, sum, place FROM json_to_recordset(CAST($3 AS json))
    AS e (source text, id text, key text, version numeric, sum bigint, place bigint)
  WHERE $4` + answers + `
), claimed AS (
  INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, checksum, place, handled_at)
  SELECT $1, w.source, w.id, $2, w.key, w.sum, coalesce(w.place, 0), {now} FROM wanted w WHERE NOT EXISTS (
    SELECT 1 FROM seambus_held h WHERE w.place IS NULL AND h.grp = $1 AND h.topic = $2 AND h.partition_key IN (w.key, ''))
  ON CONFLICT (grp, source, event_id, topic) DO NOTHING RETURNING source, event_id, place
), advanced AS (
  INSERT INTO seambus_versions (grp, topic, partition_key, version)
  SELECT $1, $2, w.key, w.version FROM wanted w WHERE w.version IS NOT NULL ` + unlessLater + ` RETURNING 1
) SELECT (SELECT CASE WHEN seambus_may_be_parked($1, $2, array_agg(source) FILTER (WHERE place = 0), array_agg(event_id) FILTER (WHERE place = 0))
  THEN 0 ELSE COUNT(*) END FROM claimed)
  + (SELECT COUNT(*) FROM advanced)`

func (s *Claims) claimJSON(ctx context.Context, tx *sql.Tx, lane Lane, all []Event) (bool, error) {
	type row struct {
		Source  string `json:"source"`
		ID      string `json:"id"`
		Key     string `json:"key"`
		Version any    `json:"version"`
		Sum     int64  `json:"sum"`
		Place   int64  `json:"place,omitempty"`
	}
	rows, want := make([]row, len(all)), int64(len(all))
	for i, e := range all {
		rows[i] = row{Source: e.Source, ID: e.ID, Key: e.Key, Sum: e.Checksum, Place: e.Place}
		if e.Version.Known {
			rows[i].Version = s.version(e.Version)
			want++
		}
	}
	text, err := json.Marshal(rows)
	if err != nil {
		return false, err
	}
	var done int64
	err = s.Row(ctx, tx, claimAllText, lane.Group, lane.Topic, string(text), all[0].Server).Scan(&done)
	return done == want, err
}

// claimRows claims events on MySQL, where an upsert does not report which versions it has raised.
func (s *Claims) claimRows(ctx context.Context, tx *sql.Tx, lane Lane, all []Event) (bool, error) {
	args := []any{lane.Group, lane.Topic}
	param := func(value any) string {
		args = append(args, value)
		return fmt.Sprintf("$%d", len(args))
	}
	var events, ids, keys, versions, later []string
	for _, e := range all {
		id, key := param(e.ID), param(e.Key)
		if e.Place == 0 {
			ids, keys = append(ids, id), append(keys, key)
		}
		events = append(events, fmt.Sprintf("($1, %s, %s, $2, %s, %s, %d, {now})", param(e.Source), id, key, param(e.Checksum), e.Place))
		if e.Version.Known {
			version := param(s.version(e.Version))
			versions = append(versions, fmt.Sprintf("($1, $2, %s, %s)", key, version))
			later = append(later, fmt.Sprintf("partition_key = %s AND version > %s", key, version))
		}
	}
	insert := s.Statement(`INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, checksum, place, handled_at) VALUES ` +
		strings.Join(events, ", ") + ` ON CONFLICT (grp, source, event_id, topic) DO NOTHING`)
	if n, err := dbpool.Changed(s.execOnce(ctx, tx, insert, args...)); err != nil || n != int64(len(all)) {
		return false, err
	}
	refusals := `NOT (` + param(all[0].Server) + answers + `)`
	if len(ids) > 0 {
		refusals += ` OR EXISTS (SELECT 1 FROM seambus_held WHERE grp = $1 AND topic = $2 AND partition_key IN ('', ` + strings.Join(keys, ", ") + `))`
		refusals += ` OR EXISTS (SELECT 1 FROM seambus_parked {index seambus_parked_id} WHERE event_id IN (` + strings.Join(ids, ", ") + `) AND grp = $1 AND topic = $2)`
	}
	if len(versions) > 0 {
		raise := s.Statement(strings.Replace(advanceText(s.Name()), "($1, $2, $3, $4)", strings.Join(versions, ", "), 1))
		if _, err := s.execOnce(ctx, tx, raise, args...); err != nil {
			return false, err
		}
		refusals += ` OR EXISTS (SELECT 1 FROM seambus_versions WHERE grp = $1 AND topic = $2 AND (` + strings.Join(later, " OR ") + `))`
	}
	var refused bool
	check := s.Statement(`SELECT ` + refusals)
	err := s.scanOnce(ctx, tx, check, args, &refused)
	return !refused, err
}
