package inboxstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
)

// groupTables has the tables with the column grp, for each set in the inbox's database. The tables of the
// transport sql are not among them: they are the broker, whose positions package handover copies.
var groupTables = map[string][]string{
	dialect.SetInbox: {
		"seambus_inbox", "seambus_versions", "seambus_past_keys", "seambus_parked", "seambus_held", "seambus_attempts", "seambus_backfills",
		"seambus_retentions", "seambus_pauses", "seambus_rates", "seambus_routes", "seambus_members", "seambus_handlers", "seambus_audit",
	},
	dialect.SetWatch: {"seambus_watch", "seambus_watch_ends"},
}

// Renamer moves all records of a group to another name. Its statements have no deadline, because a
// group may have any number of ids.
type Renamer struct {
	db     *sql.DB
	run    *dbpool.Runner
	tables []string
}

// NewRenamer returns the Renamer of the inbox in db. It fails if a later release has migrated the
// database, because that release may have added a table.
func NewRenamer(ctx context.Context, db *sql.DB, d dialect.Dialect) (*Renamer, error) {
	r := &Renamer{db: db, run: dbpool.NewRunner(db, d, dialect.DefaultPrefix)}
	schema := dbschema.Of(d)
	for _, set := range slices.Sorted(maps.Keys(groupTables)) {
		steps, err := schema.Migrations(set, dialect.DefaultPrefix)
		if err != nil {
			return nil, err
		}
		applied, err := schema.Applied(ctx, db, set, dialect.DefaultPrefix)
		if err != nil {
			return nil, err
		}
		if known := steps[len(steps)-1].Version; applied > known {
			return nil, fmt.Errorf("the %s tables are at version %d, but this CLI supports only up to %d: use the release that migrated them", set, applied, known)
		}
		if applied > 0 || set == dialect.SetInbox { // only services with watchers have the other set
			r.tables = append(r.tables, groupTables[set]...)
		}
	}
	return r, nil
}

// GroupRecords is what the inbox's database has under the name of a group.
type GroupRecords struct {
	// Rows has the number of rows for each table that has any.
	Rows map[string]int64
	// Topics has the topics of these rows, with the processes that read them.
	Topics map[string]Presence
	// Saga is true if the name is that of a saga with instances or deadlines.
	Saga bool
	// Backfills is true if live events wait for a backfill or a repair.
	Backfills bool
	// Origins describes, for each topic that a bus has read, where its events come from.
	Origins map[string]Origin
}

// Origin describes where a group's events of one topic come from.
type Origin struct {
	// Broker is the kind of broker. It is empty if that is unknown.
	Broker string
	// Beginning is when the group began with new events. It is zero if it began with the oldest ones.
	Beginning time.Time
}

// Watches reports whether the group copies events for watchers.
func (g *GroupRecords) Watches() bool { return g.Rows["seambus_watch_ends"] > 0 }

// InRouter reports whether a handler of a plain router has used the group.
func (g *GroupRecords) InRouter() bool { return g.Rows["seambus_handlers"] > 0 }

// Read returns the records of a group.
func (r *Renamer) Read(ctx context.Context, group string) (*GroupRecords, error) {
	return r.read(ctx, r.db, group)
}

func (r *Renamer) read(ctx context.Context, q dialect.Querier, group string) (*GroupRecords, error) {
	g := &GroupRecords{Rows: make(map[string]int64), Topics: make(map[string]Presence), Origins: make(map[string]Origin)}
	for _, table := range r.tables {
		if err := r.count(ctx, q, table, group, g); err != nil {
			return nil, fmt.Errorf("read %s: %w", table, err)
		}
	}
	presences, err := readPresences(ctx, r.run, q)
	if err != nil {
		return nil, err
	}
	for topic := range g.Topics {
		g.Topics[topic] = presences.Of(Subscription{Group: group, Topic: topic})
	}
	err = r.run.Row(ctx, q, `SELECT EXISTS (SELECT 1 FROM seambus_sagas WHERE saga = $1),
  EXISTS (SELECT 1 FROM seambus_held WHERE grp = $1 AND partition_key = $2)`, group, everyKey).Scan(&g.Saga, &g.Backfills)
	if err != nil {
		return nil, err
	}
	_, hasDeadlines := g.Topics[group+"-deadlines"]
	g.Saga = g.Saga || hasDeadlines
	return g, r.run.Rows(ctx, q, func(rows *sql.Rows) error {
		var topic string
		var stored []byte
		err := rows.Scan(&topic, &stored)
		types := decodeTypes(stored)
		origin := Origin{Broker: types.Broker}
		if types.Beginning != 0 {
			origin.Beginning = dialect.Time(types.Beginning)
		}
		g.Origins[topic] = origin
		return err
	}, `SELECT topic, types FROM seambus_retentions WHERE grp = $1`, group)
}

