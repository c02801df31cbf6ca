package erase

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/dialect"
	"github.com/seambus/seambus/internal/errtext"
	"github.com/seambus/seambus/internal/metadata"
	"github.com/seambus/seambus/outbox"
)

// outboxTables is one outbox. An erased row is discarded, so no release publishes it, replays it or
// gives it to a backfill. Its error class is [metadata.Erased], and its error text is its former state.
type outboxTables struct{ *tables }

const (
	stateName = `CASE state WHEN 0 THEN 'pending' WHEN 1 THEN 'held' WHEN 2 THEN 'failed' WHEN 3 THEN 'published' ELSE 'discarded' END`
	isErased  = `(state = 4 AND error_class = '` + metadata.Erased + `')`
	ofEvent   = ` WHERE event_id = $1 AND topic = $2`
	hasReason = `action <> 'erase' AND why <> '` + metadata.Erased + `'`

	// relayTime is how long a relay may take to write a row that it has read to the log.
	relayTime = time.Minute
)

// findIDs and read begin with the scheduled events, because a relay moves them to the other table.
func (o *outboxTables) findIDs(ctx context.Context, s *search) error {
	return o.scanKeys(ctx, s, `seambus_outbox_scheduled`, `seambus_outbox`)
}

func (o *outboxTables) read(ctx context.Context, s *search) error {
	var relays, erased bool
	if err := o.Row(ctx, o.db, `SELECT EXISTS (SELECT 1 FROM seambus_outbox_leases WHERE owner <> '')`).Scan(&relays); err != nil {
		return err
	}
	var e Item
	var state string
	var sequence, until int64
	add := func() {
		it := s.item(&e)
		p := place{Place: Place{Service: o.service, Name: "outbox", State: metadata.Erased}, stage: inOutbox, sequence: sequence}
		it.discarded = it.discarded || state == outbox.StateDiscarded
		if state == outbox.StateScheduled {
			p.sequence = math.MaxInt64
		}
		if !erased {
			p.State, p.Unhandled = state, unpublished(state)
			p.erase = func(ctx context.Context) error { return o.erase(ctx, &s.Order, it) }
		} else if (state == outbox.StatePending || state == outbox.StateHeld) && relays && -until < relayTime.Microseconds() {
			it.inFlight = true
		}
		it.add(p)
	}
	const names = `SELECT topic, source, event_id, partition_key, type, seq, `
	dest := []any{&e.Topic, &e.Source, &e.ID, &e.Key, &e.Type, &sequence, &state, &erased, &until}
	if err := o.eachWithID(ctx, names+`'scheduled', false, 0 FROM seambus_outbox_scheduled WHERE seq > 0 AND `, s.ids(), dest, add); err != nil {
		return err
	}
	return o.eachWithID(ctx, names+`CASE WHEN `+isErased+` THEN last_error ELSE `+stateName+` END, `+isErased+`,
  coalesce({until published_at}, 0) FROM seambus_outbox WHERE `, s.ids(), dest, add)
}

func unpublished(state string) bool {
	return state != outbox.StatePublished && state != outbox.StateDiscarded
}

// readAudit finds the reasons of earlier orders. They stay when the retention deletes a row.
func (o *outboxTables) readAudit(ctx context.Context, s *search) error {
	var id string
	return o.eachWithID(ctx, `SELECT DISTINCT event_id FROM seambus_outbox_audit WHERE `+hasReason+` AND `, s.ids(), []any{&id}, func() {
		for _, it := range s.byID[id] {
			it.add(place{Place: Place{Service: o.service, Name: "outbox", State: "in the audit"}, stage: inOutbox, erase: func(ctx context.Context) error {
				return o.Pool.Short(ctx, func(ctx context.Context, tx dialect.Querier) error {
					_, err := o.Exec(ctx, tx, `UPDATE seambus_outbox_audit SET why = $2 WHERE event_id = $1 AND `+hasReason+` {all}`, it.ID, metadata.Erased)
					return err
				})
			}})
		}
	})
}

