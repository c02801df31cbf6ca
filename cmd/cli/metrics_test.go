package cli

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// exporter is a running `seambus metrics --listen`.
type exporter struct {
	t    *testing.T
	base string
	err  *await.Buffer

	client *http.Client
}

func serveMetrics(t *testing.T, d dialecttest.Database, more ...string) *exporter {
	t.Helper()
	e := &exporter{t: t, err: new(await.Buffer), client: &http.Client{Transport: new(http.Transport)}}
	ctx, cancel := context.WithCancel(t.Context())
	code := make(chan int, 1)
	args := slices.Concat(words("metrics --listen :0 --every 1s"), flagsOf(t, d), more)
	go func() { code <- run(ctx, args, io.Discard, e.err) }()
	t.Cleanup(func() {
		cancel()
		if got := <-code; got != exitOK {
			t.Errorf("exit %d: %s", got, e.err)
		}
		e.client.CloseIdleConnections()
	})
	address := regexp.MustCompile(`http://(127\.0\.0\.1:\d+)/metrics`) // on loopback by default
	await.Success(t, "it listens", func() error {
		m := address.FindStringSubmatch(e.err.String())
		if m == nil {
			return errors.New(e.err.String())
		}
		e.base = "http://" + m[1]
		return nil
	})
	return e
}

func (e *exporter) ask(path string) (code int, body string) {
	e.t.Helper()
	resp, err := e.client.Get(e.base + path)
	if err != nil {
		e.t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		e.t.Fatal(err)
	}
	return resp.StatusCode, string(text)
}

// await polls until a scrape has a line, and returns that scrape.
func (e *exporter) await(line string) (text string) {
	e.t.Helper()
	await.Success(e.t, line, func() error {
		_, text = e.ask("/metrics")
		if !strings.Contains(text, line+"\n") {
			return fmt.Errorf("\n%s%s", text, e.err)
		}
		return nil
	})
	return text
}

// While a database does not exist, the metrics show that, and never zeros. When it exists, they
// show its rows.
func TestMetricsAreServedBeforeTheDatabaseExists(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "later")
	d := dialecttest.Database{Name: dialect.SQLite, Driver: "sqlite", DSN: "file:" + filepath.Join(dir, "x.db")}
	e := serveMetrics(t, d, "--prefix", "seambus_=orders")
	text := e.await(`seambus_outbox_reader_up{outbox="orders"} 0`)
	if strings.Contains(text, "unpublished") || !strings.Contains(text, "seambus_inbox_reader_up 0") {
		t.Errorf("without a database:\n%s", text)
	}
	if code, body := e.ask("/readyz"); code != http.StatusServiceUnavailable || body != "a database cannot be read; see the log\n" {
		t.Errorf("/readyz says %d %s", code, body)
	}
	wantText(t, e.err.String(), "outbox orders cannot be read: ")
	if code, body := e.ask("/healthz"); code != http.StatusOK || body != "ok\n" {
		t.Errorf("/healthz says %d %s", code, body)
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	db := d.Migrated(t, dialect.SetOutbox, dialect.SetInbox)
	e.await(`seambus_outbox_unpublished{outbox="orders"} 0`)
	in, err := inbox.New(db)
	if err != nil {
		t.Fatal(err)
	}
	env := event.Envelope{ID: "1", Source: "orders", Type: "order.shipped", PartitionKey: "41"}
	for class, id := range map[string]string{event.ClassContract: "1", event.ClassPermanent: "2", "a class of next year": "3"} {
		letter := &event.DeadLetter{
			Message: env.Message(), Topic: "orders", Group: "shipping", ID: id, Source: "orders", Key: "41", Class: class,
			Time: time.Now().Add(-time.Hour),
		}
		if err := in.Hold().Put(t.Context(), letter); err != nil {
			t.Fatal(err)
		}
	}
	text = e.await(`seambus_inbox_dead_letters{class="other",group="shipping"} 1`)
	for _, want := range []string{
		`seambus_inbox_dead_letters{class="contract",group="shipping"} 1`, `seambus_inbox_dead_letters{class="permanent",group="shipping"} 1`,
		`seambus_inbox_contract_breaks{group="shipping"} 1`, `seambus_inbox_held_keys{group="shipping"} 1`, "seambus_inbox_reader_up 1",
		`seambus_inbox_held_events{group="shipping"} 0`,
	} {
		if !strings.Contains(text, want+"\n") {
			t.Errorf("no %s", want)
		}
	}
	if !regexp.MustCompile(`seambus_inbox_oldest_parked_seconds\{group="shipping"\} 36\d\d`).MatchString(text) {
		t.Errorf("the oldest is not an hour old:\n%s", text)
	}
	checkMetrics(t, text)
	if code, body := e.ask("/readyz"); code != http.StatusOK {
		t.Errorf("/readyz says %d %s", code, body)
	}
	if said := e.err.String(); !strings.Contains(said, "cannot be read") || strings.Count(said, "can be read again") != 2 {
		t.Errorf("it says %s", said)
	}
}