// count adds the rows of one table to g, and their topics.
func (r *Renamer) count(ctx context.Context, q dialect.Querier, table, group string, g *GroupRecords) error {
	text := `SELECT topic, count(*) FROM ` + table + ` WHERE grp = $1 GROUP BY topic`
	switch table {
	case "seambus_attempts", "seambus_rates", "seambus_audit": // they have no topics, or keep those that the group has left long ago
		text = `SELECT '', count(*) FROM ` + table + ` WHERE grp = $1 GROUP BY grp`
	}
	return r.run.Rows(ctx, q, func(rows *sql.Rows) error {
		var topic string
		var n int64
		err := rows.Scan(&topic, &n)
		if g.Rows[table] += n; topic != "" {
			g.Topics[topic] = Presence{}
		}
		return err
	}, text, group)
}

// Rename is an operator's order to rename a group.
type Rename struct{ From, To, By, Why string }

// actionRename is the action of a rename in the audit. Like a pause, its entry names no event, so
// readers that look for events never find it.
const actionRename = "rename"

// errWrittenMeanwhile means that a process of the group has written during the rename.
var errWrittenMeanwhile = errors.New("the group has stored new records in the meantime, so nothing was changed: stop its processes")

// Rename moves the records and writes the audit, in one transaction. It first reads the records of both
// names in this transaction. If allow returns an error for them, Rename returns it and changes nothing.
func (r *Renamer) Rename(ctx context.Context, o Rename, allow func(from, to *GroupRecords) error) error {
	return r.run.Pool.Short(ctx, func(ctx context.Context, tx dialect.Querier) error {
		from, err := r.read(ctx, tx, o.From)
		if err != nil {
			return err
		}
		to, err := r.read(ctx, tx, o.To)
		if err != nil {
			return err
		}
		if err := allow(from, to); err != nil {
			return err
		}
		if err := r.move(ctx, tx, o, from); err != nil {
			return err
		}
		if left, err := r.read(ctx, tx, o.From); err != nil {
			return err
		} else if len(left.Rows) > 0 {
			return errWrittenMeanwhile
		}
		// The old name is part of the reason, because the console and the command show no detail.
		_, err = r.run.Exec(ctx, tx, insertAudit, o.By, o.Why+" (old name: "+o.From+")", actionRename, o.To, "", "", "", "", "")
		return err
	})
}

func (r *Renamer) move(ctx context.Context, tx dialect.Querier, o Rename, from *GroupRecords) error {
	if err := r.moveNotes(ctx, tx, o); err != nil {
		return fmt.Errorf("change seambus_notes: %w", err)
	}
	// Summaries may quote errors, and package erase would not find them under the old name.
	for topic := range from.Topics {
		if _, err := r.run.Exec(ctx, tx, `DELETE FROM seambus_rates WHERE grp = $1`, summaryKey(Subscription{Group: o.From, Topic: topic})); err != nil {
			return fmt.Errorf("change seambus_rates: %w", err)
		}
	}
	for _, table := range r.tables {
		set := `grp = $2`
		if table == "seambus_parked" { // the id of a cause depends on the group; [Causes.FindCauses] sets it again
			set += `, cause = NULL`
		}
		if _, err := r.run.Exec(ctx, tx, `UPDATE `+table+` SET `+set+` WHERE grp = $1 {all}`, o.From, o.To); err != nil {
			return fmt.Errorf("change %s: %w", table, err)
		}
	}
	return nil
}

// moveNotes gives the notes about the group's dead letters the ids that their causes will have.
func (r *Renamer) moveNotes(ctx context.Context, tx dialect.Querier, o Rename) error {
	type change struct{ from, to string }
	changes, err := dbpool.Collect(ctx, r.run, tx, func(rows *sql.Rows) (c change, err error) {
		var topic, kind, class, reason string
		err = rows.Scan(&c.from, &topic, &kind, &class, &reason)
		c.to = causeOf(o.To, topic, kind, class, reason)
		return c, err
	}, `SELECT p.cause, p.topic, p.event_type, p.class, p.reason FROM seambus_parked p JOIN (
  SELECT min(e.seq) AS seq FROM seambus_notes n JOIN seambus_parked e ON e.cause = n.cause WHERE e.grp = $1 AND e.state = 'dead' GROUP BY n.cause
) noted ON noted.seq = p.seq`, o.From)
	if err != nil {
		return err
	}
	for _, c := range changes {
		// An earlier group with the new name may have left a note.
		if _, err := r.run.Exec(ctx, tx, `DELETE FROM seambus_notes WHERE cause = $2 AND cause <> $1`, c.from, c.to); err != nil {
			return err
		}
		if _, err := r.run.Exec(ctx, tx, `UPDATE seambus_notes SET cause = $2 WHERE cause = $1`, c.from, c.to); err != nil {
			return err
		}
	}
	return nil
}