func (o *outboxTables) erase(ctx context.Context, order *Order, it *item) error {
	return o.Pool.Short(ctx, func(ctx context.Context, tx dialect.Querier) (err error) {
		// While this row is locked, no relay moves scheduled events. When its count grows, relays forget
		// the rows that they have not sent, and read the held keys again.
		const signal = `UPDATE seambus_outbox_locks SET changes = changes + $1 WHERE name = 'operator'`
		if _, err := o.Exec(ctx, tx, signal, 0); err != nil {
			return err
		}
		state, err := o.eraseRow(ctx, tx, order, it)
		if err == nil && state == "" && order.Unhandled {
			state, err = o.eraseScheduled(ctx, tx, it)
		}
		if err == nil && state != "" && unpublished(state) {
			_, err = o.Exec(ctx, tx, signal, 1)
		}
		if err != nil || state == "" {
			return err
		}
		_, err = o.Exec(ctx, tx, `INSERT INTO seambus_outbox_audit (at, who, why, action, chosen, event_id, rows_changed)
VALUES ({now}, $1, $2, 'erase', $3, $4, 1)`, order.By, order.Why, fmt.Sprintf("topic %+q, key %+q, %s", it.Topic, it.Key, state), it.ID)
		return err
	})
}

// eraseRow returns the former state of the row, or nothing if it has changed no row. It locks the row
// by its number, as relays do.
func (o *outboxTables) eraseRow(ctx context.Context, tx dialect.Querier, order *Order, it *item) (state string, err error) {
	var sequence int64
	var headers string
	if err = o.Row(ctx, tx, `SELECT seq FROM seambus_outbox`+ofEvent+` AND NOT `+isErased, it.ID, it.Topic).Scan(&sequence); err == nil {
		err = o.Row(ctx, tx, `SELECT `+stateName+`, metadata FROM seambus_outbox WHERE seq = $1 {server FOR UPDATE}`, sequence).Scan(&state, &headers)
	}
	if errors.Is(err, sql.ErrNoRows) {
		return "", nil
	}
	if err != nil || unpublished(state) && !order.Unhandled { // an operator may have replayed it since the search
		return "", err
	}
	// MySQL assigns from left to right, so state is last.
	_, err = o.Exec(ctx, tx, `UPDATE seambus_outbox SET payload = {sqlite x}'', metadata = $2, error_class = $3, last_error = $4,
  published_at = CASE WHEN state < 3 THEN {now} ELSE published_at END{mysql , blocked_key = NULL}, state = 4 WHERE seq = $1`,
		sequence, onlyCause(headers), metadata.Erased, state)
	return state, err
}

// onlyCause keeps the id of the event that has caused this one, for `seambus trace`.
func onlyCause(headers string) string {
	all, _ := metadata.Decode(headers) // headers that cannot be read are erased too
	if all[event.MetaCausationID] == "" {
		return ""
	}
	return encode(map[string]string{event.MetaCausationID: all[event.MetaCausationID]})
}

func encode[T string | map[string]string](v T) string {
	text, _ := json.Marshal(v) //nolint:errchkjson // strings always encode
	return errtext.ASCIIJSON(text)
}

// eraseScheduled replaces a scheduled event by an erased row, so that its id stays in use.
func (o *outboxTables) eraseScheduled(ctx context.Context, tx dialect.Querier, it *item) (state string, err error) {
	const kept = `event_id, source, topic, type, partition_key, created_at, shard`
	var sequence int64
	err = o.Row(ctx, tx, `SELECT seq FROM seambus_outbox_scheduled`+ofEvent+` {server FOR UPDATE}`, it.ID, it.Topic).Scan(&sequence)
	if errors.Is(err, sql.ErrNoRows) {
		return "", nil
	}
	if err == nil {
		_, err = o.Exec(ctx, tx, `INSERT INTO seambus_outbox (`+kept+`, payload, state, published_at, error_class, last_error)
SELECT `+kept+`, {sqlite x}'', 4, {now}, $2, 'scheduled' FROM seambus_outbox_scheduled WHERE seq = $1
{postgres ON CONFLICT DO NOTHING}{sqlite ON CONFLICT DO NOTHING}{mysql ON DUPLICATE KEY UPDATE state = state}`, sequence, metadata.Erased)
	}
	if err == nil {
		_, err = o.Exec(ctx, tx, `DELETE FROM seambus_outbox_scheduled WHERE seq = $1`, sequence)
	}
	return outbox.StateScheduled, err
}
