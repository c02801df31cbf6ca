package inboxstore

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// Lanes holds and releases lanes, and leases them to the process that replays their events.
type Lanes struct{ run *database }

// A lane has a row in seambus_held while its new events are parked. The row's state is 'held' until
// an operator redrives or discards the dead letter, and 'replay' while the parked events are being
// handled. The state is derived from the lane's first event, while the row is locked.
//
// A process that replays a lane has a lease on it: up_to is its token, and not_before its end. Only
// this process then changes the row's state, so a redrive cannot start a second replay.

const (
	ofLane = `grp = $1 AND topic = $2 AND partition_key = $3`

	// atOnce is the time of a replay that is due now. It sorts first. On PostgreSQL, NULL sorts last,
	// and a lane would wait while others fail and become due again.
	atOnce = `{sqlite 0}{postgres CAST('epoch' AS timestamptz)}{mysql NULL}`

	replayHeld = `UPDATE seambus_held SET state = 'replay', up_to = 0, not_before = ` + atOnce + ` WHERE ` + ofLane + ` AND state = 'held'`
)

// All lanes of one call belong to one subscription, and there are at most [MaxSet], or
// [Backfills.MaxBatch] for a backfill.

// lockLanes locks the rows of lanes. It inserts a missing row as held, so settle must follow unless
// the lane is to stay held.
func (s *Lanes) lockLanes(ctx context.Context, tx *sql.Tx, lanes ...Lane) error {
	return s.lockAs(ctx, tx, `'held', {none}`, "", lanes)
}

// lockAs is lockLanes with the state and the time for missing rows. end follows the update of the others.
func (s *Lanes) lockAs(ctx context.Context, tx *sql.Tx, missing, end string, lanes []Lane) error {
	text, args := insertSet(s.run, `INSERT INTO seambus_held (grp, topic, partition_key, since, state, not_before)`, `(?, ?, ?, {now}, `+missing+`)`,
		` ON CONFLICT (grp, topic, partition_key) DO UPDATE SET touched = seambus_held.touched + 1`+end,
		slices.Compact(slices.SortedFunc(slices.Values(lanes), Lane.Compare)), func(l Lane) []any { return []any{l.Group, l.Topic, l.Key} })
	_, err := s.run.Exec(ctx, tx, text, args...)
	return err
}

// The changes of a locked lane's row. All but the first begin an UPDATE.
var (
	release    = lanesByKey.deleteFrom()
	updateLane = `UPDATE ` + lanesByKey.from() + ` SET `
	hold       = updateLane + `state = 'held', up_to = 0, not_before = {none}`
	dueFirst   = updateLane + `state = 'replay', up_to = 0, not_before = ` + atOnce
	dueNow     = updateLane + `up_to = 0, not_before = {now}`
)

// front is the row of a lane, and its first event.
type front struct {
	First

	key    string
	replay bool
	token  int64
	waits  bool // for the end of a backfill, which makes the lane due
}

// update reads the fronts of locked lanes, and makes the change that choose returns for each. An empty
// change does nothing.
func (s *Lanes) update(ctx context.Context, tx *sql.Tx, lanes []Lane, choose func(front) string) error {
	group, topic := lanes[0].Group, lanes[0].Topic
	from, args := s.withFirst(`LEFT JOIN`, lanes)
	changed := make(map[string][]string)
	err := s.run.Rows(ctx, tx, func(rows *sql.Rows) error {
		var f front
		var waiting sql.NullString
		if err := rows.Scan(&f.key, &f.replay, &f.token, &f.waits, &f.Sequence, &f.Revision, &f.State, &waiting); err != nil {
			return err
		}
		w, _ := decodeWaiting(waiting, f.Revision) // the replay reports an unreadable column
		f.Alone = w.Alone()
		change := choose(f)
		changed[change] = append(changed[change], f.key)
		return nil
	}, `SELECT lane, in_replay, token, coalesce(seq, 0) > `+replayedUpTo+`, coalesce(seq, 0), coalesce(revision, 0), coalesce(state, ''), waiting`+from, args...)
	for _, change := range []string{release, hold, dueFirst, dueNow} {
		if keys := changed[change]; len(keys) > 0 && err == nil {
			where, args := s.run.among(lanesByKey, toRead, keys, group, topic)
			_, err = s.run.Exec(ctx, tx, change+where, args...)
		}
	}
	return err
}

