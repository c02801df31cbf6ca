package main

import (
	"bufio"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/seambus/seambus/examples/fulfillment/contract"
	"github.com/seambus/seambus/examples/fulfillment/monolith"
	"github.com/seambus/seambus/examples/fulfillment/report"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport/memory"
)

// The program prints its address and its token, serves on loopback, and prints the report after an
// interrupt.
func TestServesUntilInterrupted(t *testing.T) {
	t.Parallel()
	cmd := program(t, "--serve :0 --json --keep "+t.TempDir())
	stderr, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer cmd.Process.Kill()
	said := bufio.NewReader(stderr)
	find := func(pattern string) string {
		t.Helper()
		line, err := said.ReadString('\n')
		found := regexp.MustCompile(pattern).FindStringSubmatch(line)
		if err != nil || found == nil {
			t.Fatalf("%q is not %q: %v", line, pattern, err)
		}
		return found[1]
	}
	token := find(`token .*: (\S+)\n`)
	base := find(`(http://127\.0\.0\.1:\d+)/`)
	go io.Copy(io.Discard, said)

	post := func(path, key, token, host string) int {
		t.Helper()
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, base+path, strings.NewReader(`{}`))
		if err != nil {
			t.Fatal(err)
		}
		r.Host = host
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set("Idempotency-Key", key)
		r.Header.Set("Authorization", "Bearer "+token)
		return do(t, r)
	}
	if got := post("/orders", "1", token, ""); got != http.StatusCreated {
		t.Errorf("status %d", got)
	}
	if got := post("/orders", "1", token, ""); got != http.StatusCreated {
		t.Errorf("a repeat: status %d", got)
	}
	if got := post("/orders", "2", "another token", ""); got != http.StatusUnauthorized {
		t.Errorf("without the token: status %d", got)
	}
	if got := post("/orders", "3", token, "rebound.example"); got != http.StatusMisdirectedRequest {
		t.Errorf("under another name: status %d", got)
	}
	for _, path := range []string{"/healthz", "/readyz", "/openapi.json"} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, base+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		await.That(t, path+" answers with status 200", func() bool { return do(t, r) == http.StatusOK })
	}
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	var r report.Report
	text, err := io.ReadAll(stdout)
	if err = errors.Join(err, json.Unmarshal(text, &r), cmd.Wait()); err != nil {
		t.Fatalf("%v in %s", err, text)
	}
	if r.Orders != 1 || r.Recorded != 1 || r.Applied != 1 || r.Lost != 0 {
		t.Errorf("%+v", r)
	}
}

func do(t *testing.T, r *http.Request) int {
	t.Helper()
	client := &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	res, err := client.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	if err := res.Body.Close(); err != nil {
		t.Error(err)
	}
	return res.StatusCode
}

func TestServeRefusesInvalidFlags(t *testing.T) {
	t.Parallel()
	short := writeInput(t, "short")
	for name, tc := range map[string]struct {
		args []string
		says string
	}{
		"no port":       {[]string{"--serve", "localhost"}, "want HOST:PORT"},
		"with an input": {[]string{"--serve", ":0", "--input", "x"}, "remove --input"},
		"a short token": {[]string{"--serve", ":0", "--token-file", short}, "has 5 characters, want at least 16"},
		"no token file": {[]string{"--serve", ":0", "--token-file", "/nowhere"}, "/nowhere"},
		"not serving":   {[]string{"--token-file", short}, "is for --serve"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			status, _, _, stderr := command(t, tc.args...)
			if status != exitUsage || !strings.Contains(stderr, tc.says) {
				t.Errorf("status %d, standard error %q, want %q", status, stderr, tc.says)
			}
		})
	}
}

// Concurrent repeats of a request change each database only once.
func TestConcurrentRepeatsOnEveryDatabase(t *testing.T) {
	t.Parallel()
	for name, variable := range map[string]string{"sqlite": "", "postgres": testlevel.PostgresVariable, "mysql": "SEAMBUS_MYSQL_URL"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url := "sqlite://" + t.TempDir()
			if variable != "" {
				url = testlevel.Server(t, variable)
			}
			at, remove, err := newPlaces(t.Context(), options{db: url})
			if err != nil {
				t.Fatal(err)
			}
			defer remove()
			db, closeDB, err := newMonolithDB(at)
			if err != nil {
				t.Fatal(err)
			}
			defer closeDB()
			broker := memory.New()
			defer broker.Close()
			m, err := monolith.New(t.Context(), db, broker)
			if err != nil {
				t.Fatal(err)
			}
			repeatAtOnce(t, m, db.DB)
		})
	}
}

func repeatAtOnce(t *testing.T, m *monolith.Monolith, db *sql.DB) {
	t.Helper()
	const keys, repeats = 6, 5
	var mu sync.Mutex
	orders := make(map[string]map[int64]int)
	var wg sync.WaitGroup
	for i := range keys * repeats {
		wg.Go(func() {
			key := fmt.Sprint("key ", i%keys)
			res, err := m.Place(t.Context(), monolith.Request{Key: key, Content: "place"})
			for range 20 { // repeat like a client without a response, because the database may end a transaction after a deadlock
				if err == nil {
					break
				}
				res, err = m.Place(t.Context(), monolith.Request{Key: key, Content: "place"})
			}
			if err != nil {
				t.Error(err)
			}
			mu.Lock()
			defer mu.Unlock()
			if orders[key] == nil {
				orders[key] = make(map[int64]int)
			}
			orders[key][res.Order.ID]++
		})
	}
	wg.Wait()
	first := int64(0)
	for key, ids := range orders {
		if len(ids) != 1 {
			t.Errorf("%s made the orders %v", key, ids)
		}
		for id := range ids {
			first = id
		}
	}
	for range repeats { // one request changes the order, the others repeat it
		wg.Go(func() {
			if _, err := m.Move(t.Context(), monolith.Request{Key: "move", Content: "ready"}, first, contract.Ready); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	var rows int
	if err := db.QueryRowContext(t.Context(), `SELECT count(*) FROM seambus_outbox`).Scan(&rows); err != nil || rows != keys+1 {
		t.Errorf("%d events for %d requests, %v", rows, keys+1, err)
	}
}
