package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/doctest"
)

func TestGuideShowsTheseRecipes(t *testing.T) {
	doctest.Same(t, 10, "../../docs/guide/jobs.md", "seambus.yaml",
		"main.go", "unique.go", "debounce.go", "priority.go", "schedules.go", "fanin.go", "tenants.go", "quota.go", "polling.go")
}

func TestWebProcessRecordsAJobAndOnlyTheWorkerHandlesIt(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "seambus.yaml"), []byte(doctest.Read(t, "seambus.yaml")), 0o600))
	t.Chdir(dir)
	logged := doctest.Log(t)
	start := func(role string) (stop func()) {
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			if err := run(ctx, role, "127.0.0.1:0", Remote{}); err != nil {
				t.Errorf("%s: %v", role, err)
			}
		}()
		return func() {
			cancel()
			<-ended
		}
	}
	defer start("web")()
	var address []string
	await.That(t, "the web process listens", func() bool {
		address = regexp.MustCompile(`serving HTTP address=(\S+)`).FindStringSubmatch(logged.String())
		return address != nil
	})
	put := func(month string) {
		req, err := http.NewRequest(http.MethodPut, "http://"+address[1]+"/invoices/acme/"+month, nil)
		must(t, err)
		res, err := http.DefaultClient.Do(req)
		must(t, err)
		res.Body.Close()
		if res.StatusCode != http.StatusAccepted {
			t.Fatalf("status %d, want 202", res.StatusCode)
		}
	}
	put("2026-01")
	put("2026-01")
	db, err := sql.Open("sqlite", "file:jobs.db?_pragma=busy_timeout(10000)")
	must(t, err)
	defer db.Close()
	await.Success(t, "the web process publishes the job", func() error {
		return db.QueryRow(`SELECT 1 FROM seambus_outbox WHERE published_at IS NOT NULL`).Scan(new(int))
	})
	if strings.Contains(logged.String(), "write the invoice") {
		t.Fatal("the web process has handled the job")
	}

	defer start("worker")()
	put("2026-02")
	await.That(t, "the worker handles the last job", func() bool { return strings.Contains(logged.String(), "for 2026-02") })
	want := "write the invoice of acme for 2026-01\nwrite the invoice of acme for 2026-02"
	if got := doctest.Lines(logged.String(), "write the invoice of acme for 2026-0[12]"); got != want {
		t.Errorf("the log has\n%s\nwant\n%s", got, want)
	}
}

// inVirtualTime runs a test with a kit. Its clock begins on 1 January 2000 at 00:00 UTC.
func inVirtualTime(t *testing.T, test func(t *testing.T, k *bustest.Kit), opts ...bustest.Option) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := bustest.New(t, append(opts, bustest.WithConfig("seambus.yaml"))...)
		execute(t, k, tables)
		test(t, k)
	})
}

func inTx(k *bustest.Kit, fn func(ctx context.Context, tx *sql.Tx) error) {
	k.Do(func(ctx context.Context) error {
		return k.Outbox().InTx(ctx, func(tx *sql.Tx) error { return fn(ctx, tx) })
	})
}

func execute(t *testing.T, k *bustest.Kit, statement string) {
	t.Helper()
	_, err := k.DB().Exec(statement)
	must(t, err)
}

func payloads[E any](t *testing.T, list bustest.Events) []E {
	t.Helper()
	events := make([]E, list.Len())
	for i, entry := range list.All() {
		must(t, json.Unmarshal(entry.Data, &events[i]))
	}
	return events
}

func succeed[E any](context.Context, E) error { return nil }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
