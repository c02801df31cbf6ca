//go:build bustest_nodriver

// This test has a package of its own, because no other import may register the driver "sqlite".
package owndriver_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/glebarez/sqlite"
	"gorm.io/gorm"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/examples/orm"
	"github.com/seambus/seambus/middleware"
)

func TestKitWorksWithTheProgramsSQLiteDriver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := bustest.New(t)
		db, err := gorm.Open(sqlite.Dialector{Conn: k.DB()})
		if err != nil {
			t.Fatal(err)
		}
		if err := db.AutoMigrate(&orm.Order{}); err != nil {
			t.Fatal(err)
		}
		bus.Handle(k.Bus(), orm.Orders, "copies", func(ctx context.Context, e orm.OrderPlaced) error {
			if err := (orm.Copies{GORM: db}).WithGORM(ctx, e); err != nil || middleware.Attempt(ctx) > 1 {
				return err
			}
			return errors.New("the first attempt fails after its write")
		})
		k.Duplicate(1)
		k.Start()
		k.Record(orm.Orders, orm.OrderPlaced{OrderID: "41"})
		k.Settle()

		k.Retried().Want(1)
		k.Handled().Want(1)
		var orders []orm.Order
		if err := db.Find(&orders).Error; err != nil || len(orders) != 1 {
			t.Errorf("the orders are %v (%v), want one", orders, err)
		}
	})
}
