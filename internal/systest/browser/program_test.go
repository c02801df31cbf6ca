//go:build browser

package browser_test

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/seambus/seambus/internal/testkit/await"
)

const exampleToken = "a-token-for-the-tests"

// exampleDir gets the program of examples/notifications. TestMain creates and removes it.
var exampleDir string

var buildExample = sync.OnceValues(func() (string, error) {
	path := filepath.Join(exampleDir, "notifications")
	build := exec.Command("go", "build", "-o", path, "./examples/notifications")
	build.Dir = "../../.."
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%w: %s", err, out)
	}
	return path, nil
})

// program is a process of examples/notifications in which only the test creates orders. The
// browser reaches it through a proxy, which can interrupt the stream of events.
type program struct {
	t       *testing.T
	url     string // of the proxy
	direct  atomic.Pointer[url.URL]
	client  *http.Client
	proxy   *httptest.Server
	offline atomic.Bool

	streams, snapshots atomic.Int64
	drop               atomic.Pointer[func()] // ends the latest stream
}

var announced = regexp.MustCompile(`orders, live: (\S+)/\n`)

func start(t *testing.T) *program {
	t.Helper()
	chromium.started(t) // skips the test before it builds anything
	p := &program{t: t, client: &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}}
	p.launch()
	p.proxy = httptest.NewServer(p)
	p.url = p.proxy.URL + "/"
	t.Cleanup(func() {
		p.cut()
		p.proxy.Close()
	})
	return p
}

// launch starts a process with new databases. The proxy sends later requests to it.
func (p *program) launch() {
	t := p.t
	t.Helper()
	path, err := buildExample()
	must(t, err)
	cmd, log := exec.Command(path, "--listen", "127.0.0.1:0", "--pace", "0"), new(await.Buffer)
	cmd.Env = append(os.Environ(), "NOTIFICATIONS_TOKEN="+exampleToken)
	cmd.Stderr = log
	must(t, cmd.Start())
	t.Cleanup(func() {
		if err := errors.Join(cmd.Process.Signal(os.Interrupt), cmd.Wait()); err != nil || t.Failed() {
			t.Errorf("the program ended with %v:\n%s", err, log)
		}
	})
	await.That(t, "the program listens", func() bool { return announced.MatchString(log.String()) })
	direct, err := url.Parse(announced.FindStringSubmatch(log.String())[1])
	must(t, err)
	p.direct.Store(direct)
}

func (p *program) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case p.offline.Load():
		panic(http.ErrAbortHandler)
	case r.URL.Path == "/events":
		p.stream(w, r)
	default:
		proxy := httputil.NewSingleHostReverseProxy(p.direct.Load())
		proxy.Transport = p.client.Transport
		proxy.ServeHTTP(w, r)
	}
}

var errDropped = errors.New("dropped")

// stream forwards whole events, and counts the snapshots among them.
func (p *program) stream(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)
	ended := make(chan struct{})
	defer close(ended)
	p.drop.Store(new(func() { cancel(errDropped); <-ended }))
	forward := r.Clone(ctx)
	forward.RequestURI = ""
	forward.URL = p.direct.Load().ResolveReference(r.URL)
	res, err := p.client.Do(forward)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	defer res.Body.Close()
	p.streams.Add(1)
	w.Header().Set("Content-Type", res.Header.Get("Content-Type"))
	w.WriteHeader(res.StatusCode)
	event := ""
	for lines := bufio.NewScanner(res.Body); lines.Scan(); {
		event += lines.Text() + "\n"
		if lines.Text() != "" {
			continue
		}
		if strings.HasPrefix(event, "event: snapshot\n") {
			p.snapshots.Add(1)
		}
		fmt.Fprint(w, event)
		w.(http.Flusher).Flush()
		event = ""
	}
	if errors.Is(context.Cause(ctx), errDropped) {
		fmt.Fprint(w, "event: resume\ndata: {}\n\n")
	}
}

// dropBrowser ends the stream as the program does for a browser that reads too slowly.
func (p *program) dropBrowser() { (*p.drop.Load())() }

// cut closes all connections, and refuses requests until restore is called.
func (p *program) cut() {
	p.offline.Store(true)
	p.proxy.CloseClientConnections()
}

func (p *program) restore() { p.offline.Store(false) }

// wantResumed checks that only the first stream had a snapshot, and that n streams followed.
func (p *program) wantResumed(n int64) {
	p.t.Helper()
	if streams, snapshots := p.streams.Load(), p.snapshots.Load(); snapshots != 1 || streams != n+1 {
		p.t.Errorf("%d streams with %d snapshots, want one fresh and %d resumed", streams, snapshots, n)
	}
}

type order struct {
	ID int64 `json:"orderId"`
}

func (p *program) place() order {
	p.t.Helper()
	return p.post("/orders", "{}")
}

func (p *program) move(id int64, to string) {
	p.t.Helper()
	p.post(fmt.Sprintf("/orders/%d/status", id), fmt.Sprintf(`{"status":%q}`, to))
}

func (p *program) post(path, body string) (o order) {
	p.t.Helper()
	r, err := http.NewRequestWithContext(p.t.Context(), http.MethodPost, p.direct.Load().String()+path, strings.NewReader(body))
	must(p.t, err)
	r.Header = http.Header{"Authorization": {"Bearer " + exampleToken}, "Idempotency-Key": {rand.Text()}, "Content-Type": {"application/json"}}
	res, err := p.client.Do(r)
	must(p.t, err)
	defer res.Body.Close()
	if res.StatusCode >= http.StatusMultipleChoices {
		p.t.Fatalf("%s: %s", path, res.Status)
	}
	must(p.t, json.NewDecoder(res.Body).Decode(&o))
	return o
}
