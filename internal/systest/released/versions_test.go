package released_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/released"
)

// `seambus migrate print --from` takes the name of a release, so the product must know its versions.
func TestTheVersionsOfEachReleaseAreKnown(t *testing.T) {
	t.Parallel()
	dirs, err := filepath.Glob(filepath.Join(released.Dir(t), "v*"))
	check(t, err)
	for _, name := range []dialect.Name{dialect.SQLite, dialect.Postgres, dialect.MySQL} {
		d, err := dialect.Named(string(name))
		check(t, err)
		want := map[string]int{} // a release records only new formats, so the other sets keep their versions
		for _, dir := range dirs {
			release := filepath.Base(dir)
			if !slices.Contains(dbschema.Releases(), release) {
				t.Fatalf("the product does not know the release %s", release)
			}
			dumps := dumpsIn(t, dir, name)
			for _, set := range []string{dialect.SetOutbox, dialect.SetInbox, dialect.SetLog, dialect.SetRecurring, dialect.SetWatch} {
				migration := regexp.MustCompile(`(?m)^INSERT INTO seambus_migrations .* VALUES \('` + set + `'`)
				for _, dump := range dumps {
					want[set] = max(want[set], len(migration.FindAll(dump, -1)))
				}
				if got := dbschema.Of(d).VersionIn(release, set); got != want[set] {
					t.Errorf("in %s the %s on %s has version %d, want %d", release, set, name, got, want[set])
				}
			}
		}
	}
}

// dumpsIn returns the dumps of one kind of database, of all scenes of a release.
func dumpsIn(t *testing.T, dir string, name dialect.Name) (dumps [][]byte) {
	t.Helper()
	for _, scene := range []string{".", "*"} {
		paths, err := filepath.Glob(filepath.Join(dir, scene, string(name)+".sql"))
		check(t, err)
		for _, path := range paths {
			dump, err := os.ReadFile(path)
			check(t, err)
			dumps = append(dumps, dump)
		}
	}
	return dumps
}