// The next scrape shows that a server has stopped or does not answer, and later that it answers
// again.
func TestMetricsWhileTheDatabaseDoesNotAnswer(t *testing.T) {
	t.Parallel()
	d := dialecttest.Postgres(t)
	d.Migrated(t, dialect.SetOutbox)
	u, err := url.Parse(d.DSN)
	if err != nil {
		t.Fatal(err)
	}
	wire := newWire(t, u.Host)
	u.Host = wire.address
	d.DSN = u.String()
	e := serveMetrics(t, d)
	e.await(`seambus_outbox_reader_up{outbox="seambus"} 1`)
	for name, disturb := range map[string]func(){"cut": wire.cut, "hangs": wire.hang} {
		disturb()
		if text := e.await(`seambus_outbox_reader_up{outbox="seambus"} 0`); strings.Contains(text, "unpublished") {
			t.Errorf("%s:\n%s", name, text)
		}
		wire.heal()
		e.await(`seambus_outbox_unpublished{outbox="seambus"} 0`)
	}
}

// silentServer accepts no connection, and does not refuse it either.
type silentServer struct{ driver.Connector }

func (silentServer) Connect(ctx context.Context) (driver.Conn, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestScrapeOfSilentDatabasesEndsBeforePrometheusGivesUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := sql.OpenDB(silentServer{})
		defer db.Close()
		e := &exposition{pool: func(place) (*sql.DB, error) { return db, nil }, registry: prometheus.NewRegistry(), errOut: io.Discard}
		defer e.close()
		provider, err := e.newProvider(nil)
		succeeds(t, err)
		succeeds(t, e.add(provider, "", []store{{set: dialect.SetOutbox, name: "orders"}, {set: dialect.SetInbox}, {set: dialect.SetLog}}, time.Second))
		began, w := time.Now(), httptest.NewRecorder()
		e.handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
		if took := time.Since(began); took > 8*time.Second { // Prometheus waits for 10
			t.Errorf("a scrape took %v", took)
		}
		wantText(t, w.Body.String(), `seambus_outbox_reader_up{outbox="orders"} 0`, "seambus_inbox_reader_up 0")
		_, err = e.refresh(t.Context())
		wantText(t, fmt.Sprint(err), "outbox orders cannot be read: ", "inbox cannot be read: ")
	})
}

// Many scrapes, from one process or from several, do not put a load on the database.
func TestConcurrentScrapesReadTheDatabaseOnce(t *testing.T) {
	t.Parallel()
	d := dialecttest.SQLite(t)
	d.Migrated(t, dialect.SetOutbox)
	var e *exporter
	await.That(t, "the only read of an exporter succeeds", func() bool { // on a slow machine it may time out
		e = serveMetrics(t, d, "--every", "1h")
		_, text := e.ask("/metrics")
		return strings.Contains(text, `seambus_outbox_unpublished{outbox="seambus"} 0`)
	})
	var wg sync.WaitGroup
	var busy atomic.Int64
	for range 8 {
		wg.Go(func() {
			for range 10 {
				switch code, text := e.ask("/metrics"); {
				case code == http.StatusServiceUnavailable:
					busy.Add(1)
				case !strings.Contains(text, `seambus_outbox_unpublished{outbox="seambus"} 0`):
					t.Errorf("%d %s", code, text)
				}
			}
		})
	}
	wg.Wait()
	t.Logf("%d of 80 scrapes were refused as too many at once", busy.Load())
}

