package main

import (
	"database/sql"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport/sqllog"
)

// TestMain runs the application if a test has started this binary as one of its processes.
func TestMain(m *testing.M) {
	if os.Getenv("JOBS_PROCESS") != "" {
		main()
		return
	}
	m.Run()
}

func TestThreeReplicasOfEachRoleShareOneFileOnPostgreSQL(t *testing.T) {
	t.Parallel()
	d := dialecttest.Postgres(t)
	env := []string{"SEAMBUS_DATABASES_MAIN_URL=" + d.DSN, "SEAMBUS_DATABASES_MAIN_MAX_OPEN=10"}
	db := prepare(t, d, env)
	w := newWorld(t)
	remote := httptest.NewServer(w)
	t.Cleanup(remote.Close)
	start := func(role string, more ...string) *process {
		return startProcess(t, slices.Concat(env, more), "--role", role, "--remote", remote.URL)
	}
	webs := []*process{start("web"), start("web"), start("web", "SEAMBUS_OUTBOXES_DEFAULT_RELAY=false", "SEAMBUS_OUTBOXES_BULK_RELAY=false")}
	requests := 0
	w.web = func(r *http.Request) *http.Response {
		requests++
		r.URL.Scheme, r.URL.Host = "http", webs[requests%3].address(t)
		res, err := remote.Client().Do(r)
		must(t, err)
		return res
	}
	invoice := func(month string) {
		for range webs {
			w.ask("PUT /invoices/acme/%s", month)
		}
	}
	awaitAll := func(path, want string) { // each web process gets one of the requests
		await.Success(t, "all replicas agree", func() error { return errors.Join(w.shows(path, want), w.shows(path, want), w.shows(path, want)) })
	}

	invoice("2001-01")
	w.order("first", 0)
	await.Success(t, "the batch is published before a worker has run", func() error {
		return db.QueryRow(`SELECT 1 FROM bulk_outbox WHERE published_at IS NOT NULL`).Scan(new(int))
	})
	env = append(env, "SEAMBUS_SCHEDULES_BILLING_OFF=true") // it would add an invoice if the test runs at 03:00
	workers := []*process{start("worker"), start("worker"), start("worker")}
	awaitAll("/balances/acme", "900")

	for n := range 12 {
		w.order(fmt.Sprint(n), 0)
		switch n {
		case 4:
			must(t, workers[0].Process.Kill())
			workers[0] = start("worker")
		case 8:
			workers[1].stop(t)
			workers[1] = start("worker")
		}
	}
	invoice("2001-02")
	await.Success(t, "each job has its effects", w.compare)
	awaitAll("/balances/acme", "1800")
	awaitAll("/exports/4", completeExport)

	for range webs {
		w.ask("PUT /schedules/often?rule=@every+1s")
	}
	var reports []string
	await.That(t, "the schedule runs three times", func() bool {
		w.locked(func() { reports = slices.Clone(w.got["report often"]) })
		return len(reports) >= 3
	})
	for _, p := range slices.Concat(webs, workers) {
		p.stop(t)
	}
	w.locked(func() {
		w.expect("report often", slices.Compact(slices.Sorted(slices.Values(w.got["report often"])))...)
	})
	must(t, w.compare())
}

// prepare does the work of the commands migrate up, create and check.
func prepare(t *testing.T, d dialecttest.Database, env []string) *sql.DB {
	db := d.Migrated(t, dialect.SetLog, dialect.SetOutbox, dialect.SetRecurring, dialect.SetInbox, dialect.SetWatch)
	cfg, err := config.Load("seambus.yaml", config.WithDrivers(sqllog.Driver), config.WithEnvironment(env), config.WithSet(config.Set{"outboxes.bulk.migrate=true"}))
	must(t, err)
	stack, err := config.Open(t.Context(), cfg)
	must(t, err)
	must(t, stack.Close())
	_, err = config.Create(t.Context(), cfg)
	must(t, err)
	_, err = config.Examine(t.Context(), cfg)
	must(t, err)
	return db
}

type process struct {
	*exec.Cmd

	log await.Buffer
}

func startProcess(t *testing.T, env []string, args ...string) *process {
	p := &process{Cmd: exec.CommandContext(t.Context(), os.Args[0], args...)}
	p.Env = slices.DeleteFunc(os.Environ(), func(pair string) bool { return strings.HasPrefix(pair, "SEAMBUS_") })
	p.Env = slices.Concat(p.Env, env, []string{"JOBS_PROCESS=1"})
	p.Stderr = &p.log
	must(t, p.Start())
	t.Cleanup(func() {
		_ = p.Wait() // the end of the test has killed it
		if t.Failed() {
			t.Logf("%v:\n%s", args, p.log.String())
		}
	})
	return p
}

var serving = regexp.MustCompile(`serving HTTP address=(\S+)\n`)

func (p *process) address(t *testing.T) string {
	await.That(t, "the process listens", func() bool { return serving.MatchString(p.log.String()) })
	return serving.FindStringSubmatch(p.log.String())[1]
}

func (p *process) stop(t *testing.T) {
	p.address(t) // from then on it handles the signal
	must(t, p.Process.Signal(syscall.SIGTERM))
	must(t, p.Wait())
}
