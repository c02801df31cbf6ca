package watermillsql

import (
	"context"
	"fmt"
	"slices"

	wmsql "github.com/ThreeDotsLabs/watermill-sql/v3/pkg/sql"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/wmdriver"
)

// defaultAdapters differ from Watermill's defaults only in new tables: a JSON column would refuse
// other payloads.
func defaultAdapters(kind dialect.Name) (wmsql.SchemaAdapter, wmsql.OffsetsAdapter) {
	if kind == dialect.Postgres {
		return wmsql.DefaultPostgreSQLSchema{GeneratePayloadType: func(string) string { return "BYTEA" }}, wmsql.DefaultPostgreSQLOffsetsAdapter{}
	}
	return wmsql.DefaultMySQLSchema{GeneratePayloadType: func(string) string { return "LONGBLOB" }}, wmsql.DefaultMySQLOffsetsAdapter{}
}

func checkTopic(topic string) error {
	if !validTopic.MatchString(topic) {
		return fmt.Errorf("topic %.80q does not match %s: give it another name in topics", topic, validTopic)
	}
	return nil
}

// prepare checks the name of a topic, and creates its tables if the settings allow it.
func (d *database) prepare(ctx context.Context, topic string) error {
	if _, done := d.created.Load(topic); done {
		return nil
	}
	if err := checkTopic(topic); err != nil || !d.settings.Create {
		return err
	}
	return d.CreateTopic(ctx, topic)
}

// CreateTopic creates the tables of a topic whose name has been checked.
func (d *database) CreateTopic(ctx context.Context, topic string) error {
	for _, q := range slices.Concat(d.settings.Schema.SchemaInitializingQueries(topic), d.settings.Offsets.SchemaInitializingQueries(topic)) {
		_, err := d.db.ExecContext(ctx, q.Query, q.Args...)
		if err != nil { // on PostgreSQL, IF NOT EXISTS fails while another connection creates the table
			_, err = d.db.ExecContext(ctx, q.Query, q.Args...)
		}
		if err != nil {
			return fmt.Errorf("create the tables of topic %q: %w", topic, err)
		}
	}
	d.created.Store(topic, true)
	return nil
}

// FindTopic checks that the subscriber's query can be prepared. This works with any adapters, and
// locks no rows.
func (d *database) FindTopic(ctx context.Context, topic string) error {
	if err := checkTopic(topic); err != nil {
		return err
	}
	tx, err := d.db.BeginTx(ctx, nil) // keeps a connection pooler on one connection
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }()
	statement, err := tx.PrepareContext(ctx, d.settings.Schema.SelectQuery(topic, "", d.settings.Offsets).Query)
	switch {
	case dialect.TroubleOf(err) == dialect.NoTables:
		return fmt.Errorf("a table of topic %q %w", topic, wmdriver.ErrMissing)
	case err != nil:
		return fmt.Errorf("tables of topic %q: %w", topic, err)
	}
	return statement.Close()
}

// TopicWarnings returns nothing, because a table has no setting that deletes messages.
func (*database) TopicWarnings(context.Context, string) []string { return nil }

// lagQuery returns the query that counts a group's messages, or "" if the columns are unknown.
func (d *database) lagQuery(topic string) string {
	switch schema := d.settings.Schema.(type) {
	case wmsql.DefaultPostgreSQLSchema:
		if offsets, ok := d.settings.Offsets.(wmsql.DefaultPostgreSQLOffsetsAdapter); ok {
			return `WITH done AS (SELECT offset_acked, last_processed_transaction_id FROM ` + offsets.MessagesOffsetsTable(topic) + ` WHERE consumer_group = $1)
				SELECT COUNT(*) FROM ` + schema.MessagesTable(topic) + ` WHERE (transaction_id, "offset") >
				(COALESCE((SELECT last_processed_transaction_id FROM done), '0'), COALESCE((SELECT offset_acked FROM done), 0))`
		}
	case wmsql.DefaultMySQLSchema:
		if offsets, ok := d.settings.Offsets.(wmsql.DefaultMySQLOffsetsAdapter); ok {
			return "SELECT COUNT(*) FROM " + schema.MessagesTable(topic) + " WHERE `offset` > COALESCE((SELECT offset_acked FROM " +
				offsets.MessagesOffsetsTable(topic) + " WHERE consumer_group = ?), 0)"
		}
	}
	return ""
}

// counted is the transport if the lag is known.
type counted struct{ *database }

// Lag counts the messages after the group's offset. Watermill stores that after each batch.
func (c counted) Lag(ctx context.Context, topic, group string) (lag int64, err error) {
	name := c.settings.topic(topic)
	if err = checkTopic(name); err == nil {
		err = c.db.QueryRowContext(ctx, c.lagQuery(name), c.settings.group(group)).Scan(&lag)
	}
	if err != nil {
		return 0, fmt.Errorf("%s: lag of group %q on topic %q: %w", scheme, group, topic, err)
	}
	return lag, nil
}

// Inspect knows only the lag.
func (c counted) Inspect(ctx context.Context, topic, group string) (transport.GroupState, error) {
	return wmdriver.State(c.Lag(ctx, topic, group))
}
