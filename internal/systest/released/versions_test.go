package released_test

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/released"
)

// After a release, add its versions to the table in internal/db/dbschema/script.go.
func TestTheVersionsOfEachReleaseAreKnown(t *testing.T) {
	t.Parallel()
	released.Each(t, ".", func(t *testing.T, dir string) {
		release := filepath.Base(dir)
		for _, scene := range []string{"schedules", "shop"} { // the first that the release has contains all its sets
			if _, err := os.Stat(filepath.Join(dir, scene)); err == nil {
				dir = filepath.Join(dir, scene)
				break
			}
		}
		for _, name := range []dialect.Name{dialect.SQLite, dialect.Postgres, dialect.MySQL} {
			d, err := dialect.Named(string(name))
			check(t, err)
			text, err := os.ReadFile(filepath.Join(dir, string(name)+".sql"))
			check(t, err)
			for _, set := range []string{dialect.SetOutbox, dialect.SetInbox, dialect.SetLog, dialect.SetRecurring} {
				want := len(regexp.MustCompile(`(?m)^INSERT INTO seambus_migrations .* VALUES \('`+set+`'`).FindAll(text, -1))
				if got := dbschema.Of(d).VersionIn(release, set); got != want {
					t.Errorf("the %s on %s has version %d, want %d", set, name, got, want)
				}
			}
		}
	})
}
