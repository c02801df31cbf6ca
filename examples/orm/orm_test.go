package orm_test

import (
	"database/sql"
	_ "embed"
	"errors"
	"testing"

	entsql "entgo.io/ent/dialect/sql"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"

	"github.com/seambus/seambus/examples/orm"
	"github.com/seambus/seambus/examples/orm/ent"
	"github.com/seambus/seambus/examples/orm/sqlc"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
)

//go:embed sqlc/schema.sql
var schema string

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T) (*sql.DB, *outbox.Outbox) {
	db := dialecttest.Postgres(t).Open(t)
	_, err := db.Exec(schema)
	check(t, err)
	box, err := orm.NewOutbox(db, memory.New())
	check(t, err)
	return db, box
}

// wantOnlyThePaidOrder places two orders, of which one is rolled back.
func wantOnlyThePaidOrder(t *testing.T, db *sql.DB, place func(id string, pay func() error) error) {
	declined := errors.New("declined")
	if err := place("unpaid", func() error { return declined }); !errors.Is(err, declined) {
		t.Fatal(err)
	}
	check(t, place("paid", func() error { return nil }))
	var orders, events string
	check(t, db.QueryRow(`SELECT (SELECT string_agg(id, ',') FROM orders), (SELECT string_agg(partition_key, ',') FROM seambus_outbox)`).Scan(&orders, &events))
	if orders != "paid" || events != "paid" {
		t.Errorf("orders: %s, events: %s", orders, events)
	}
}

func TestGORMRollsBackTheEventAndItsPoolIsRefused(t *testing.T) {
	for _, prepared := range []bool{false, true} {
		db, box := open(t)
		g, err := gorm.Open(postgres.New(postgres.Config{Conn: db}), &gorm.Config{PrepareStmt: prepared})
		check(t, err)
		err = g.Transaction(func(tx *gorm.DB) error {
			return box.Record(t.Context(), tx.ConnPool, orm.Orders, orm.OrderPlaced{OrderID: "slip"})
		})
		if !errors.Is(err, outbox.ErrNoTx) {
			t.Errorf("Record with %T returned %v", g.ConnPool, err)
		}
		wantOnlyThePaidOrder(t, db, func(id string, pay func() error) error { return orm.PlaceWithGORM(t.Context(), g, box, id, pay) })
	}
}

func TestSQLCRollsBackTheEvent(t *testing.T) {
	db, box := open(t)
	wantOnlyThePaidOrder(t, db, func(id string, pay func() error) error {
		return orm.PlaceWithSQLC(t.Context(), sqlc.New(db), box, id, pay)
	})
}

func TestEntRollsBackTheEvent(t *testing.T) {
	db, box := open(t)
	client := ent.NewClient(ent.Driver(entsql.OpenDB("postgres", db)))
	wantOnlyThePaidOrder(t, db, func(id string, pay func() error) error { return orm.PlaceWithEnt(t.Context(), client, box, id, pay) })
}
