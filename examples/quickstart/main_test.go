package main

import (
	"context"
	"database/sql"
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/doctest"
)

func TestQuickstart(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(".")); err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
	db, err := sql.Open("sqlite", "test.db?_pragma=journal_mode(WAL)&_pragma=busy_timeout(10000)")
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if err := db.Ping(); err != nil {
		t.Fatal(err)
	}
	t.Setenv("SEAMBUS_DATABASES_MAIN_URL", "sqlite://test.db") // shop.db may have the orders of earlier runs
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- run(ctx) }()
	await.Success(t, "the invoice is written", func() error {
		var n int
		if err := db.QueryRow(`SELECT count(*) FROM invoices`).Scan(&n); err != nil || n == 0 {
			return errors.Join(err, errors.New("no invoice"))
		}
		return nil
	})
	stop()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

func TestReadmeShowsLinesOfThisProgram(t *testing.T) {
	t.Parallel()
	doctest.Same(t, 3, "../../README.md", "main.go")
	if file := doctest.Read(t, "seambus.yaml"); !strings.Contains(doctest.Read(t, "../../README.md"), "```yaml\n"+file+"```") {
		t.Errorf("the README does not show this file:\n%s", file)
	}
}

func TestReadmeBeginsWithTheDemoAndTheTests(t *testing.T) {
	t.Parallel()
	var commands []string
	for _, found := range regexp.MustCompile(`(?m)^    \$ ([^#\n]+)`).FindAllStringSubmatch(doctest.Read(t, "../../README.md"), 2) {
		commands = append(commands, strings.TrimSpace(found[1]))
	}
	if want := []string{"go run ./examples/fulfillment", "make test"}; !slices.Equal(commands, want) {
		t.Errorf("the README's first commands are %q, want %q", commands, want)
	}
}
