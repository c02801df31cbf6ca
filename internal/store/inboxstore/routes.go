package inboxstore

import (
	"cmp"
	"context"
	"database/sql"
	"slices"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/events/metadata"
	"github.com/seambus/seambus/transport"
)

// Routes stores how far each group is in a change of broker; package swap decides what that means.
// Times are in microseconds since 1970.
type Routes struct {
	db  *sql.DB
	run *dbpool.Runner
}

// NewRoutes returns the table of db. It runs no statement.
func NewRoutes(db *sql.DB, d dialect.Dialect) *Routes {
	return &Routes{db: db, run: dbpool.NewRunner(db, d, dialect.DefaultPrefix).Within(dbpool.Patience)}
}

// Subscriptions returns those that have a progress.
func (r *Routes) Subscriptions(ctx context.Context) ([]transport.Subscription, error) {
	return dbpool.Collect(ctx, r.run, r.db, func(rows *sql.Rows) (s transport.Subscription, err error) {
		err = rows.Scan(&s.Topic, &s.Group)
		return s, err
	}, `SELECT topic, grp FROM seambus_routes`)
}

// Brokers returns the stored types, which include the broker, of each subscription that a bus has run.
func (r *Routes) Brokers(ctx context.Context) (map[transport.Subscription]consume.Types, error) {
	brokers := make(map[transport.Subscription]consume.Types)
	return brokers, r.run.Rows(ctx, r.db, func(rows *sql.Rows) error {
		var sub transport.Subscription
		var stored []byte
		err := rows.Scan(&sub.Group, &sub.Topic, &stored)
		brokers[sub] = decodeTypes(stored)
		return err
	}, `SELECT grp, topic, types FROM seambus_retentions WHERE types IS NOT NULL`)
}

// HasHandled reports whether the inbox contains an ID of the subscription. That shows earlier runs for
// which no types are stored: those of a standalone router, and of early releases. The query may scan all
// IDs of the group.
func (r *Routes) HasHandled(ctx context.Context, sub transport.Subscription) (found bool, _ error) {
	err := r.run.Row(ctx, r.db, `SELECT EXISTS (SELECT 1 FROM seambus_inbox WHERE grp = $1 AND topic = $2)`, sub.Group, sub.Topic).Scan(&found)
	return found, err
}

// Progress returns what is stored for a group, or [sql.ErrNoRows].
func (r *Routes) Progress(ctx context.Context, s transport.Subscription) (text string, revision int64, err error) {
	err = r.run.Row(ctx, r.db, `SELECT revision, progress FROM seambus_routes WHERE grp = $1 AND topic = $2`, s.Group, s.Topic).Scan(&revision, &text)
	return text, revision, err
}

// Insert stores the first revision of a group's progress. It does nothing if there is one.
func (r *Routes) Insert(ctx context.Context, s transport.Subscription, text string) error {
	_, err := r.run.Exec(ctx, r.db, `INSERT INTO seambus_routes (grp, topic, revision, progress) VALUES ($1, $2, 1, $3)
ON CONFLICT (grp, topic) DO NOTHING`, s.Group, s.Topic, text)
	return err
}

// Replace stores the next revision. It returns false if the stored one is not revision.
func (r *Routes) Replace(ctx context.Context, s transport.Subscription, revision int64, text string) (bool, error) {
	n, err := r.run.Exec(ctx, r.db, `UPDATE seambus_routes SET revision = revision + 1, progress = $4 WHERE grp = $1 AND topic = $2 AND revision = $3`,
		s.Group, s.Topic, revision, text)
	return n > 0, err
}

// Began returns when the group first stored its settings for the topic, or zero.
func (r *Routes) Began(ctx context.Context, s transport.Subscription) (began int64, err error) {
	err = r.run.Row(ctx, r.db, `SELECT coalesce(max(began_at), 0) FROM seambus_retentions WHERE grp = $1 AND topic = $2`, s.Group, s.Topic).Scan(&began)
	return began, err
}

// Known returns those ids of a source for which the group has handled or stored an event.
func (r *Routes) Known(ctx context.Context, s transport.Subscription, source string, ids []string) (map[string]bool, error) {
	const mostIDs = 256
	known := make(map[string]bool)
	for some := range slices.Chunk(ids, mostIDs) {
		q := new(dialect.Query)
		for _, from := range []string{`SELECT event_id FROM seambus_inbox`, ` UNION ALL SELECT event_id FROM seambus_parked {index seambus_parked_id}`} {
			q.Add(from+` WHERE grp = ? AND source = ? AND topic = ? AND `, s.Group, source, s.Topic)
			q.In(`event_id`, some)
		}
		found, err := dbpool.Collect(ctx, r.run, r.db, func(rows *sql.Rows) (id string, err error) {
			err = rows.Scan(&id)
			return id, err
		}, q.String(), q.Args...)
		if err != nil {
			return nil, err
		}
		for _, id := range found {
			known[id] = true
		}
	}
	return known, nil
}

// ActionSkipCopy is the action of the audit entries of [Routes.NoteSkipped]. They quote no content, and
// their time says nothing about the event's age.
const ActionSkipCopy = "skip copy"

// NoteSkipped writes to the audit that a group has skipped msg. It does nothing if the group has the
// event's id, the event itself, or such an entry.
func (r *Routes) NoteSkipped(ctx context.Context, s transport.Subscription, msg *message.Message, why string) error {
	// A header may have any bytes. KeyText makes it fit its column.
	id, source := metadata.KeyText(cmp.Or(msg.Metadata[event.MetaID], msg.UUID)), metadata.KeyText(msg.Metadata[header.Source])
	var known bool
	err := r.run.Row(ctx, r.db, `SELECT EXISTS (SELECT 1 FROM seambus_inbox WHERE `+isEvent+`)
  OR EXISTS (SELECT 1 FROM seambus_parked {index seambus_parked_id} WHERE `+isEvent+`)
  OR EXISTS (SELECT 1 FROM seambus_audit WHERE `+isEvent+` AND action = $5)`, s.Group, source, id, s.Topic, ActionSkipCopy).Scan(&known)
	if err != nil || known {
		return err
	}
	_, err = r.run.Exec(ctx, r.db, insertAudit, "seambus", why, ActionSkipCopy, s.Group, s.Topic, metadata.KeyText(transport.EventKey(msg)), source, id, "")
	return err
}

// window is how many rows are searched for a topic. No index has the topics.
const window = 100_000

// FirstHandled searches the oldest rows and then the latest ones. It returns zero if it finds nothing.
func (r *Routes) FirstHandled(ctx context.Context, s transport.Subscription) (int64, error) {
	for _, order := range []string{"ASC", "DESC"} {
		var at sql.NullInt64
		err := r.run.Row(ctx, r.db, `SELECT {micros min(handled_at)}
FROM (SELECT grp, topic, handled_at FROM seambus_inbox ORDER BY seq `+order+` LIMIT $3) sample WHERE grp = $1 AND topic = $2`, s.Group, s.Topic, window).Scan(&at)
		if err != nil || at.Valid {
			return at.Int64, err
		}
	}
	return 0, nil
}
