package orm_test

import (
	"testing"

	"gorm.io/driver/sqlite"
	"gorm.io/gorm"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/examples/orm"
)

func TestGORMInMemory(t *testing.T) {
	k := bustest.New(t, bustest.WithConfig("testdata/seambus.yaml"))
	db, err := gorm.Open(sqlite.New(sqlite.Config{Conn: k.DB()}))
	check(t, err)
	check(t, db.AutoMigrate(&orm.Order{}))
	bus.Handle(k.Bus(), orm.Orders, "copies", orm.Copies{GORM: db}.WithGORM)
	k.Duplicate(1)
	k.Start()
	k.Record(orm.Orders, orm.OrderPlaced{OrderID: "41"})
	k.Settle()

	var orders []orm.Order
	check(t, db.Find(&orders).Error)
	if len(orders) != 1 {
		t.Errorf("the orders are %v, want one", orders)
	}
}
