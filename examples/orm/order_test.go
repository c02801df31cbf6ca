package orm_test

import (
	"database/sql"
	"strings"
	"testing"

	entsql "entgo.io/ent/dialect/sql"
	"gorm.io/driver/mysql"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"

	"github.com/seambus/seambus/examples/orm"
	"github.com/seambus/seambus/examples/orm/ent"
	"github.com/seambus/seambus/examples/orm/sqlc"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
)

// wantOrderOfCommits commits an event of the same key between the Record and the commit of place.
func wantOrderOfCommits(t *testing.T, box *outbox.Outbox, id string, place func(id string, pay func() error) error) {
	t.Helper()
	var first, last int64
	highest := func(seq *int64) error { return box.DB().QueryRow(`SELECT max(seq) FROM seambus_outbox`).Scan(seq) }
	check(t, place(id, func() error {
		check(t, box.InTx(t.Context(), func(tx *sql.Tx) error { return box.Record(t.Context(), tx, orm.Orders, orm.OrderPlaced{OrderID: id}) }))
		return highest(&first)
	}))
	if check(t, highest(&last)); last <= first {
		t.Errorf("%s: the event of the later commit comes first", id)
	}
}

func tryGORMAndEnt(t *testing.T, box *outbox.Outbox, name string, dialector gorm.Dialector) {
	t.Helper()
	for id, prepared := range map[string]bool{"gorm": false, "gorm, prepared": true} {
		g, err := gorm.Open(dialector, &gorm.Config{PrepareStmt: prepared})
		check(t, err)
		wantOrderOfCommits(t, box, id, func(id string, pay func() error) error { return orm.PlaceWithGORM(t.Context(), g, box, id, pay) })
	}
	client := ent.NewClient(ent.Driver(entsql.OpenDB(name, box.DB())))
	wantOrderOfCommits(t, box, "ent", func(id string, pay func() error) error { return orm.PlaceWithEnt(t.Context(), client, box, id, pay) })
}

func TestORMsKeepTheOrderOfCommitsOnPostgres(t *testing.T) {
	db, box := open(t)
	tryGORMAndEnt(t, box, "postgres", postgres.New(postgres.Config{Conn: db}))
	wantOrderOfCommits(t, box, "sqlc", func(id string, pay func() error) error {
		return orm.PlaceWithSQLC(t.Context(), sqlc.New(db), box, id, pay)
	})
}

func TestORMsKeepTheOrderOfCommitsOnMariaDBAndTheirOwnPoolIsRefused(t *testing.T) {
	dsn := dialecttest.MySQL(t).DSN
	db, err := outbox.OpenMySQL(dsn)
	check(t, err)
	defer db.Close()
	_, err = db.Exec(`CREATE TABLE orders (id varchar(40) PRIMARY KEY)`)
	check(t, err)
	box, err := orm.NewOutbox(db, memory.New())
	check(t, err)
	tryGORMAndEnt(t, box, "mysql", mysql.New(mysql.Config{Conn: db}))

	own, err := gorm.Open(mysql.Open(dsn))
	check(t, err)
	pool, err := own.DB()
	check(t, err)
	defer pool.Close()
	if err := orm.PlaceWithGORM(t.Context(), own, box, "own", func() error { return nil }); err == nil || !strings.Contains(err.Error(), "outbox.OpenMySQL") {
		t.Errorf("got %v, want the line to change", err)
	}
}
