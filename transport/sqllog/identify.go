package sqllog

import (
	"context"
	"fmt"

	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/transport"
)

var _ transport.Identifier = (*Transport)(nil)

// Identify names a topic and a group by the tables of the log; see [transport.Identifier].
func (t *Transport) Identify(ctx context.Context, topic, group string) (transport.Identity, error) {
	tables, err := dbschema.Of(t.store.Dialect).TablesID(ctx, t.store.db, dialect.SetLog, t.cfg.Prefix)
	if err != nil {
		return transport.Identity{}, fmt.Errorf("sql: identify the log: %w", err)
	}
	id := fmt.Sprintf("sql %q %q", tables, topic)
	return transport.Identity{Topic: id, Group: id + " " + group}, nil
}

// BrokerID identifies the log's tables by the time of their first migration. It survives a failover, and
// a dump that is restored elsewhere. Relays and groups treat another ID as a change of broker.
func (t *Transport) BrokerID() string { return t.store.id }
