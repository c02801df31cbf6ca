package config

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/internal/swap"
)

// replacedTransport warns if the file's only transport is not of the kind that the relay or a group has stored.
// `seambus swap status` judges a change with named transports.
func (x *examination) replacedTransport(ctx context.Context, d dialect.Dialect, db *sql.DB, at store) error {
	kind := swap.Kind(sketch{x.config.Transport}, "")
	if x.config.routed() || kind == "" {
		return nil
	}
	var former []string
	named, err := hasRoutes(ctx, db, at)
	if err == nil && !named {
		former, err = x.storedBrokers(ctx, d, db, at)
	}
	if dialect.TroubleOf(err).HidesTable() { // the check of the rights reports it
		return nil
	}
	for _, other := range former {
		if other != "" && other != kind {
			x.warn(fmt.Sprintf("has used a broker of the kind %s, so its events will wait on %s", printable(other), kind), swap.ReplacedRemedy(other, kind), at.path...)
			break
		}
	}
	return err
}

func (x *examination) storedBrokers(ctx context.Context, d dialect.Dialect, db *sql.DB, at store) ([]string, error) {
	if at.set == dialect.SetInbox {
		stored, err := inboxstore.NewRoutes(db, d).Brokers(ctx)
		var kinds []string
		for _, sub := range x.config.needs().Subscriptions {
			kinds = append(kinds, stored[sub])
		}
		return kinds, err
	}
	kind, err := outboxstore.Routes{SQL: dbpool.NewRunner(db, d, at.prefix).Within(dbpool.Patience), In: db}.Broker(ctx)
	return []string{kind}, err
}
