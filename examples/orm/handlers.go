package orm

import (
	"context"

	"entgo.io/ent/dialect"
	entsql "entgo.io/ent/dialect/sql"
	"gorm.io/gorm"

	"github.com/seambus/seambus/examples/orm/ent"
	"github.com/seambus/seambus/examples/orm/sqlc"
	"github.com/seambus/seambus/inbox"
)

// Copies has three handlers that do the same: they keep a copy of each order.
type Copies struct {
	GORM    *gorm.DB
	Queries *sqlc.Queries
	Ent     *ent.Client
}

// InHandler returns a GORM session that uses the handler's transaction.
func InHandler(ctx context.Context, db *gorm.DB) *gorm.DB {
	session := db.WithContext(ctx)
	session.Statement.ConnPool = inbox.Tx(ctx)
	return session
}

// WithGORM is a handler.
func (c Copies) WithGORM(ctx context.Context, e OrderPlaced) error {
	return InHandler(ctx, c.GORM).Create(&Order{ID: e.OrderID}).Error
}

// WithSQLC is a handler.
func (c Copies) WithSQLC(ctx context.Context, e OrderPlaced) error {
	return c.Queries.WithTx(inbox.Tx(ctx)).CreateOrder(ctx, e.OrderID)
}

// NewHandlerClient returns a client of ent that works in the transaction of the handler that calls it.
func NewHandlerClient() *ent.Client { return ent.NewClient(ent.Driver(handlerDriver{})) }

type handlerDriver struct{}

func (handlerDriver) Exec(ctx context.Context, query string, args, v any) error {
	return entsql.Conn{ExecQuerier: inbox.Tx(ctx)}.Exec(ctx, query, args, v)
}

func (handlerDriver) Query(ctx context.Context, query string, args, v any) error {
	return entsql.Conn{ExecQuerier: inbox.Tx(ctx)}.Query(ctx, query, args, v)
}

// Tx begins nothing, because only the inbox commits and rolls back.
func (d handlerDriver) Tx(context.Context) (dialect.Tx, error) { return dialect.NopTx(d), nil }
func (handlerDriver) Dialect() string                          { return dialect.Postgres }
func (handlerDriver) Close() error                             { return nil }

// WithEnt is a handler. c.Ent comes from NewHandlerClient.
func (c Copies) WithEnt(ctx context.Context, e OrderPlaced) error {
	return c.Ent.Order.Create().SetID(e.OrderID).Exec(ctx)
}
