package watermillsql

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/db/dialect"
)

// insertsMost is how often an insert that a group has passed is tried.
const insertsMost = 50

var errPassed = errors.New("a group's offset is beyond the new message, so the group would skip it (was the table emptied?)")

// offsetsTable is implemented by Watermill's default adapters, and by types that embed them.
type offsetsTable interface {
	MessagesOffsetsTable(topic string) string
}

// insertOnMySQL makes sure that no group skips the messages. An insert gets its offsets before it
// waits for a subscriber's locks. So a later insert can overtake it, and a group can move past it.
func (e executor) insertOnMySQL(query string, args []any) (result sql.Result, err error) {
	for i, arg := range args {
		if payload, ok := arg.(message.Payload); ok {
			arg = []byte(payload)
		}
		if b, ok := arg.([]byte); ok && json.Valid(b) && utf8.Valid(b) {
			args[i] = string(b) // with interpolateParams, MySQL refuses bytes for a JSON column
		}
	}
	for range insertsMost {
		result, err = e.inTx(&sql.TxOptions{Isolation: sql.LevelReadCommitted}, func(tx *sql.Tx) (sql.Result, error) {
			return e.database.insertUnlessPassed(e.ctx, tx, e.topic, query, args)
		})
		if !errors.Is(err, errPassed) {
			break
		}
	}
	return result, err
}

// insertUnlessPassed relies on the locks of the subscribers. One that has read past the new rows
// has committed before the insert ends. Later ones wait for this transaction.
func (d *database) insertUnlessPassed(ctx context.Context, tx *sql.Tx, topic, query string, args []any) (sql.Result, error) {
	result, err := tx.ExecContext(ctx, query, args...)
	if err != nil {
		return nil, err
	}
	first, err := result.LastInsertId()
	if err != nil {
		return nil, err
	}
	var acked int64
	err = tx.QueryRowContext(ctx, "SELECT COALESCE(MAX(offset_acked), 0) FROM "+d.offsets(topic)).Scan(&acked)
	if err != nil && dialect.TroubleOf(err) != dialect.NoTables { // the first subscriber may create the table
		return nil, err
	}
	if acked >= first {
		return nil, errPassed
	}
	return result, nil
}

func (d *database) offsets(topic string) string {
	return d.settings.Offsets.(offsetsTable).MessagesOffsetsTable(topic)
}

// addGroupOnMySQL stores the offset of a new group. Otherwise its subscriber locks a gap in the
// table, and other new groups wait for its handlers.
func (d *database) addGroupOnMySQL(ctx context.Context, topic, group string) error {
	err := dialect.RetryDeadlocks(ctx, func() error {
		// An insert alone would wait for the member that is working.
		err := d.db.QueryRowContext(ctx, "SELECT 1 FROM "+d.offsets(topic)+" WHERE consumer_group = ?", group).Scan(new(int))
		if errors.Is(err, sql.ErrNoRows) {
			_, err = d.db.ExecContext(ctx, d.addGroupQuery(topic), group)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("add the group: %w", err)
	}
	return nil
}

func (d *database) addGroupQuery(topic string) string {
	return "INSERT IGNORE INTO " + d.offsets(topic) + " (consumer_group, offset_acked, offset_consumed) VALUES (?, 0, 0)"
}
