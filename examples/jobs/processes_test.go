package main

import (
	"database/sql"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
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
	testlevel.Nightly(t)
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
	awaitAll := func(path, want string) { // each web process gets one of the requests
		await.Success(t, "all replicas agree", func() error { return errors.Join(w.shows(path, want), w.shows(path, want), w.shows(path, want)) })
	}

	askAtOnce(t, webs, "PUT /invoices/acme/2001-01")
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
	askAtOnce(t, webs, "PUT /invoices/acme/2001-02")
	askAtOnce(t, webs, "POST /exports/shared")
	w.expect("export shared", "1", "2", "3")
	readers := url.Values{}
	for n := range 30 { // all workers count in one row
		readers.Add("to", fmt.Sprint(n))
		w.expect(fmt.Sprint("mail to ", n), "news")
	}
	askAtOnce(t, webs, "POST /newsletters/shared?"+readers.Encode())
	w.expect("newsletter shared", "0 missing")
	await.Success(t, "each job has its effects", w.compare)
	awaitAll("/balances/acme", "1800")
	awaitAll("/exports/4", completeExport)

	tomorrow := time.Now().Add(24 * time.Hour).Unix()
	_, err := db.Exec(`INSERT INTO turns VALUES ('big', $1)`, tomorrow)
	must(t, err)
	askAtOnce(t, slices.Repeat(webs, 4), "POST /webhooks/big/7/paid")
	var turns int
	must(t, db.QueryRow(`SELECT due - $1 FROM turns WHERE tenant = 'big'`, tomorrow).Scan(&turns))
	if turns != 12 {
		t.Errorf("12 webhooks got %d turns", turns)
	}

	askAtOnce(t, webs, "PUT /schedules/often?rule=@every+1s")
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

// askAtOnce sends the same request to all web processes at the same time. Each must accept it.
func askAtOnce(t *testing.T, webs []*process, request string) {
	t.Helper()
	method, path, _ := strings.Cut(request, " ")
	errs := make([]error, len(webs))
	var running sync.WaitGroup
	for i, p := range webs {
		req, err := http.NewRequestWithContext(t.Context(), method, "http://"+p.address(t)+path, nil)
		must(t, err)
		running.Go(func() {
			client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
			res, err := client.Do(req)
			if err != nil {
				errs[i] = err
				return
			}
			defer res.Body.Close()
			if res.StatusCode != http.StatusAccepted {
				errs[i] = fmt.Errorf("%s: status %d", request, res.StatusCode)
			}
		})
	}
	running.Wait()
	must(t, errors.Join(errs...))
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
