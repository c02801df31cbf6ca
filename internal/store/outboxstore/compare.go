package outboxstore

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"strings"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/events/seal"
	"github.com/seambus/seambus/internal/safetext/errtext"
)

// Comparison looks in the caller's transaction for a rival of r: a stored row with its id and topic that
// may be another event. It returns nil if there is none. Two ciphertexts always differ, so the caller
// decides by the rival's type, key, content type, payload and creation time. If x cannot return rows, these are empty.
type Comparison func(ctx context.Context, x dialect.Execer, r *Row) (rival *Row, err error)

// CompareRecorded is a [Comparison] with the events that are not scheduled. Call it after [Writer.Insert].
func (s *Writer) CompareRecorded(ctx context.Context, x dialect.Execer, r *Row) (*Row, error) {
	return s.compare(ctx, x, `seambus_outbox`, isRival(notErased)+latest, r)
}

// CompareVisible is [Writer.CompareRecorded] before the insert. It takes no lock, so it may miss a recent row.
func (s *Writer) CompareVisible(ctx context.Context, x dialect.Execer, r *Row) (*Row, error) {
	return s.compare(ctx, x, `seambus_outbox`, isRival(notErased), r)
}

// CompareScheduled is a [Comparison] with the scheduled events. Call it only for an id that is scheduled.
func (s *Writer) CompareScheduled(ctx context.Context, x dialect.Execer, r *Row) (*Row, error) {
	return s.compare(ctx, x, `seambus_outbox_scheduled`, isRival("")+latest, r)
}

const (
	rivalColumns = `type, partition_key, content_type, payload, {until created_at}`
	notErased    = ` AND NOT ` + isErased
	// On MySQL the snapshot may not show the row. The transaction has this lock already.
	latest = ` {mysql FOR UPDATE}`
)

// isRival returns the condition for [rivalArgs]. A row with the same cause may have another payload,
// because a handler that runs again may record other content. Payloads of two schema versions cannot be
// compared.
func isRival(hasPayload string) string {
	return withID + ` AND (type <> $3 OR partition_key <> $4
  OR replace(metadata, $5, '') = metadata AND schema_version = $6 AND payload <> $7` + hasPayload + `)`
}

func rivalArgs(r *Row) []any {
	var cause string // as it stands in the column metadata
	if r.Cause != "" {
		text, _ := json.Marshal(map[string]string{header.CausationID: r.Cause}) //nolint:errchkjson // strings always encode
		cause = strings.Trim(errtext.ASCIIJSON(text), "{}")
	}
	return []any{r.ID, r.Topic, r.Type, r.Key, cause, r.SchemaVersion, append([]byte{}, r.Payload...)}
}

// RowScanner is a transaction that can return a row, but is not one of database/sql.
type RowScanner interface {
	// ScanRow returns an error that matches [sql.ErrNoRows] if there is no row, and [errors.ErrUnsupported]
	// if it cannot query.
	ScanRow(ctx context.Context, query string, args []any, into ...any) error
}

func (s *Writer) compare(ctx context.Context, x dialect.Execer, table, where string, r *Row) (*Row, error) {
	if r.Origin != Chosen {
		return nil, nil
	}
	rival, args := *r, rivalArgs(r)
	query := s.Once(`SELECT ` + rivalColumns + ` FROM ` + table + where)
	err := s.Pool.Do(ctx, func(ctx context.Context) error {
		return queryRow(ctx, x, query.Text, query.Args(args...), rival.compared()...)
	})
	switch {
	case errors.Is(err, sql.ErrNoRows):
		return nil, nil
	case !errors.Is(err, errors.ErrUnsupported):
		return &rival, err
	}
	if n, err := s.Exec(ctx, x, s.findText(table)+where, args...); n == 0 || err != nil {
		return nil, err
	}
	return new(Row), nil
}

// compared returns the destinations of [rivalColumns].
func (r *Row) compared() []any {
	return []any{&r.Type, &r.Key, &r.ContentType, &r.Payload, (*relativeTime)(&r.Created)}
}

func queryRow(ctx context.Context, x dialect.Execer, query string, args []any, into ...any) error {
	if x, ok := x.(RowScanner); ok {
		return x.ScanRow(ctx, query, args, into...)
	}
	q, ok := x.(interface { // the transactions of ent have no QueryRowContext
		QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
	})
	if !ok {
		return errors.ErrUnsupported
	}
	rows, err := q.QueryContext(ctx, query, args...)
	if err != nil {
		return err
	}
	defer func() { _ = rows.Close() }() // Scan and Err report what matters
	if rows.Next() {
		return rows.Scan(into...)
	}
	if err := rows.Err(); err != nil {
		return err
	}
	return sql.ErrNoRows
}

const otherEvent = `seambus: another event has the id `

// QueueCompare is [Writer.CompareRecorded] for a queue, and calls judge only with a rival. A batch may commit
// before its owner reads the results. So if the database can see that the rival is another event, the
// statement itself fails, which ends the transaction. The rival's fields are then empty.
func (s *Writer) QueueCompare(to Queue, r *Row, judge func(rival *Row) error) {
	if r.Origin != Chosen {
		return
	}
	args, differs := append(rivalArgs(r), r.ContentType), ``
	if hasTimestamps(r.Payload) {
		args, differs = append(args, timestampPattern, repeatTolerance.Seconds()), ` AND `+isNoRepeat
	}
	query := s.Once(`SELECT ` + rivalColumns + `,
  CASE WHEN type <> $3 OR partition_key <> $4 OR content_type = $8 AND content_type <> '` + seal.ContentType + `'` + differs + `
  THEN CAST('` + otherEvent + `' || event_id AS integer) END FROM seambus_outbox` + isRival(notErased))
	to.QueueRow(query.Text, query.Args(args...), func(scan func(into ...any) error) error {
		rival := *r
		switch err := scan(append(rival.compared(), nil)...); {
		case err == nil:
			return judge(&rival)
		case errors.Is(err, sql.ErrNoRows):
			return nil
		case strings.Contains(err.Error(), otherEvent):
			return judge(new(Row))
		default:
			return err
		}
	})
}
