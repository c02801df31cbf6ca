// Package recipes_test has the code of docs/guide/recipes.md and handlers.md, and runs it.
package recipes_test

import (
	"context"
	"database/sql"
	"fmt"
	"testing"

	"github.com/seambus/seambus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/config/pgxdb"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/doctest"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/sqllog"
)

func TestPageShowsTestedCode(t *testing.T) {
	t.Parallel()
	doctest.Same(t, 8, "../../../../docs/guide/recipes.md", "headers_test.go", "tenants_test.go", "calls_test.go",
		"../../../../examples/orm/gorm.go", "../../../../examples/orm/handlers.go", "../../../../examples/orm/memory_test.go")
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, file string, variables ...string) *seambus.App {
	t.Helper()
	app, err := seambus.Open(t.Context(), file, config.WithDrivers(sqllog.Driver, memory.Driver), pgxdb.WithPools(), config.WithEnvironment(variables))
	must(t, err)
	return app
}

func run(t *testing.T, app *seambus.App) {
	t.Helper()
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- app.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		must(t, <-ended)
	})
	await.Receive(t, "the bus is ready", app.Bus().Ready())
}

func exec(t *testing.T, db *sql.DB, statements string) {
	t.Helper()
	_, err := db.Exec(statements)
	must(t, err)
}

func awaitText(t *testing.T, db *sql.DB, query, want string) {
	t.Helper()
	await.Success(t, query, func() error {
		var got sql.NullString
		if err := db.QueryRow(query).Scan(&got); err != nil || got.String == want {
			return err
		}
		return fmt.Errorf("got %q, want %q", got.String, want)
	})
}
