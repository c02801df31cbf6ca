//go:build nightly

package migrationtools

import (
	"database/sql"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/golang-migrate/migrate/v4"
	_ "github.com/golang-migrate/migrate/v4/database/mysql"
	_ "github.com/golang-migrate/migrate/v4/database/pgx/v5"
	_ "github.com/golang-migrate/migrate/v4/source/file"
	"github.com/pressly/goose/v3"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// tool is a migration tool with its default settings.
type tool struct {
	format         string
	header, ending string // of a migration of the team
	up             func(t *testing.T, d dialecttest.Database, dir string) error
}

var tools = []tool{
	{"goose", "-- +goose Up\n", ".sql", gooseUp},
	{"golang-migrate", "", ".up.sql", migrateUp},
}

func gooseUp(t *testing.T, d dialecttest.Database, dir string) error {
	db, err := sql.Open(d.Driver, d.DSN)
	if err != nil {
		return err
	}
	defer db.Close()
	p, err := goose.NewProvider(goose.Dialect(d.Name), db, os.DirFS(dir))
	if err != nil {
		return err
	}
	_, err = p.Up(t.Context())
	return err
}

func migrateUp(_ *testing.T, d dialecttest.Database, dir string) error {
	address := "mysql://" + d.DSN
	if d.Name == dialect.Postgres {
		address = "pgx5" + d.DSN[strings.Index(d.DSN, "://"):]
	}
	m, err := migrate.New("file://"+dir, address)
	if err != nil {
		return err
	}
	err = m.Up()
	sourceErr, databaseErr := m.Close()
	return errors.Join(err, sourceErr, databaseErr)
}

// eachTool runs a test with both tools on both servers, in parallel.
func eachTool(t *testing.T, fn func(t *testing.T, s *service)) {
	t.Parallel()
	for _, tool := range tools {
		t.Run(tool.format, func(t *testing.T) {
			t.Parallel()
			dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) { fn(t, newService(t, tool, d)) })
		})
	}
}