// No request can change anything, so the server needs no token.
func TestMetricsServerRefusesChanges(t *testing.T) {
	t.Parallel()
	e := serveMetrics(t, dialecttest.SQLite(t))
	for _, method := range []string{http.MethodPost, http.MethodPut, http.MethodDelete, http.MethodPatch} {
		for _, path := range []string{"/metrics", "/healthz", "/readyz"} {
			req, err := http.NewRequestWithContext(t.Context(), method, e.base+path, nil)
			if err != nil {
				t.Fatal(err)
			}
			resp, err := e.client.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			if err := resp.Body.Close(); err != nil || resp.StatusCode != http.StatusMethodNotAllowed {
				t.Errorf("%s %s: status %d, %v", method, path, resp.StatusCode, err)
			}
		}
	}
}

func TestMetricsRefusals(t *testing.T) {
	t.Parallel()
	d := dialecttest.SQLite(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for want, args := range map[string][]string{
		"choose another address": {"--listen", l.Addr().String()},
		"want host:port":         {"--listen", "9464"},
		"want 1s or more":        {"--every", "1ms"},
		"--prefix":               {"--prefix", "Seambus; DROP"},
		"outbox other":           {"--prefix", "other_"},
	} {
		code, _, errOut := call(t, slices.Concat([]string{"metrics"}, flagsOf(t, d), args)...)
		if code == exitOK || strings.Count(errOut, want) != 1 {
			t.Errorf("%v: exit %d, want %q once: %s", args, code, want, errOut)
		}
	}
}

// wire is a connection to a server that can be cut, or hang.
type wire struct {
	address, to string
	mu          sync.Mutex
	conns       map[net.Conn]bool
	state       string
}

func newWire(t *testing.T, to string) *wire {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	w := &wire{address: l.Addr().String(), to: to, conns: make(map[net.Conn]bool)}
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			wg.Go(func() { w.pass(in) })
		}
	})
	t.Cleanup(func() {
		_ = l.Close()
		w.cut()
		wg.Wait()
	})
	return w
}

// pass copies in both directions. While the wire hangs, it accepts connections and forwards
// nothing.
func (w *wire) pass(in net.Conn) {
	if w.is("cut") {
		_ = in.Close()
		return
	}
	out, err := net.Dial("tcp", w.to)
	if err != nil || !w.keep(in, out) {
		_ = in.Close()
		if err == nil {
			_ = out.Close()
		}
		return
	}
	var wg sync.WaitGroup
	for from, to := range map[net.Conn]net.Conn{in: out, out: in} {
		wg.Go(func() {
			buf := make([]byte, 32<<10)
			for {
				n, err := from.Read(buf)
				if w.is("hangs") {
					n = 0 // dropped
				}
				if _, werr := to.Write(buf[:n]); errors.Join(err, werr) != nil {
					_, _ = in.Close(), out.Close()
					return
				}
			}
		})
	}
	wg.Wait()
}

func (w *wire) is(state string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.state == state
}

func (w *wire) keep(conns ...net.Conn) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range conns {
		w.conns[c] = true
	}
	return w.state != "cut"
}

func (w *wire) become(state string, drop bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.state = state
	for c := range w.conns {
		if drop {
			_ = c.Close()
			delete(w.conns, c)
		}
	}
}

func (w *wire) cut()  { w.become("cut", true) }
func (w *wire) hang() { w.become("hangs", false) }
func (w *wire) heal() { w.become("", true) }
