package orm

import (
	"context"

	"github.com/seambus/seambus/examples/orm/ent"
	"github.com/seambus/seambus/outbox"
)

// PlaceWithEnt places an order. Generate the client with --feature sql/execquery.
func PlaceWithEnt(ctx context.Context, client *ent.Client, box *outbox.Outbox, id string, pay func() error) error {
	tx, err := client.Tx(ctx)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if err := tx.Order.Create().SetID(id).Exec(ctx); err != nil {
		return err
	}
	// Pass tx. client compiles too, and the outbox cannot see that it has no transaction.
	if err := box.Record(ctx, tx, Orders, OrderPlaced{id}); err != nil {
		return err
	}
	if err := pay(); err != nil {
		return err
	}
	if err := tx.Commit(); err != nil {
		return err
	}
	box.Committed()
	return nil
}
