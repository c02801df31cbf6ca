package cli

import (
	"context"
	"database/sql"
	"io"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/crypto/bcrypt"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// serveConsole runs the command and returns its address.
func serveConsole(t *testing.T, args ...string) string {
	t.Helper()
	d := dialecttest.SQLite(t)
	d.Migrated(t, dialect.SetInbox, dialect.SetOutbox)
	t.Setenv(variable, d.DSN)
	ctx, cancel := context.WithCancel(context.Background())
	out, ended := new(await.Buffer), make(chan int, 1)
	go func() {
		ended <- run(ctx, append([]string{"console", "--dsn-env", variable, "--dialect", "sqlite", "--listen", "127.0.0.1:0"}, args...), io.Discard, out)
	}()
	t.Cleanup(func() {
		http.DefaultClient.CloseIdleConnections()
		cancel()
		if code := <-ended; code != exitOK {
			t.Errorf("exit %d: %s", code, out)
		}
	})
	address := regexp.MustCompile(`http://\S+`)
	await.That(t, "the console says where it is", func() bool { return address.MatchString(out.String()) })
	return address.FindString(out.String())
}

func fetch(t *testing.T, address string, change func(*http.Request)) (status int, text string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, address, nil)
	if err != nil {
		t.Fatal(err)
	}
	change(r)
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(body)
}

func TestOnlyThePrintedAddressOpensTheConsole(t *testing.T) {
	t.Setenv("USER", "ann")
	address, other := serveConsole(t), serveConsole(t)
	root, secret := path.Split(strings.TrimSuffix(address, "/"))
	for _, at := range []string{address, root + secret} {
		status, text := fetch(t, at, func(r *http.Request) { r.Host = "tunnel.example" })
		if status != http.StatusOK || !strings.Contains(text, `<p class="user">ann</p>`) {
			t.Errorf("%s: status %d: %s", at, status, text)
		}
	}
	for _, page := range []string{"", "dead", "act", "console.css", secret[1:] + "/", secret + "A/", "dead/" + secret + "/", path.Base(other) + "/"} {
		for _, method := range []string{http.MethodGet, http.MethodPost} {
			status, text := fetch(t, root+page, func(r *http.Request) { r.Method = method })
			if status != http.StatusUnauthorized || strings.Contains(text, secret) {
				t.Errorf("%s /%s: status %d: %s", method, page, status, text)
			}
		}
	}
}

func TestFlagsSayWhoSeesPayloads(t *testing.T) {
	for flags, want := range map[string]bool{
		"": true, "--no-payloads": false, "--read-only": false, "--read-only --show-payloads": true,
		"--user-header User": false, "--user-header User --changers ann": true, "--user-header User --show-payloads": true,
	} {
		address := serveConsole(t, strings.Fields(flags)...)
		insertIntoConsole(t, `INSERT INTO seambus_outbox (event_id, topic, type, payload, created_at) VALUES ('e', 'orders', 'placed', 'a diet', 1)`)
		status, text := fetch(t, address+"event?id=e&payload=1", func(r *http.Request) { r.Header.Set("User", "ann") })
		if got := strings.Contains(text, "a diet"); status != http.StatusOK || got != want {
			t.Errorf("with %q: status %d, shows the payload: %t, want %t", flags, status, got, want)
		}
	}
}

// insertIntoConsole writes to the database of the latest console.
func insertIntoConsole(t *testing.T, statement string) {
	t.Helper()
	db, err := sql.Open("sqlite", os.Getenv(variable))
	succeeds(t, err)
	defer db.Close()
	_, err = db.Exec(statement)
	succeeds(t, err)
}

func TestConsoleLinksTraceIDs(t *testing.T) {
	address := serveConsole(t, "--trace-url", "https://traces.example/{trace_id}")
	insertIntoConsole(t, `INSERT INTO seambus_outbox (event_id, topic, type, metadata, created_at) VALUES ('e', 'orders', 'placed', '{"traceparent":"00-abc-def-01"}', 1)`)
	if _, text := fetch(t, address+"event?id=e", func(*http.Request) {}); !strings.Contains(text, `href="https://traces.example/abc"`) {
		t.Errorf("the page has no link to the trace: %s", text)
	}
}

func TestConsoleWithPasswords(t *testing.T) {
	hash, err := bcrypt.GenerateFromPassword([]byte("correct horse"), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "users")
	if err := os.WriteFile(file, []byte("\ufeffann:"+string(hash)+"\nbob:"+string(hash)+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	address := serveConsole(t, "--password-file", file, "--changers", "ann")
	for _, tc := range []struct {
		name, password string
		status         int
		has            string
	}{
		{"ann", "correct horse", http.StatusOK, `<p class="user">ann</p>`},
		{"ann", "correct horse", http.StatusOK, `<p class="user">ann</p>`}, // again
		{"bob", "correct horse", http.StatusOK, `bob <span class="tag">read only</span>`},
		{"ann", "wrong", http.StatusUnauthorized, "Log in"},
		{"eve", "correct horse", http.StatusUnauthorized, "Log in"},
		{"", "", http.StatusUnauthorized, "Log in"},
	} {
		status, text := fetch(t, address, func(r *http.Request) {
			if tc.name != "" {
				r.SetBasicAuth(tc.name, tc.password)
			}
		})
		if status != tc.status || !strings.Contains(text, tc.has) {
			t.Errorf("%s with %q: status %d: %s", tc.name, tc.password, status, text)
		}
	}
}

func TestConsoleBehindAProxy(t *testing.T) {
	address := serveConsole(t, "--user-header", "X-Forwarded-User", "--changers", "ann", "--read-only")
	if status, _ := fetch(t, address, func(*http.Request) {}); status != http.StatusUnauthorized {
		t.Errorf("without a name: status %d", status)
	}
	status, text := fetch(t, address, func(r *http.Request) { r.Header.Set("X-Forwarded-User", "ann") })
	if status != http.StatusOK || !strings.Contains(text, `ann <span class="tag">read only</span>`) {
		t.Errorf("status %d: %s", status, text)
	}
}

func TestConsoleRefusesAnAddressForAllWithoutALogin(t *testing.T) {
	bad := filepath.Join(t.TempDir(), "users")
	if err := os.WriteFile(bad, []byte("ann:secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for want, args := range map[string][]string{
		"is reachable from other hosts: add --password-file or --user-header": {"--listen", "0.0.0.0:0"},
		`--trace-url is "ftp://t/{trace_id}", want an http or https URL`:      {"--trace-url", "ftp://t/{trace_id}"},
		"choose one of":                      {"--password-file", bad, "--user-header", "X"},
		"line 1 is not name:hash":            {"--password-file", bad},
		"--show-payloads and --no-payloads":  {"--show-payloads", "--no-payloads"},
		"--changers requires authentication": {"--changers", "ann"},
		`--listen is "8085", want host:port`: {"--listen", "8085", "--user-header", "X"},
	} {
		if code, _, errOut := call(t, append([]string{"console"}, args...)...); code != exitUsage || !strings.Contains(errOut, want) || strings.Contains(errOut, "secret") {
			t.Errorf("%v: exit %d, %s, want %q", args, code, errOut, want)
		}
	}
}
