//go:build nightly

package migrationtools

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/seambus/seambus/internal/db/dialect"
)

// findSQLC builds the sqlc of examples/orm, unless PATH has one. With go run, each case would compile it at the same time.
func findSQLC(t *testing.T) string {
	t.Helper()
	if path, err := exec.LookPath("sqlc"); err == nil {
		return path
	}
	dir := t.TempDir()
	install := exec.CommandContext(t.Context(), "go", "install", "github.com/sqlc-dev/sqlc/cmd/sqlc@v1.31.1")
	install.Env = append(install.Environ(), "GOBIN="+dir)
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("build sqlc: %v\n%s", err, out)
	}
	return filepath.Join(dir, "sqlc")
}

func TestSQLCReadsTheDirectoryOfMigrations(t *testing.T) {
	sqlc := findSQLC(t)
	eachTool(t, func(t *testing.T, s *service) {
		s.print()
		s.print("--set", dialect.SetOutbox, "--from", "1")
		s.print("--set", dialect.SetInbox, "--from", "3")
		engine, schemas := "postgresql", []string{s.dir}
		if s.Name == dialect.MySQL {
			engine, schemas = "mysql", append(schemas, t.TempDir())
			text := s.seambus("migrate", "print") + "CREATE TABLE bookings (id VARCHAR(20));\n"
			check(t, os.WriteFile(filepath.Join(schemas[1], "printed.sql"), []byte(text), 0o600))
		}
		for _, schema := range schemas {
			dir := t.TempDir()
			relative, err := filepath.Rel(dir, schema)
			check(t, err)
			for name, text := range map[string]string{
				"queries.sql": "-- name: Bookings :many\nSELECT id FROM bookings;\n",
				"sqlc.yaml":   "version: '2'\nsql: [{engine: " + engine + ", schema: '" + relative + "', queries: queries.sql, gen: {go: {package: db, out: db}}}]\n",
			} {
				check(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
			}
			c := exec.CommandContext(t.Context(), sqlc, "generate")
			c.Dir = dir
			if out, err := c.CombinedOutput(); err != nil {
				t.Errorf("sqlc generate: %v\n%s", err, out)
			}
		}
	})
}
