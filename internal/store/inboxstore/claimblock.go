package inboxstore

import (
	"context"
	"database/sql"
	"errors"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// On MariaDB, INSERT ... SELECT keeps the table's AUTO_INCREMENT lock while it waits for a locked id.
// One waiting copy of an event would stop the claims of all groups. So the claim uses INSERT ...
// VALUES, in a block of statements that takes one round trip. MySQL has no such blocks, and by
// default no such lock.
//
// A block returns a row only if something is left to do. It reads with SELECT ... INTO, because a
// subquery of IF or VALUES would lock the rows that it finds.
const (
	countHeld   = `SELECT count(*) INTO n FROM seambus_held {index PRIMARY} WHERE grp = $1 AND topic = $4 AND partition_key IN ($5, ''); `
	countParked = `SELECT count(*) INTO n FROM seambus_parked {index seambus_parked_id}
    WHERE event_id = $3 AND grp = $1 AND topic = $4 AND source IN ($2, $6); `

	blockClaim = `
IF n OR NOT ($7` + answers + `) THEN SELECT 'refused'; ELSE
  INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, checksum, handled_at)
  VALUES ($1, $2, $3, $4, $5, $8, {now})` + unlessKnown + `;
  IF ROW_COUNT() = 0 THEN SELECT 'refused'; ELSE
    ` + countParked + `
    IF n THEN SELECT 'parked'; `
	blockAdvance = `ELSE
      INSERT INTO seambus_versions (grp, topic, partition_key, version) VALUES ($1, $4, $5, $10) ` + keepGreatest + `;
      IF ROW_COUNT() = 0 THEN SELECT 'not raised'; END IF; `
	blockEnd = `END IF; END IF; END IF; END`
)

var (
	blockStart = `BEGIN NOT ATOMIC DECLARE n INT; IF $9 THEN ` + dbpool.IdleOnMySQL(`$9`) + `; END IF; `

	// The first count keeps the copy of a waiting event from locking the id that the replay needs.
	blockWithoutKey  = blockStart + countParked + blockClaim + blockEnd
	blockWithKey     = blockStart + countHeld + blockClaim + blockEnd
	blockWithVersion = blockStart + countHeld + blockClaim + blockAdvance + blockEnd
)

// prepareBlocks reports whether the server accepts the blocks. With sql_mode=ORACLE MariaDB does not.
func (s *Claims) prepareBlocks(ctx context.Context) bool {
	return s.Name() == dialect.MySQL && s.Prepare(ctx, blockWithoutKey, blockWithKey, blockWithVersion) == nil
}

// claimInBlock is claimNew for MariaDB.
func (s *Claims) claimInBlock(ctx context.Context, tx *sql.Tx, e Event, idle int64) (Claim, error) {
	text, args := blockWithKey, append(e.claimArgs(), idle)
	switch {
	case e.Key == "":
		text = blockWithoutKey
	case e.Version.Known:
		text, args = blockWithVersion, append(args, s.version(e.Version))
	}
	var result string
	switch err := s.RowIn(ctx, tx, text, args...).Scan(&result); {
	case errors.Is(err, sql.ErrNoRows):
		return Claimed, nil
	case err != nil:
		return refused, err
	case result == "parked":
		return refused, s.ids.deleteID(ctx, tx, e)
	case result == "not raised":
		return s.markIfLater(ctx, tx, e)
	}
	return refused, nil
}
