package inboxstore

import (
	"cmp"
	"context"
	"database/sql"
	"errors"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// Claims decides whether an event may reach its handler. It stores the event's id and version in
// the handler's transaction.
type Claims struct {
	*database

	ids    *IDs
	parked *ParkedEvents
	lanes  *Lanes

	confirm string // see [Claims.Confirm]
	blocks  bool   // see claimInBlock
	batches bool   // the steps of a claim on PostgreSQL are two statements
}

// Claim says whether a transaction may handle an event.
type Claim int

// The outcomes of a claim.
const (
	// Claimed means that this transaction may handle the event.
	Claimed Claim = iota + 1
	// Stale means that the event was claimed, but a later version of its key was handled before.
	Stale
	// Duplicate means that the event was handled before, is a dead letter, is kept as stale, or was discarded.
	Duplicate
	// Held means that the event's key is held. It stays held until the transaction ends.
	Held
	// Waiting means that the event is parked already, and waits for its replay.
	Waiting

	refused Claim = 0 // Duplicate, Held or Waiting
)

// The claim of a new event takes one round trip. It must read seambus_parked after it has locked the
// id. SQLite locks before it reads, PostgreSQL has two steps, MariaDB runs a block of statements, and
// MySQL needs [Claims.Confirm].
const (
	heldKey   = `SELECT 1 FROM seambus_held WHERE grp = $1 AND topic = $4 AND partition_key`
	heldRow   = heldKey + ` IN ($5, '')`
	parkedRow = `SELECT 1 FROM seambus_parked {index seambus_parked_id} WHERE event_id = $3 AND grp = $1 AND topic = $4 AND source IN ($2, $6)`

	claimStart  = `INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, checksum, handled_at) SELECT $1, $2, $3, $4, $5, $8, {now} {dual}`
	unlessKnown = ` ON CONFLICT (grp, source, event_id, topic) DO NOTHING`

	insertIDText = `INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, place, checksum, handled_at)
VALUES ($1, $2, $3, $4, $5, $6, $7, {now})` + unlessKnown

	advanceStart = `INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ($1, $2, $3, $4) `
	keepGreatest = `ON DUPLICATE KEY UPDATE version = GREATEST(version, VALUES(version))`
	unlessLater  = `ON CONFLICT (grp, topic, partition_key) DO UPDATE SET version = excluded.version
  WHERE seambus_versions.version <= excluded.version`
)

// claimText returns the statement that claims a new event on SQLite and MySQL. An event without a key
// is never held.
func claimText(name dialect.Name, keyed bool) string {
	const unlessParked = claimStart + ` WHERE $7` + answers + ` AND NOT EXISTS (` + parkedRow + `)`
	switch {
	case name == dialect.SQLite && keyed: // for IN, SQLite would build a temporary table at each claim
		return unlessParked + ` AND NOT EXISTS (` + heldKey + ` = $5) AND NOT EXISTS (` + heldKey + ` = '')` + unlessKnown
	case keyed:
		return unlessParked + ` AND NOT EXISTS (` + heldRow + `)` + unlessKnown
	}
	return unlessParked + unlessKnown
}

func (e Event) claimArgs() []any {
	return []any{e.Group, e.Source, e.ID, e.Topic, e.Key, sourceFor(e.Source, e.Topic), e.Server, e.Checksum}
}

func advanceText(name dialect.Name) string {
	if name == dialect.MySQL { // its upsert has no WHERE; it reports no change for an equal version either
		return advanceStart + keepGreatest
	}
	return advanceStart + unlessLater
}

// prepare chooses the way of claiming that suits the database, and prepares the statements that run
// for each event.
func (s *Claims) prepare(ctx context.Context) error {
	texts := []string{insertIDText, advanceText(s.Name())}
	if s.Name() == dialect.Postgres {
		batches, err := s.Pool.SendsBatches(ctx)
		if err != nil {
			return err
		}
		s.batches = batches && !s.Raised
		texts = append(texts, withKey.joined, withoutKey.joined)
	} else if s.blocks = s.prepareBlocks(ctx); !s.blocks {
		texts = append(texts, claimText(s.Name(), true), claimText(s.Name(), false))
	}
	if s.MustConfirm() {
		s.confirm = confirmText(s.Watch)
		texts = append(texts, s.confirm)
	}
	return s.Prepare(ctx, texts...)
}

// Claim records that e is handled and raises the version of its key, if e is new and its key is not
// held. It must be the first statement of the transaction, so that the transaction gets SQLite's
// write lock. If another transaction has locked the event, Claim waits until that transaction ends.
// A transaction must not claim an event twice. For idle see [Claims.LimitsIdle].
func (s *Claims) Claim(ctx context.Context, tx *sql.Tx, e Event, idle int64) (Claim, error) {
	for {
		c, err := s.claimNew(ctx, tx, e, idle)
		if err != nil || c != refused {
			return c, err
		}
		r, err := s.parked.Find(ctx, tx, e)
		switch {
		case err != nil:
			return refused, err
		case Replay.AllowedIn(r.State):
			return Waiting, nil
		case !Handle.AllowedIn(r.State):
			return Duplicate, nil
		}
		if err := s.CheckServer(ctx, tx, e.Server); err != nil {
			return refused, err
		}
		if e.Key == "" && r.State == StateNew {
			continue
		}
		if held, err := s.lanes.LockHeld(ctx, tx, e.Lane); err != nil || held {
			return Held, err
		}
		if held, err := s.lanes.holdForPast(ctx, tx, e.Lane); err != nil || held {
			return Held, err
		}
		if r.State == StateStaleForgotten {
			return s.claimForgotten(ctx, tx, e, r.Sequence)
		}
		// The key was released in the meantime, so try again.
	}
}

// LimitsIdle reports whether [Claims.Claim] can also tell the server for how many seconds the
// transaction may be idle. Zero changes nothing.
func (s *Claims) LimitsIdle() bool {
	return s.Name() == dialect.Postgres || s.blocks && !s.LocksGaps()
}

func (s *Claims) claimNew(ctx context.Context, tx *sql.Tx, e Event, idle int64) (Claim, error) {
	switch {
	case s.Name() == dialect.Postgres:
		return s.claimOnPostgres(ctx, tx, e, idle)
	case s.LocksGaps():
		return s.claimBesideGaps(ctx, tx, e)
	case s.blocks:
		return s.claimInBlock(ctx, tx, e, idle)
	}
	fresh, err := s.change(ctx, tx, claimText(s.Name(), e.Key != ""), e.claimArgs()...)
	if err != nil || !fresh {
		return refused, err
	}
	return s.advanceTo(ctx, tx, e)
}

// ErrParked is the error of a transaction that must be rolled back and repeated.
var ErrParked = errors.New("another transaction has parked the event meanwhile")

// MustConfirm reports whether [Claims.Confirm] must follow a successful [Claims.Claim].
func (s *Claims) MustConfirm() bool { return s.Name() == dialect.MySQL && !s.Raised && !s.blocks }

// Confirm returns [ErrParked] if e was parked while its claim waited for the lock. It also does the
// work of [Store.Watch], so before the commit of one event it needs no further round trip.
func (s *Claims) Confirm(ctx context.Context, tx *sql.Tx, e Event) error {
	var open, parked bool
	switch err := s.RowIn(ctx, tx, s.confirm, e.claimArgs()...).Scan(&open, &parked); {
	case err != nil:
		return err
	case !open:
		return dbpool.ErrRolledBack
	case parked:
		return ErrParked
	}
	return nil
}

// confirmText looks for the claimed id if the database cannot tell whether a transaction is open.
// After a rollback the id is there only if another transaction has handled the event.
func confirmText(w dbpool.TxWatch) string {
	return `SELECT ` + cmp.Or(w.Condition(), `EXISTS (SELECT 1 FROM seambus_inbox WHERE `+isEvent+`)`) + `, EXISTS (` + parkedRow + `)`
}

// ClaimParked is [Claims.Claim] for the replay of a parked event. It also removes the parked event.
// Only PostgreSQL uses idle.
func (s *Claims) ClaimParked(ctx context.Context, tx *sql.Tx, e Event, p consume.Parked, idle int64) (Claim, error) {
	fresh, allowed, err := s.lockAndTake(ctx, tx, e, p, idle)
	if err == nil && !allowed {
		err = s.CheckServer(ctx, tx, e.Server)
	}
	if allowed && (p.ID != e.ID || p.Source != e.Source) { // a decoder has given it the id of an event that may be parked too
		err = s.Row(ctx, tx, `SELECT NOT EXISTS (SELECT 1 FROM seambus_parked WHERE `+isParkedEvent+` AND NOT (`+Replay.allowed()+`)`+s.latest()+`)`,
			e.rowArgs()...).Scan(&allowed)
	}
	switch {
	case err == nil && allowed && p.Applying:
		return s.claimApplied(ctx, tx, e, fresh)
	case err != nil || !fresh:
		return Duplicate, err
	case !allowed:
		return Duplicate, s.ids.deleteID(ctx, tx, e)
	}
	return s.advanceTo(ctx, tx, e)
}

// lockAndTakeText has the count as a condition, so that PostgreSQL locks the id first. It returns one row for
// the id and two for the parked event, because only a statement without values can travel with BEGIN.
var lockAndTakeText = `WITH claimed AS (` + insertIDText + ` RETURNING 1), taken AS (
  DELETE FROM seambus_parked WHERE (SELECT count(*) FROM claimed) >= 0 AND seq = $6` + mayTake(`$8`, `$9`) + ` RETURNING 1
) SELECT FROM claimed UNION ALL SELECT FROM taken UNION ALL SELECT FROM taken UNION ALL SELECT WHERE ` + dbpool.IdleOnPostgres(`$10`) + ` IS NULL`

// lockAndTake stores the id of e and deletes the parked event. It reports which of the two it has done.
func (s *Claims) lockAndTake(ctx context.Context, tx *sql.Tx, e Event, p consume.Parked, idle int64) (fresh, taken bool, err error) {
	if s.Name() == dialect.Postgres {
		rows, err := s.Exec(ctx, tx, lockAndTakeText, e.Group, e.Source, e.ID, e.Topic, e.Key, p.Sequence, e.Checksum, p.Revision, e.Server, idle)
		return rows%2 == 1, rows >= 2, err
	}
	if fresh, err = s.ids.insertID(ctx, tx, e, p.Sequence); err == nil {
		taken, err = s.parked.Take(ctx, tx, p.Sequence, p.Revision, e.Server)
	}
	return fresh, taken, err
}

// advanceTo raises the version of the key of a claimed event.
func (s *Claims) advanceTo(ctx context.Context, tx *sql.Tx, e Event) (Claim, error) {
	if !e.Version.Known || e.Key == "" {
		return Claimed, nil
	}
	advanced, err := s.change(ctx, tx, advanceText(s.Name()), e.Group, e.Topic, e.Key, s.version(e.Version))
	if err != nil || advanced {
		return Claimed, err
	}
	return s.markIfLater(ctx, tx, e)
}

// markIfLater marks a claimed event as stale if a later version of its key was handled. An event
// with an equal version is not stale, because one change of an aggregate may cause several events
// with the same version.
func (s *Claims) markIfLater(ctx context.Context, tx *sql.Tx, e Event) (Claim, error) {
	later, err := s.change(ctx, tx, markStale+` AND EXISTS (
  SELECT 1 FROM seambus_versions WHERE grp = $1 AND topic = $4 AND partition_key = $5 AND version > $6)`,
		e.Group, e.Source, e.ID, e.Topic, e.Key, s.version(e.Version))
	if err != nil || !later {
		return Claimed, err
	}
	return Stale, nil
}

// claimApplied ends the claim of an event in [StateApplying]. It never lowers the key's version.
// inserted says whether the claim has inserted the id.
func (s *Claims) claimApplied(ctx context.Context, tx *sql.Tx, e Event, inserted bool) (c Claim, err error) {
	if !inserted { // old tables may have the id of a copy that was dropped as stale
		dropped, err := s.change(ctx, tx, `UPDATE seambus_inbox SET stale = 0 WHERE `+isEvent+` AND stale = 1`, e.Group, e.Source, e.ID, e.Topic)
		if err != nil || !dropped {
			return Duplicate, err
		}
	}
	if e.Version.Known && e.Key != "" { // the group may have forgotten the version
		_, err = s.Exec(ctx, tx, advanceText(s.Name()), e.Group, e.Topic, e.Key, s.version(e.Version))
	}
	return Claimed, err
}

// claimForgotten claims a copy of an event in [StateStaleForgotten], and deletes the parked event.
func (s *Claims) claimForgotten(ctx context.Context, tx *sql.Tx, e Event, sequence int64) (Claim, error) {
	if inserted, err := s.ids.insertID(ctx, tx, e, 0); err != nil || !inserted {
		return Duplicate, err
	}
	switch deleted, err := s.parked.DeleteStale(ctx, tx, sequence); {
	case err != nil:
		return refused, err
	case !deleted:
		return refused, ErrParked
	}
	return s.advanceTo(ctx, tx, e)
}
