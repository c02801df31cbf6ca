package outboxstore

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/events/metadata"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/internal/store/scan"
)

// Eraser finds and erases the events of one outbox for package erase. An erased row is discarded,
// so no release publishes it, replays it or gives it to a backfill. Its error class is
// [metadata.Erased], and its error text is its former state.
type Eraser struct{ run *scan.Searcher }

// OpenEraser checks the version of the tables. Unlike a [Store] it does not prepare or probe.
func OpenEraser(ctx context.Context, db *sql.DB, prefix string) (*Eraser, error) {
	run, err := scan.OpenSearcher(ctx, db, dialect.SetOutbox, prefix)
	if err != nil {
		return nil, err
	}
	return &Eraser{run: run}, nil
}

const (
	stateName = `CASE state WHEN 0 THEN 'pending' WHEN 1 THEN 'held' WHEN 2 THEN 'failed' WHEN 3 THEN 'published' ELSE 'discarded' END`
	isErased  = `(state = 4 AND error_class = '` + metadata.Erased + `')`
	ofEvent   = ` WHERE event_id = $1 AND topic = $2`
	hasReason = `action NOT IN ('erase', 'publish') AND why <> '` + metadata.Erased + `'`
)

// EachOfKeys calls fn for the events of these keys. Like [Eraser.EachWithID] it begins with the
// scheduled events, because a relay moves them to the other table.
func (o *Eraser) EachOfKeys(ctx context.Context, keys []string, fn func(scan.Hit)) error {
	topics, err := topicsOf(ctx, o.run.Runner, o.run.DB, scheduled)
	if err != nil {
		return err
	}
	const hit = `SELECT topic, event_id`
	var h scan.Hit
	dest := []any{&h.Topic, &h.ID}
	err = o.run.EachAmong(ctx, keys, dest, func() { fn(h) }, func(q *dialect.Query, some []string) {
		q.In(hit+scheduled+` AND seq + 0 > 0 AND topic`, topics)
		q.In(` AND partition_key`, some)
	})
	if err != nil {
		return err
	}
	return o.run.EachWith(ctx, keys, dest, func() { fn(h) },
		hit+inOrder+` AND partition_key`, hit+anyBlocked+` AND partition_key`, hit+finishedOfKey+` AND `+keyColumn)
}

// HasRelay reports whether a relay has a lease, or had one and did not release it.
func (o *Eraser) HasRelay(ctx context.Context) (has bool, err error) {
	err = o.run.Row(ctx, o.run.DB, `SELECT EXISTS (SELECT 1 FROM seambus_outbox_leases WHERE owner <> '')`).Scan(&has)
	return has, err
}

// Found is an event that an [Eraser] has found.
type Found struct {
	Topic, Source, ID, Key, Type string

	Seq    int64
	State  string // the name of a [State]; for an erased row, that of its former state
	Erased bool
	// Age is the time since the row was published, discarded or erased. Otherwise it is undefined.
	Age time.Duration
	// Recorded is by this process's clock.
	Recorded time.Time
}

// EachWithID calls fn for the events with these ids.
func (o *Eraser) EachWithID(ctx context.Context, ids []string, fn func(Found)) error {
	var f Found
	var micros, recorded int64
	add := func() {
		f.Age = -duration(micros)
		f.Recorded = time.Now().Add(duration(recorded))
		fn(f)
	}
	const names = `SELECT topic, source, event_id, partition_key, type, seq, coalesce({until created_at}, 0), `
	dest := []any{&f.Topic, &f.Source, &f.ID, &f.Key, &f.Type, &f.Seq, &recorded, &f.State, &f.Erased, &micros}
	if err := o.run.EachWith(ctx, ids, dest, add, names+`'scheduled', false, 0 FROM seambus_outbox_scheduled WHERE seq > 0 AND event_id`); err != nil {
		return err
	}
	return o.run.EachWith(ctx, ids, dest, add, names+`CASE WHEN `+isErased+` THEN last_error ELSE `+stateName+` END, `+isErased+`,
  coalesce({until published_at}, 0) FROM seambus_outbox WHERE event_id`)
}

// Unpublished reports whether an event in the state with this name may still be published.
func Unpublished(state string) bool {
	return state != Published.String() && state != Discarded.String()
}

// EachWithReason calls fn for each of the ids for which the audit has the reason of an earlier
// order. Reasons stay when the retention deletes a row.
func (o *Eraser) EachWithReason(ctx context.Context, ids []string, fn func(id string)) error {
	var id string
	return o.run.EachWith(ctx, ids, []any{&id}, func() { fn(id) }, `SELECT DISTINCT event_id FROM seambus_outbox_audit WHERE `+hasReason+` AND event_id`)
}