// withFirst returns a FROM clause that joins the rows of lanes with their first events.
//
//nolint:unqueryvet // the outer query chooses the columns
func (s *Lanes) withFirst(join string, lanes []Lane) (string, []any) {
	where, args := s.run.among(lanesByKey, toRead, each(lanes, Lane.key), lanes[0].Group, lanes[0].Topic)
	return ` FROM (SELECT partition_key AS lane, state = 'replay' AS in_replay, up_to AS token, (SELECT seq` + blocksRow + firstInLane + `) AS head
  FROM ` + lanesByKey.from() + where + ` LIMIT 1000) lanes ` + join + `
{postgres LATERAL (SELECT * FROM seambus_parked WHERE seq = head} {noscan seq} {postgres LIMIT 1)} seambus_parked {mysql FORCE INDEX (PRIMARY)} ON seq = head`, args
}

// settle derives the state of locked lanes from their first events. It leaves a lane with a lease to
// [Lanes.EndReplay]. ready has events that have just become ready. If such an event need not wait for
// another one, its lane becomes due, although it may have waited for a later event.
func (s *Lanes) settle(ctx context.Context, tx *sql.Tx, lanes []Lane, ready ...*Parked) error {
	return s.update(ctx, tx, lanes, func(f front) string {
		wakes := func(p *Parked) bool { return p.Sequence == f.Sequence || f.Alone && p.Lane == f.key }
		switch {
		case f.replay && f.token != 0:
			return ""
		case f.Sequence == 0:
			return release
		case f.replay && !Replay.AllowedIn(f.State):
			return hold
		case Replay.AllowedIn(f.State) && (!f.replay || slices.ContainsFunc(ready, wakes)):
			return dueFirst
		}
		return ""
	})
}

// onlyHeld returns those of the locked lanes that are not in replay.
func (s *Lanes) onlyHeld(ctx context.Context, tx *sql.Tx, lanes []Lane) ([]Lane, error) {
	group, topic := lanes[0].Group, lanes[0].Topic
	where, args := s.run.among(lanesByKey, toRead, each(lanes, Lane.key), group, topic)
	keys, err := dbpool.Collect(ctx, s.run.Runner, tx, dbpool.Column[string], `SELECT partition_key FROM `+lanesByKey.from()+where+` AND state = 'held'`, args...)
	return each(keys, func(key string) Lane { return Lane{Group: group, Topic: topic, Key: key} }), err
}

// LockHeld reports whether a lane is held. It locks the lane's row, so the answer stays true until
// the transaction ends.
func (s *Lanes) LockHeld(ctx context.Context, tx *sql.Tx, l Lane) (held bool, err error) {
	return s.run.change(ctx, tx, `UPDATE seambus_held SET touched = touched + 1 WHERE `+ofLane, l.Group, l.Topic, l.Key)
}

// Replay makes the replay of a lane due now. If a replay is already planned or running, its time
// does not change. If a dead letter holds the lane, the lane stays held.
func (s *Lanes) Replay(ctx context.Context, tx *sql.Tx, l Lane) error {
	// The row comes from a SELECT. With VALUES, MySQL would lock the head, and so wait for its handler.
	_, err := s.run.Exec(ctx, tx, `INSERT INTO seambus_held (grp, topic, partition_key, state, since, not_before)
SELECT $1, $2, $3, 'replay', {now}, `+atOnce+` {dual} WHERE 1 = 1
ON CONFLICT (grp, topic, partition_key) DO UPDATE SET
  not_before = CASE seambus_held.state WHEN 'replay' THEN seambus_held.not_before ELSE `+atOnce+` END,
  state = CASE (SELECT state`+blocksLane+firstInLane+`) WHEN 'dead' THEN seambus_held.state ELSE 'replay' END,
  touched = seambus_held.touched + 1`, l.Group, l.Topic, l.Key)
	return err
}

const (
	isDue    = `(not_before IS NULL OR not_before <= {now})`
	inReplay = ` FROM seambus_held WHERE grp = $1 AND topic = $2 AND state = 'replay'`

	// On PostgreSQL neither OR nor clock_timestamp() can use the index, so the query would read all
	// lanes, also those that are due in an hour. Old rows have NULL there.
	dueText = `{postgres (SELECT partition_key` + inReplay + ` AND not_before IS NULL LIMIT $3) UNION ALL (}SELECT partition_key` + inReplay + `
  AND {sqlite not_before <= $0}{postgres not_before <= (SELECT clock_timestamp())}{mysql (not_before IS NULL OR not_before <= UTC_TIMESTAMP(6))}
ORDER BY not_before LIMIT $3{postgres ) LIMIT $3}`
)

