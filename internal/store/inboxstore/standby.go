package inboxstore

import (
	"context"
	"crypto/rand"
	"database/sql"

	"github.com/seambus/seambus/internal/db/dbpool"
)

// A transaction may see a commit that no standby has yet. PostgreSQL shows such a commit after its
// wait was cancelled, or after a restart. MariaDB shows it during the wait, by default. An event
// must not be acknowledged because of such a commit: a failover would lose its effect.

// hasStandbyText returns a row if commits wait for a standby. The setting may change at any time.
const hasStandbyText = `{postgres SELECT 1 WHERE current_setting('synchronous_standby_names') <> ''}` +
	`{mysql SHOW GLOBAL VARIABLES WHERE Variable_name IN ('rpl_semi_sync_master_enabled', 'rpl_semi_sync_source_enabled') AND Value = 'ON'}`

// WaitForStandbyAtCommit makes the commit of tx wait until a standby has all that tx has seen. It
// returns false, and does nothing, if commits wait for no standby.
//
// Only a transaction that has written waits, and standbys get commits in order. So it inserts an id
// that no event has, and deletes it again. [ParkedEvents.Change] always writes, and does not need this.
func (s *Claims) WaitForStandbyAtCommit(ctx context.Context, tx *sql.Tx, l Lane) (waits bool, err error) {
	if !s.Shared() {
		return false, nil
	}
	err = s.Rows(ctx, tx, func(*sql.Rows) error {
		waits = true
		return dbpool.ErrEnough
	}, hasStandbyText)
	if err != nil || !waits {
		return false, err
	}
	none := Event{Lane: Lane{Group: l.Group, Topic: l.Topic}, ID: rand.Text()}
	if _, err := s.ids.insertID(ctx, tx, none, 0); err != nil {
		return false, err
	}
	return true, s.ids.deleteID(ctx, tx, none)
}