// EraseReasons removes the reasons of earlier orders about an event from the audit.
func (o *Eraser) EraseReasons(ctx context.Context, id string) error {
	return o.run.Pool.Short(ctx, func(ctx context.Context, tx dialect.Querier) error {
		_, err := o.run.Exec(ctx, tx, `UPDATE seambus_outbox_audit SET why = $2 WHERE event_id = $1 AND `+hasReason+` {all}`, id, metadata.Erased)
		return err
	})
}

// Erasure is the order to erase one event.
type Erasure struct {
	Topic, ID, Key string
	// Unpublished also erases an event that has not been published.
	Unpublished bool
	By, Why     string
}

// Erase removes the payload and the headers of an event, and writes an entry to the audit.
func (o *Eraser) Erase(ctx context.Context, e *Erasure) error {
	return o.run.Pool.Short(ctx, func(ctx context.Context, tx dialect.Querier) (err error) {
		// While this row is locked, no relay moves scheduled events. When its count grows, relays forget
		// the rows that they have not sent, and read the held keys again.
		const signal = `UPDATE seambus_outbox_locks SET changes = changes + $1 WHERE name = 'operator'`
		if _, err := o.run.Exec(ctx, tx, signal, 0); err != nil {
			return err
		}
		state, err := o.eraseRow(ctx, tx, e)
		if err == nil && state == "" && e.Unpublished {
			state, err = o.eraseScheduled(ctx, tx, e)
		}
		if err == nil && state != "" && Unpublished(state) {
			_, err = o.run.Exec(ctx, tx, signal, 1)
		}
		if err != nil || state == "" {
			return err
		}
		_, err = o.run.Exec(ctx, tx, `INSERT INTO seambus_outbox_audit (at, who, why, action, chosen, event_id, rows_changed)
VALUES ({now}, $1, $2, 'erase', $3, $4, 1)`, e.By, e.Why, fmt.Sprintf("topic %+q, key %+q, %s", e.Topic, e.Key, state), e.ID)
		return err
	})
}

// eraseRow returns the former state of the row, or nothing if it has changed no row. It locks the row
// by its number, as relays do.
func (o *Eraser) eraseRow(ctx context.Context, tx dialect.Querier, e *Erasure) (state string, err error) {
	var sequence int64
	var headers string
	if err = o.run.Row(ctx, tx, `SELECT seq FROM seambus_outbox`+ofEvent+` AND NOT `+isErased, e.ID, e.Topic).Scan(&sequence); err == nil {
		err = o.run.Row(ctx, tx, `SELECT `+stateName+`, metadata FROM seambus_outbox WHERE seq = $1 {server FOR UPDATE}`, sequence).Scan(&state, &headers)
	}
	if errors.Is(err, sql.ErrNoRows) {
		return "", nil
	}
	if err != nil || Unpublished(state) && !e.Unpublished { // an operator may have replayed it since the search
		return "", err
	}
	// MySQL assigns from left to right, so state is last.
	_, err = o.run.Exec(ctx, tx, `UPDATE seambus_outbox SET payload = {sqlite x}'', metadata = $2, error_class = $3, last_error = $4,
  published_at = CASE WHEN state < 3 THEN {now} ELSE published_at END{mysql , blocked_key = NULL}, state = 4 WHERE seq = $1`,
		sequence, onlyCause(headers), metadata.Erased, state)
	return state, err
}

// onlyCause keeps the id of the event that has caused this one, for `seambus trace`.
func onlyCause(headers string) string {
	all, _ := metadata.Decode(headers) // headers that cannot be read are erased too
	if all[header.CausationID] == "" {
		return ""
	}
	text, _ := json.Marshal(map[string]string{header.CausationID: all[header.CausationID]}) //nolint:errchkjson // strings always encode
	return errtext.ASCIIJSON(text)
}

// eraseScheduled replaces a scheduled event by an erased row, so that its id stays in use.
func (o *Eraser) eraseScheduled(ctx context.Context, tx dialect.Querier, e *Erasure) (state string, err error) {
	const kept = `event_id, source, topic, type, partition_key, created_at, shard`
	var sequence int64
	err = o.run.Row(ctx, tx, `SELECT seq FROM seambus_outbox_scheduled`+ofEvent+` {server FOR UPDATE}`, e.ID, e.Topic).Scan(&sequence)
	if errors.Is(err, sql.ErrNoRows) {
		return "", nil
	}
	if err == nil {
		_, err = o.run.Exec(ctx, tx, `INSERT INTO seambus_outbox (`+kept+`, payload, state, published_at, error_class, last_error)
SELECT `+kept+`, {sqlite x}'', 4, {now}, $2, 'scheduled' FROM seambus_outbox_scheduled WHERE seq = $1
{postgres ON CONFLICT DO NOTHING}{sqlite ON CONFLICT DO NOTHING}{mysql ON DUPLICATE KEY UPDATE state = state}`, sequence, metadata.Erased)
	}
	if err == nil {
		_, err = o.run.Exec(ctx, tx, `DELETE FROM seambus_outbox_scheduled WHERE seq = $1`, sequence)
	}
	return Scheduled.String(), err
}
