package withbrokers_test

import (
	"errors"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/seambus/seambus/config"
)

var update = flag.Bool("update", false, "write the golden files again")

// Load reports all problems of a file, each with its line and what to do, and without secrets.
func TestAllProblemsOfAFileAreReported(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob(configDir + "testdata/broken/*.yaml")
	if err != nil || len(files) < 6 {
		t.Fatal(files, err)
	}
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".yaml")
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			opts := []config.Option{config.WithDrivers(drivers()...), config.WithEnvironment([]string{
				"KAFKA_PASSWORD=from-the-environment", "SEAMBUS_DSN=another program's",
			})}
			if name == "flags" {
				opts = append(opts, config.WithEnvironment([]string{
					"SEAMBUS_OUTBOXES_DEFAULT_RETENTION=tomorrow", "SEAMBUS_INBOX_RETENSION=1h", "SEAMBUS_TRANSPORT_MEMORY_BUFFER=0",
				}), config.WithSet(config.Set{
					"outboxes.default.bach=3", "databases.main.url=postgres://app:hunter2-plain@db/shop", "no value",
				}))
			}
			_, err := config.Load(file, opts...)
			var all *config.Error
			if !errors.As(err, &all) {
				t.Fatalf("got %v, want a config.Error", err)
			}
			got := strings.ReplaceAll(all.Error(), configDir, "") + "\n"
			if strings.Contains(got, "hunter2-plain") || strings.Contains(got, "from-the-environment") {
				t.Fatalf("a secret is printed:\n%s", got)
			}
			golden := filepath.Join(configDir, "testdata", "broken", name+".golden")
			if *update {
				if err := os.WriteFile(golden, []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			want, err := os.ReadFile(golden)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(string(want), got); diff != "" {
				t.Error(diff)
			}
		})
	}
}
