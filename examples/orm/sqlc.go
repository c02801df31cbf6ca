package orm

import (
	"context"
	"database/sql"

	"github.com/seambus/seambus/examples/orm/sqlc"
	"github.com/seambus/seambus/outbox"
)

// PlaceWithSQLC places an order. If sqlc generates code for pgx, use pgxoutbox.InTx and pgxoutbox.Tx.
func PlaceWithSQLC(ctx context.Context, queries *sqlc.Queries, box *outbox.Outbox, id string, pay func() error) error {
	return box.InTx(ctx, func(tx *sql.Tx) error {
		if err := queries.WithTx(tx).CreateOrder(ctx, id); err != nil {
			return err
		}
		if err := box.Record(ctx, tx, Orders, OrderPlaced{id}); err != nil {
			return err
		}
		return pay()
	})
}