// Due returns the keys of lanes whose replay is due. An empty key stands for a running backfill.
func (s *Lanes) Due(ctx context.Context, group, topic string, limit int) ([]string, error) {
	return dbpool.Collect(ctx, s.run.Runner, s.run.db, dbpool.Column[string], dueText, group, topic, limit)
}

// NextDue returns the time until the next replay is due. It returns false if no replay is planned.
func (s *Lanes) NextDue(ctx context.Context, group, topic string) (in time.Duration, ok bool, err error) {
	var micros sql.NullInt64
	err = s.run.Row(ctx, s.run.db, `SELECT {until not_before}`+inReplay+` ORDER BY not_before LIMIT 1`, group, topic).Scan(&micros)
	if errors.Is(err, sql.ErrNoRows) {
		return 0, false, nil
	}
	return time.Duration(micros.Int64) * time.Microsecond, err == nil, err
}

// Replaying returns the subscriptions that have a lane in replay, due or not. It reads at most limit
// lanes, and says whether these were all.
func (s *Lanes) Replaying(ctx context.Context, limit int) (found map[Subscription]bool, all bool, err error) {
	found = make(map[Subscription]bool)
	lanes := 0
	err = s.run.Rows(ctx, s.run.db, func(r *sql.Rows) error {
		var sub Subscription
		err := r.Scan(&sub.Group, &sub.Topic)
		found[sub] = true
		lanes++
		return err
	}, `SELECT grp, topic FROM seambus_held {index seambus_held_due} WHERE state = 'replay' ORDER BY grp, topic LIMIT $1`, limit)
	return found, err == nil && lanes < limit, err
}

// Lease is the right of one process to replay a lane.
type Lease struct {
	Lane

	token int64
}

const ofLease = ofLane + ` AND coalesce(state = 'replay', false) AND up_to = $4`

// tokensOf returns the lanes of leases, and the token of each key.
func tokensOf(leases []Lease) (lanes []Lane, tokens map[string]int64) {
	tokens = make(map[string]int64)
	for _, l := range leases {
		lanes, tokens[l.Key] = append(lanes, l.Lane), l.token
	}
	return lanes, tokens
}

// Lease reserves due replays for this process for the time d. It returns no leases if other processes
// were faster for all lanes. If they were faster for some, the leases of these lanes are lost from the
// start. The row of a backfill gets no token, because its up_to has another meaning.
func (s *Lanes) Lease(ctx context.Context, d time.Duration, lanes ...Lane) ([]Lease, error) {
	token := rand.Int64() | 1
	where, args := s.run.among(lanesByKey, toWrite, each(lanes, Lane.key), lanes[0].Group, lanes[0].Topic, token, d.Microseconds())
	// coalesce hides the state from the index of due lanes, along which a plan would read all of them.
	mine, err := s.run.change(ctx, s.run.db, updateLane+`not_before = {later $4}, up_to = CASE partition_key WHEN '' THEN up_to ELSE $3 END`+
		where+` AND coalesce(state = 'replay' AND `+isDue+`, false)`, args...)
	if err != nil || !mine {
		return nil, err
	}
	return each(lanes, func(l Lane) Lease { return Lease{l, token} }), nil
}

// Renew makes a lease end after d. It does nothing if the lease is lost.
func (s *Lanes) Renew(ctx context.Context, l Lease, d time.Duration) error {
	_, err := s.run.Exec(ctx, s.run.db, `UPDATE seambus_held SET not_before = {later $5} WHERE `+ofLease, l.Group, l.Topic, l.Key, l.token, d.Microseconds())
	return err
}

// Postpone gives a lease back, and makes the replay due after d. It does nothing if another process
// has a lease. For a lane without a lease, l has no token.
func (s *Lanes) Postpone(ctx context.Context, q dialect.Querier, l Lease, d time.Duration) error {
	_, err := s.run.Exec(ctx, q, `UPDATE seambus_held SET not_before = {later $5}, up_to = 0 WHERE `+ofLease, l.Group, l.Topic, l.Key, l.token, d.Microseconds())
	return err
}

