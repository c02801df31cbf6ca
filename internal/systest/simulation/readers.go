package simulation

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/inbox/pgxinbox"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/outbox/pgxoutbox"
)

// A reader is a group for events whose ids Seambus derives. Each process of each service is a member. It
// gives up no event and deletes no id, so each event must end as one row in the table receipts.

const (
	readerGroup    = "reports"
	createReceipts = `CREATE TABLE receipts (content text)`
)

// errReaderUnavailable does not wrap errScripted, whose text [world.searchPlaintext] reports as a
// leak. A reader's events are not encrypted, so Seambus may store the texts of its errors.
var errReaderUnavailable = bus.Unavailable(errors.New("the reader's system is down"))

// read subscribes the reader to a topic, with an inbox in db. Its handler fails during outages.
func read[E event.Event](p *process, topic *event.Topic, db *sql.DB) {
	w := p.world
	in, err := inbox.New(db)
	w.must(err)
	handle := func(ctx context.Context, e E) error {
		content, err := json.Marshal(e)
		if err != nil {
			return err
		}
		tx, err := w.handlersTx(ctx, db)
		if err != nil {
			return err
		}
		if _, err = tx.ExecContext(ctx, fmt.Sprintf(`INSERT INTO receipts VALUES ('%s')`, content)); err == nil && w.callSystem() != nil {
			return errReaderUnavailable
		}
		return err
	}
	bus.Subscribe(p.bus, topic, readerGroup, bus.On(handle), bus.WithInbox(in), bus.WithTimeout(0), bus.WithMiddleware(w.noteFailures(readerGroup, topic.Name())),
		bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 100, InitialDelay: longestDelay / 8, MaxDelay: longestDelay / 2}))
}

// handlersTx returns the transaction of a handler whose inbox is in db.
func (w *world) handlersTx(ctx context.Context, db *sql.DB) (outbox.Execer, error) {
	if q, ok := ctx.Value(queueKey{}).(*pgx.Batch); ok {
		return pgxoutbox.Batch(q), nil
	}
	if w.pool == nil || db == w.downstream {
		return inbox.Tx(ctx), nil
	}
	tx, err := pgxinbox.Tx(ctx)
	if err != nil {
		return nil, err
	}
	return pgxoutbox.Tx(tx), nil
}

// receipts returns the events that have taken effect in db.
func receipts[E any](ctx context.Context, db *sql.DB) (events []E, err error) {
	rows, err := db.QueryContext(ctx, `SELECT content FROM receipts ORDER BY content`)
	if err != nil {
		return nil, err
	}
	defer func() { _ = rows.Close() }()
	for rows.Next() {
		var content []byte
		var e E
		if err := rows.Scan(&content); err != nil {
			return nil, err
		}
		if err := json.Unmarshal(content, &e); err != nil {
			return nil, err
		}
		events = append(events, e)
	}
	return events, rows.Err()
}
