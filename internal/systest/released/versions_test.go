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
		for _, name := range []dialect.Name{dialect.SQLite, dialect.Postgres, dialect.MySQL} {
			d, err := dialect.Named(string(name))
			check(t, err)
			for set, scene := range map[string]string{
				dialect.SetOutbox: ".", dialect.SetInbox: ".", dialect.SetLog: "shop", dialect.SetRecurring: "schedules", dialect.SetWatch: "watched",
			} {
				text, err := os.ReadFile(filepath.Join(dir, scene, string(name)+".sql"))
				if !os.IsNotExist(err) { // otherwise the release did not have the set
					check(t, err)
				}
				want := len(regexp.MustCompile(`(?m)^INSERT INTO seambus_migrations .* VALUES \('`+set+`'`).FindAll(text, -1))
				if got := dbschema.Of(d).VersionIn(release, set); got != want {
					t.Errorf("the %s on %s has version %d, want %d", set, name, got, want)
				}
			}
		}
	})
}