// These texts select the parked events that the rest of their lane waits for, and the first of them.
// PostgreSQL accepts no index hints. With "=" it may read all events in the order of their numbers
// until it finds one in the lane. Without coalesce it would expect few events, and sort all of a lane.
const (
	blocksLane = ` FROM seambus_parked WHERE {sqlite ` + ofLane + `}{mysql ` + ofLane + `}
  {postgres (partition_key, grp, topic) >= ($3, $1, $2) AND (partition_key, grp, topic) <= ($3, $1, $2)}
  AND coalesce(state IN ('held', 'ready', 'applying') OR holds = 1, false)`
	firstInLane = ` ORDER BY partition_key, grp, topic, seq LIMIT 1`

	inLeasedLane = `SELECT ` + parkedColumns + `, ` + dialect.ServerID + ofLeasedLane
	ofLeasedLane = blocksLane + ` AND EXISTS (SELECT 1 FROM seambus_held WHERE ` + ofLease + `)
  AND seq{postgres  + 0} <= ` + replayedUpTo

	// replayedUpTo is the highest sequence that a running backfill lets a replay deliver.
	replayedUpTo = `coalesce((SELECT up_to FROM seambus_held WHERE grp = $1 AND topic = $2 AND partition_key = ''), 9223372036854775807)`
)

// blocksRow is blocksLane for a row of seambus_held. With a parameter beside its columns, MariaDB would sort the lane.
var blocksRow = strings.NewReplacer("$1", "seambus_held.grp", "$2", "seambus_held.topic", "$3", "seambus_held.partition_key",
	"seambus_parked", "seambus_parked {index seambus_parked_key}").Replace(blocksLane)

// Head returns the first event in a lane that the rest of the lane waits for. It returns false if
// the lane has no such event, or if the lease is lost. While a backfill runs, it returns no live events.
// size is the expected size of the payload, which extends the timeout.
func (s *Lanes) Head(ctx context.Context, q dialect.Querier, l Lease, size int) (p Parked, ok bool, err error) {
	p, err = scanWithServer(s.run.forPayload(size).Row(ctx, q, inLeasedLane+firstInLane, l.Group, l.Topic, l.Key, l.token))
	if errors.Is(err, sql.ErrNoRows) {
		return p, false, nil
	}
	return p, err == nil, err
}

// Place is the place of an event in its lane.
type Place struct {
	First

	// DueIn is the time until its next attempt, and negative if that is overdue. It is zero for an
	// event that has not failed.
	DueIn time.Duration
	// Versioned is true if the event has an aggregate version.
	Versioned bool
	version   uint64
}

// SplitByVersion returns the events that may be tried at any time, and the others by their version. Those
// would make a stored event stale, so they wait for each lower version, unless an operator has hurried them.
func SplitByVersion(places []Place) (free, later []Place) {
	lowest := uint64(math.MaxUint64)
	for _, p := range places {
		if p.Versioned {
			lowest = min(lowest, p.version)
		}
	}
	for _, p := range places {
		if p.version > lowest && p.Hurried == 0 {
			later = append(later, p)
		} else {
			free = append(free, p)
		}
	}
	slices.SortStableFunc(later, func(a, b Place) int { return cmp.Compare(a.version, b.version) })
	return free, later
}

// Places returns the places of all events that [Lanes.Head] would return one after the other. They end
// before a dead letter that holds the lane.
func (s *Lanes) Places(ctx context.Context, q dialect.Querier, l Lease) ([]Place, error) {
	all, err := dbpool.Collect(ctx, s.run.Runner, q, func(rows *sql.Rows) (p Place, err error) {
		var text sql.NullString
		var headers string
		var now int64
		if err := rows.Scan(&p.Sequence, &p.Revision, &p.State, &text, &headers, &now); err != nil {
			return p, err
		}
		md, _ := decodeMetadata(headers) // the delivery reports unreadable headers
		if env, err := event.FromMessage(&message.Message{Metadata: md}); err == nil {
			p.version, p.Versioned = env.Version, env.HasVersion
		}
		w, err := decodeWaiting(text, p.Revision)
		if w != nil {
			p.Hurried, p.Alone, p.DueIn = w.Hurried, w.Alone(), w.Due.Sub(dialect.Time(now))
		}
		return p, err
	}, `SELECT seq, revision, state, waiting, metadata, `+dialect.NowMicros+ofLeasedLane+` ORDER BY partition_key, grp, topic, seq`, l.Group, l.Topic, l.Key, l.token)
	if i := slices.IndexFunc(all, func(p Place) bool { return !Replay.AllowedIn(p.State) }); i >= 0 {
		all = all[:i]
	}
	return all, err
}

