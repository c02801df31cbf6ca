package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// world is what surrounds the application: its users, and the systems that its jobs call. It keeps
// the effects that the users expect, and those that the calls have had.
type world struct {
	t   *testing.T
	web func(*http.Request) *http.Response

	mu        sync.Mutex
	offline   bool
	keys      map[string]bool      // idempotency keys of the calls that have had an effect
	readyAt   map[string]time.Time // by video
	got, want map[string][]string  // effects in their order, by what they concern
}

func newWorld(t *testing.T) *world {
	return &world{t: t, keys: map[string]bool{}, readyAt: map[string]time.Time{}, got: map[string][]string{}, want: map[string][]string{}}
}

// ask sends a request such as "GET /balances/acme", and returns the answer.
func (w *world) ask(format string, args ...any) string {
	w.t.Helper()
	method, path, _ := strings.Cut(fmt.Sprintf(format, args...), " ")
	req, err := http.NewRequest(method, path, nil)
	must(w.t, err)
	res := w.web(req)
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil || method != http.MethodGet && res.StatusCode != http.StatusAccepted {
		w.t.Fatalf("%s %s: %d %s %v", method, path, res.StatusCode, body, err)
	}
	return strings.TrimSpace(string(body))
}

func (w *world) expect(of string, effects ...string) { w.want[of] = append(w.want[of], effects...) }

// order asks for mails, a batch, webhooks, an export, and a video that needs the given time.
func (w *world) order(id string, video time.Duration) {
	for range 2 { // as a client that got no answer
		w.ask("POST /newsletters/%s?to=ann-%[1]s&to=busy-%[1]s", id)
	}
	w.expect("mail to ann-"+id, "news")
	w.expect("mail to busy-"+id, "news")
	w.expect("newsletter "+id, "0 missing")
	w.ask("POST /passwords/cem-%s", id)
	w.expect("mail to cem-"+id, "your password")
	w.webhooks("acme", id, "placed", "paid")
	w.ask("POST /exports/%s", id)
	w.expect("export "+id, "1", "2", "3")
	w.locked(func() { w.readyAt[id] = time.Now().Add(video) })
	w.ask("POST /videos/%s", id)
	w.expect("video "+id, "fetched")
}

func (w *world) webhooks(tenant, order string, states ...string) {
	for _, state := range states {
		w.ask("POST /webhooks/%s/%s/%s", tenant, order, state)
	}
	w.expect("webhook "+tenant+"/"+order, states...)
}

func (w *world) locked(fn func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	fn()
}

// RoundTrip is the network in virtual time.
func (w *world) RoundTrip(r *http.Request) (*http.Response, error) {
	var offline bool
	if w.locked(func() { offline = w.offline }); offline {
		return nil, errors.New("network is unreachable")
	}
	return serve(w, r), nil
}

func serve(h http.Handler, r *http.Request) *http.Response {
	res := httptest.NewRecorder()
	h.ServeHTTP(res, r)
	return res.Result()
}

// ServeHTTP answers the call of a job. A repeated idempotency key has no effect.
func (w *world) ServeHTTP(res http.ResponseWriter, r *http.Request) {
	var job struct {
		MailDue
		WebhookDue
		IndexDue
		ReportDue
		PageDue
		PollDue
	}
	if err := json.NewDecoder(r.Body).Decode(&job); err != nil {
		res.WriteHeader(http.StatusInternalServerError)
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	key := r.Header.Get("Idempotency-Key")
	done, tried := w.keys[key]
	w.keys[key] = done
	effect := func(of, what string) {
		if !done {
			w.keys[key], w.got[of] = true, append(w.got[of], what)
		}
		_, _ = io.WriteString(res, "file")
	}
	switch {
	case job.To == "invalid", job.Tenant == "dead":
		res.WriteHeader(http.StatusBadRequest)
	case strings.HasPrefix(job.To, "busy") && !tried:
		res.Header().Set("Retry-After", "1")
		res.WriteHeader(http.StatusTooManyRequests)
	case job.To == "editor":
		newsletter, missing, _ := strings.Cut(job.Subject, ": ")
		effect(newsletter, missing)
	case job.To != "":
		effect("mail to "+job.To, job.Subject)
	case job.Tenant != "":
		effect("webhook "+job.Tenant+"/"+job.Order, job.State)
	case job.Document != "":
		effect("document "+job.Document, "indexed")
	case job.Schedule != "":
		effect("report "+job.Schedule, time.Unix(job.Due, 0).UTC().Format(time.DateTime))
	case job.Export != "":
		effect("export "+job.Export, fmt.Sprint(job.Page))
	case !time.Now().Before(w.readyAt[job.Video]):
		effect("video "+job.Video, "fetched")
	}
}

// compare returns an error for each effect that is missing, repeated, out of order or not expected.
func (w *world) compare() (err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	all := maps.Clone(w.want)
	maps.Copy(all, w.got)
	for _, of := range slices.Sorted(maps.Keys(all)) {
		if !slices.Equal(w.got[of], w.want[of]) {
			err = errors.Join(err, fmt.Errorf("%s: %q, want %q", of, w.got[of], w.want[of]))
		}
	}
	return err
}

func (w *world) shows(path, want string) error {
	if got := w.ask("GET %s", path); got != want {
		return fmt.Errorf("%s shows %s, want %s", path, got, want)
	}
	return nil
}

const completeExport = `{"State":"complete","Done":3,"Result":"file"}`
