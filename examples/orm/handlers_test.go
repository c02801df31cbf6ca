package orm_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"gorm.io/driver/postgres"
	"gorm.io/gorm"

	"github.com/seambus/seambus"
	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/config/pgxdb"
	"github.com/seambus/seambus/examples/orm"
	"github.com/seambus/seambus/examples/orm/sqlc"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport/memory"
)

const file = `version: 1
transport: memory
databases: {main: {url: "${env:URL}"}}
inbox: {migrate: true}
defaults: {retry: {max_attempts: 2, initial_delay: 1ms}}
`

func TestFailedAttemptLeavesNoRow(t *testing.T) {
	for name, c := range map[string]struct {
		handle func(orm.Copies, context.Context, orm.OrderPlaced) error
		rows   int
	}{
		"GORM": {orm.Copies.WithGORM, 1},
		"sqlc": {orm.Copies.WithSQLC, 1},
		"ent":  {orm.Copies.WithEnt, 1},
		"transaction of GORM": {func(c orm.Copies, ctx context.Context, e orm.OrderPlaced) error {
			return orm.InHandler(ctx, c.GORM).Transaction(func(tx *gorm.DB) error { return tx.Create(&orm.Order{ID: e.OrderID}).Error })
		}, 1},
		"transaction of ent": {func(c orm.Copies, ctx context.Context, e orm.OrderPlaced) error {
			tx, err := c.Ent.Tx(ctx)
			if err != nil {
				return err
			}
			return errors.Join(tx.Order.Create().SetID(e.OrderID).Exec(ctx), tx.Commit())
		}, 1},
		"GORM on its pool, as the guide warns": {func(c orm.Copies, ctx context.Context, e orm.OrderPlaced) error {
			return c.GORM.WithContext(ctx).Create(&orm.Order{ID: e.OrderID}).Error
		}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path := filepath.Join(t.TempDir(), "seambus.yaml")
			check(t, os.WriteFile(path, []byte(file), 0o600))
			app, err := seambus.Open(t.Context(), path, config.WithDrivers(memory.Driver), pgxdb.WithPools(),
				config.WithEnvironment([]string{"URL=" + dialecttest.Postgres(t).DSN}))
			check(t, err)
			db := app.DB("main")
			_, err = db.Exec(`CREATE TABLE orders (id text)`)
			check(t, err)
			g, err := gorm.Open(postgres.New(postgres.Config{Conn: db}))
			check(t, err)
			copies := orm.Copies{GORM: g, Queries: sqlc.New(db), Ent: orm.NewHandlerClient()}
			bus.Handle(app.Bus(), orm.Orders, "copies", func(ctx context.Context, e orm.OrderPlaced) error {
				if err := c.handle(copies, ctx, e); err != nil || middleware.Attempt(ctx) > 1 {
					return err
				}
				return errors.New("the first attempt fails after its write")
			})
			ctx, stop := context.WithCancel(t.Context())
			ended := make(chan error, 1)
			go func() { ended <- app.Run(ctx) }()
			defer func() {
				stop()
				check(t, <-ended)
			}()
			await.Receive(t, "the bus is ready", app.Bus().Ready())

			check(t, app.Bus().Publish(ctx, orm.Orders, orm.OrderPlaced{OrderID: "41"}))
			await.That(t, "the event is handled", func() bool { return app.Inbox().Stats().Handled == 1 })
			var rows int
			check(t, db.QueryRow(`SELECT count(*) FROM orders`).Scan(&rows))
			if rows != c.rows {
				t.Errorf("the table has %d rows, want %d", rows, c.rows)
			}
		})
	}
}