// At returns the event at a place. It returns false if the event has left it, or if the lease is lost.
func (s *Lanes) At(ctx context.Context, l Lease, at Place) (p Parked, ok bool, err error) {
	p, err = scanWithServer(s.run.Row(ctx, s.run.db, inLeasedLane+` AND seq = $5 AND revision = $6`, l.Group, l.Topic, l.Key, l.token, at.Sequence, at.Revision))
	if errors.Is(err, sql.ErrNoRows) {
		return p, false, nil
	}
	return p, err == nil, err
}

func scanWithServer(row interface{ Scan(dest ...any) error }) (Parked, error) {
	var server int64
	p, err := scanParked(withMore{row, []any{&server}})
	p.Server = server
	return p, err
}

// EndReplay gives leases back, and releases or holds their lanes. If a lane still has an event to replay,
// it is due again at once. EndReplay does nothing for a lease that is lost.
func (s *Lanes) EndReplay(ctx context.Context, tx *sql.Tx, leases ...Lease) error {
	lanes, tokens := tokensOf(leases)
	where, args := s.run.among(lanesByKey, toWrite, each(lanes, Lane.key), lanes[0].Group, lanes[0].Topic)
	if _, err := s.run.Exec(ctx, tx, updateLane+`touched = touched + 1`+where, args...); err != nil {
		return err
	}
	return s.update(ctx, tx, lanes, func(f front) string {
		switch {
		case !f.replay || f.token != tokens[f.key]:
			return ""
		case f.Sequence == 0:
			return release
		case f.waits, !Replay.AllowedIn(f.State):
			return hold
		}
		return dueNow
	})
}

// ReplayStuck makes the lanes due that are held without a dead letter or a backfill. Old tables
// can have such lanes. A lane that gets a letter meanwhile is held again by its replay.
func (s *Lanes) ReplayStuck(ctx context.Context, group, topic string) error {
	keys, err := dbpool.Collect(ctx, s.run.Runner, s.run.db, dbpool.Column[string], `SELECT h.partition_key FROM seambus_held h
WHERE h.grp = $1 AND h.topic = $2 AND h.state = 'held'
  AND NOT EXISTS (SELECT 1 FROM seambus_held b WHERE b.grp = $1 AND b.topic = $2 AND b.partition_key = '')
  AND NOT EXISTS (SELECT 1 FROM seambus_parked p {index seambus_parked_key}
    WHERE p.partition_key = h.partition_key AND p.grp = $1 AND p.topic = $2 AND p.holds = 1)`, group, topic)
	for _, key := range keys {
		if err == nil {
			_, err = s.run.Exec(ctx, s.run.db, replayHeld, group, topic, key)
		}
	}
	return err
}

// HeldKeys counts the keys of a group that are held or being replayed, up to limit. Events without a
// key are not counted.
func (s *Lanes) HeldKeys(ctx context.Context, group string, limit int) (n int, err error) {
	err = s.run.Row(ctx, s.run.db, `SELECT count(*) FROM (SELECT 1 AS one FROM seambus_held
WHERE grp = $1 AND partition_key <> '' AND substr(partition_key, 1, 1) <> $3`+unlessShortRetry+unlessDraining+` LIMIT $4) n`,
		group, shortRetry.Microseconds(), lanePrefix, limit).Scan(&n)
	return n, err
}

// HeldKeysOf counts the held keys of each group, without a limit.
func (s *Lanes) HeldKeysOf(ctx context.Context) (groups map[string]int, err error) {
	groups = make(map[string]int)
	err = s.run.Rows(ctx, s.run.db, func(rows *sql.Rows) error {
		var group string
		var n int
		defer func() { groups[group] = n }()
		return rows.Scan(&group, &n)
	}, `SELECT grp, count(*) FROM seambus_held WHERE partition_key <> '' AND substr(partition_key, 1, 1) <> $1`+unlessShortRetry+unlessDraining+` GROUP BY grp`,
		lanePrefix, shortRetry.Microseconds())
	return groups, err
}

