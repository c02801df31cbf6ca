package inboxstore

import (
	"context"
	"database/sql"
	"errors"

	"github.com/seambus/seambus/internal/db/dbpool"
)

// On PostgreSQL a claim has two steps. The first locks the id. The second looks for a parked event
// with this id, and raises the version. It needs a snapshot from after the lock.
//
// If the driver sends batches, each step is a statement, and so has its own snapshot. Otherwise one
// statement joins the steps, to save a round trip, and a function takes the snapshot. That costs the
// server more time. Above READ COMMITTED only the function can see the latest commits.

// lockText returns the first step. CASE makes the server evaluate settings also if it claims nothing.
func lockText(settings string, keyed bool) string {
	free := ""
	if keyed {
		free = ` AND NOT EXISTS (` + heldRow + `)`
	}
	return claimStart + ` WHERE CASE WHEN ` + settings + ` IS NOT NULL THEN $6` + answers + free + ` END` + unlessKnown
}

// A session keeps the plan of the second step. A plan that was made after ANALYZE of an empty table
// would read the whole table, however much it grows. So the first step forbids such plans. The server
// plans the second step before it runs it, so that step can restore the setting for the handler.
const (
	forbidScans = `set_config('seambus.enable_seqscan', current_setting('enable_seqscan'), true) || set_config('enable_seqscan', 'off', true)`
	allowScans  = `set_config('enable_seqscan', current_setting('seambus.enable_seqscan'), true)`
)

const (
	notParked = `NOT seambus_one_may_be_parked($1, $4, $2, $3)`

	// notParkedNow has the query of the function; its migration says why this leaves the planner only
	// the index on ids. The database's owner may raise the isolation level after the start.
	notParkedNow = `CASE current_setting('transaction_isolation') WHEN 'read committed' THEN (SELECT 1 FROM seambus_parked
  WHERE event_id BETWEEN $3 AND $3 AND coalesce(grp = $1 AND topic = $4, false) ORDER BY event_id LIMIT 1) IS NULL
  ELSE ` + notParked + ` END`
	lookStart = ` WHERE CASE WHEN ` + allowScans + ` IS NOT NULL THEN ` + notParkedNow

	isMine         = `xmin = CAST(pg_current_xact_id() AS xid)`
	insertVersions = `INSERT INTO seambus_versions (grp, topic, partition_key, version) SELECT $1, $4, $5, `
)

// steps are the texts of a claim. Each of them changes or returns one row if it succeeds. So the
// version comes last, and no query has to combine the results.
type steps struct{ lock, look, joined string }

var withoutKey, withKey, withVersion = stepsOf(false, false), stepsOf(true, false), stepsOf(true, true)

func stepsOf(keyed, versioned bool) steps {
	idle := dbpool.IdleOnPostgres(`$7`)
	claimed := `WITH claimed AS (` + lockText(idle, keyed) + ` RETURNING 1) `
	s := steps{
		lock:   lockText(idle+` || `+forbidScans, keyed),
		look:   `SELECT` + lookStart + ` END`,
		joined: claimed + `SELECT FROM claimed WHERE ` + notParked,
	}
	if versioned {
		s.look = insertVersions + `CAST($6 AS numeric)` + lookStart + `
  AND (SELECT ` + isMine + ` FROM seambus_inbox WHERE ` + isEvent + `) END ` + unlessLater
		s.joined = claimed + insertVersions + `CAST($9 AS numeric) FROM claimed WHERE ` + notParked + ` ` + unlessLater
	}
	return s
}

// afterSteps finds out why the steps have failed. The plan of EXISTS may read the whole table, so it
// runs only if the function has found a parked event with this id.
const afterSteps = `SELECT ` + isMine + `, CASE WHEN NOT ` + isMine + ` THEN false WHEN NOT seambus_one_may_be_parked($1, $2, $4, $3) THEN false
  ELSE EXISTS (SELECT 1 FROM seambus_parked WHERE ` + isParkedEvent + `) END
FROM seambus_inbox WHERE grp = $1 AND topic = $2 AND event_id = $3 AND source = $4`

// claimOnPostgres is claimNew for PostgreSQL.
func (s *Claims) claimOnPostgres(ctx context.Context, tx *sql.Tx, e Event, idle int64) (Claim, error) {
	if done, err := s.runSteps(ctx, tx, e, idle); err != nil || done {
		return Claimed, err
	}
	var mine, parked bool
	err := s.Row(ctx, tx, afterSteps, e.rowArgs()...).Scan(&mine, &parked)
	switch {
	case errors.Is(err, sql.ErrNoRows): // the key is held, or the server is another one
		return refused, nil
	case err != nil || !mine:
		return Duplicate, err
	case parked:
		return refused, s.ids.deleteID(ctx, tx, e)
	}
	return s.advanceTo(ctx, tx, e) // the version is old, or another event with this id is parked
}

// runSteps reports whether both steps have succeeded. It needs one round trip.
func (s *Claims) runSteps(ctx context.Context, tx *sql.Tx, e Event, idle int64) (bool, error) {
	args := append(make([]any, 0, 9), e.Group, e.Source, e.ID, e.Topic, e.Key, e.Server, idle, e.Checksum)
	texts, lockArgs, lookArgs := withKey, args, args[:4:4]
	switch {
	case e.Key == "":
		texts = withoutKey
	case e.Version.Known:
		version := s.version(e.Version)
		texts = withVersion
		args = append(args, version)
		lookArgs = append(args[:5:5], version) //nolint:gocritic // a copy
	}
	if !s.batches {
		return s.change(ctx, tx, texts.joined, args...)
	}
	rows, err := s.ExecBatch(ctx, tx, dbpool.Call{Text: texts.lock, Args: lockArgs}, dbpool.Call{Text: texts.look, Args: lookArgs})
	return rows == 2, err
}
