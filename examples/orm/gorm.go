package orm

import (
	"context"

	"gorm.io/gorm"

	"github.com/seambus/seambus/outbox"
)

// Order is GORM's model of the table orders.
type Order struct{ ID string }

// PlaceWithGORM places an order.
func PlaceWithGORM(ctx context.Context, db *gorm.DB, box *outbox.Outbox, id string, pay func() error) error {
	err := db.WithContext(ctx).Transaction(func(tx *gorm.DB) error {
		if err := tx.Create(&Order{ID: id}).Error; err != nil {
			return err
		}
		// tx.ConnPool compiles too, but it is the pool and not the transaction.
		if err := box.Record(ctx, tx.Statement.ConnPool, Orders, OrderPlaced{id}); err != nil {
			return err
		}
		return pay()
	})
	if err == nil {
		box.Committed()
	}
	return err
}