// holdForPast holds the lane of a live event if a backfill runs. The backfill cannot end before the
// transaction does.
func (s *Lanes) holdForPast(ctx context.Context, tx *sql.Tx, l Lane) (held bool, err error) {
	err = s.run.Row(ctx, tx, `SELECT 1 FROM seambus_held WHERE `+ofLane+` {postgres FOR KEY SHARE}{mysql LOCK IN SHARE MODE}`, l.Group, l.Topic, everyKey).Scan(&held)
	if errors.Is(err, sql.ErrNoRows) {
		return false, nil
	}
	if err == nil {
		err = s.lockLanes(ctx, tx, l)
	}
	return held, err
}

// First is the event that the rest of its lane waits for. It is zero for an empty lane.
type First struct {
	Sequence int64
	Revision int
	State    State
	Hurried  int64
	Alone    bool // the rest of the lane does not wait for it; see [consume.Waiting.Alone]
}

// FirstOf returns the first event of a lane.
func (s *Lanes) FirstOf(ctx context.Context, tx *sql.Tx, l Lane) (f First, err error) {
	var text sql.NullString
	err = s.run.Row(ctx, tx, `SELECT seq, revision, state, waiting`+blocksLane+firstInLane, l.Group, l.Topic, l.Key).
		Scan(&f.Sequence, &f.Revision, &f.State, &text)
	if errors.Is(err, sql.ErrNoRows) {
		return f, nil
	}
	if err != nil {
		return f, err
	}
	w, err := decodeWaiting(text, f.Revision)
	f.Hurried, f.Alone = w.Hurry(), w.Alone()
	return f, err
}

// Wake makes the replay of a locked lane due now. It leaves a lane with a lease to [Delays.Wait] or [Delays.WaitForNext].
func (s *Lanes) Wake(ctx context.Context, tx *sql.Tx, l Lane) error {
	_, err := s.run.Exec(ctx, tx, `UPDATE seambus_held SET not_before = `+atOnce+` WHERE `+ofLease, l.Group, l.Topic, l.Key, 0)
	return err
}

// wakeFor wakes the lane if p need not wait for another event. The lane may have waited for a later one.
func (s *Lanes) wakeFor(ctx context.Context, tx *sql.Tx, p *Parked) error {
	if first, err := s.FirstOf(ctx, tx, p.In()); err != nil || first.Sequence != p.Sequence && !first.Alone {
		return err
	}
	return s.Wake(ctx, tx, p.In())
}

// lockLease locks the row of a lane. It returns false if the lease is lost.
func (s *Lanes) lockLease(ctx context.Context, tx *sql.Tx, l Lease) (bool, error) {
	return s.run.change(ctx, tx, `UPDATE seambus_held SET touched = touched + 1 WHERE `+ofLease, l.Group, l.Topic, l.Key, l.token)
}

// CountPending counts the lanes of a subscription whose replay is planned or runs. It leaves out
// those that wait for a dead letter in another lane.
func (s *Lanes) CountPending(ctx context.Context, group, topic string) (n int, err error) {
	if err = s.run.Row(ctx, s.run.db, `SELECT count(*)`+inReplay+` AND partition_key <> ''`, group, topic).Scan(&n); err != nil || n == 0 {
		return n, err
	}
	blocked, err := s.countBlocked(ctx, group, topic)
	return max(n-blocked, 0), err
}

// A key does not count as held while it only waits for ordinary retries: it was parked less than
// shortRetry ago, and is due within shortRetry. In a busy group there is always such a key.
const (
	shortRetry       = 5 * time.Minute
	unlessShortRetry = ` AND NOT (state = 'replay' AND since > {ago $2} AND (not_before IS NULL OR not_before < {later $2})
  AND EXISTS (SELECT 1 FROM seambus_parked p {index seambus_parked_key} WHERE p.partition_key = seambus_held.partition_key
    AND p.grp = seambus_held.grp AND p.topic = seambus_held.topic AND p.waiting IS NOT NULL))`
)

// Nor does a key count while a process works through its backlog, such as that of a slow key.
var unlessDraining = ` AND NOT (state = 'replay' AND up_to <> 0 AND not_before > {now} AND coalesce((SELECT state` + blocksRow + firstInLane + `), '') = 'held')`
