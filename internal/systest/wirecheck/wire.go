//go:build wireinject

package wirecheck

import (
	"context"
	"database/sql"

	"github.com/google/wire"

	"github.com/seambus/seambus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/config/wireset"
)

// FromApp takes the parts from an app.
func FromApp(app *seambus.App) (*Parts, error) {
	wire.Build(wireset.App, wire.Struct(new(Parts), "*"))
	return nil, nil
}

// FromFile creates the parts from a configuration.
func FromFile(ctx context.Context, cfg *config.Config) (*Parts, func(), error) {
	wire.Build(wireset.Stack, outboxOf, wire.Struct(new(Parts), "*"))
	return nil, nil, nil
}

// MainDB takes the database from an app.
func MainDB(app *seambus.App) (*sql.DB, error) {
	wire.Build(wireset.App, wireset.DBOf)
	return nil, nil
}

// FromAppWithOwnDB is a program that provides a *sql.DB itself. wire would refuse it if wireset.App
// provided one too.
func FromAppWithOwnDB(app *seambus.App, db *sql.DB) (*Parts, error) {
	wire.Build(wireset.App, wire.Struct(new(Parts), "*"))
	return nil, nil
}
