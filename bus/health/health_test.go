package health_test

import (
	"context"
	"database/sql/driver"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/health"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type placed struct{ OrderID int64 }

func (placed) EventType() string      { return "order.placed" }
func (e placed) PartitionKey() string { return fmt.Sprint(e.OrderID) }

type body struct {
	Status   string
	Problems []struct {
		Part, Error string
		Blocks      bool
	}
}

// ask returns the answer and its parts that have a problem.
func ask(t *testing.T, h http.Handler, path string, want int) (body, []string) {
	t.Helper()
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
	var b body
	if err := json.Unmarshal(w.Body.Bytes(), &b); err != nil || w.Code != want {
		t.Errorf("%s answers %d, %v, want %d: %s", path, w.Code, err, want, w.Body)
	}
	var parts []string
	for _, p := range b.Problems {
		parts = append(parts, p.Part)
	}
	return b, parts
}

// late matches a check that has missed its deadline, whether or not it has returned.
var late = regexp.MustCompile(`health check timed out|deadline exceeded`)

// patient repeats a request as long as a component does not answer in time. On a busy test machine
// this can happen although the component works.
func patient(b *bus.Bus) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for {
			var log await.Buffer
			answer := httptest.NewRecorder()
			health.Public(b, slog.New(slog.NewTextHandler(&log, nil))).ServeHTTP(answer, r)
			if !late.MatchString(log.String()) {
				w.WriteHeader(answer.Code)
				_, _ = w.Write(answer.Body.Bytes())
				return
			}
		}
	})
}

// The test checks the answers before Run, while the bus is healthy, while a subscription is paused,
// after Run, and after databases and broker were closed.
func TestAnswersSayWhatIsWrong(t *testing.T) {
	t.Parallel()
	boxDB, inDB := dialecttest.SQLite(t).Open(t), dialecttest.SQLite(t).Open(t)
	tr, topic := memory.New(), event.NewTopic("orders", placed{})
	box, err := outbox.New(boxDB, tr)
	if err != nil {
		t.Fatal(err)
	}
	in, err := inbox.New(inDB)
	if err != nil {
		t.Fatal(err)
	}
	b, err := bus.New(tr, bus.WithOutbox(box), bus.WithInbox(in))
	if err != nil {
		t.Fatal(err)
	}
	bus.Handle(b, topic, "billing", func(context.Context, placed) error { return nil })
	h := patient(b)

	ask(t, h, health.LivePath, http.StatusOK)
	if _, parts := ask(t, h, health.ReadyPath, http.StatusServiceUnavailable); !slices.Equal(parts, []string{"bus"}) {
		t.Errorf("before Run the problems are %v", parts)
	}

	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- b.Run(ctx) }()
	<-b.Ready()
	if a, parts := ask(t, h, health.ReadyPath, http.StatusOK); a.Status != "ok" || len(parts) != 0 {
		t.Errorf("healthy: %+v", a)
	}
	if err := b.Pause(topic, "billing"); err != nil {
		t.Fatal(err)
	}
	if a, parts := ask(t, h, health.ReadyPath, http.StatusOK); a.Status != "degraded" || !slices.Equal(parts, []string{"subscription orders/billing"}) {
		t.Errorf("paused: %+v", a)
	}
	if err := b.Resume(topic, "billing"); err != nil {
		t.Fatal(err)
	}

	cancel()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	if a, _ := ask(t, h, health.LivePath, http.StatusServiceUnavailable); a.Status != "failing" {
		t.Errorf("ended: %+v", a)
	}
	for _, c := range []interface{ Close() error }{inDB, boxDB, tr} {
		if err := c.Close(); err != nil {
			t.Fatal(err)
		}
	}
	a, parts := ask(t, h, health.ReadyPath, http.StatusServiceUnavailable)
	if want := []string{"bus", "transport memory", "outbox seambus", "inbox"}; !slices.Equal(parts, want) {
		t.Errorf("all broken: %v, want %v", parts, want)
	}
	for _, p := range a.Problems {
		if blocks := p.Part != "transport memory"; p.Blocks != blocks || p.Error != "" {
			t.Errorf("%+v, want blocks = %v and no text", p, blocks)
		}
	}
}

// hanging is a broker that ignores the end of a context.
type hanging struct {
	*memory.Transport
	until chan struct{}
}

func (h hanging) Ping(context.Context) error {
	<-h.until
	return nil
}

// The default timeout of a Kubernetes probe is one second.
func TestReadinessIsAnsweredWithinASecond(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tr := hanging{memory.New(), make(chan struct{})}
		defer close(tr.until)
		b, err := bus.New(tr)
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		got, parts := ask(t, health.Handler(b), health.ReadyPath, http.StatusServiceUnavailable)
		if text := fmt.Sprint(got); late.MatchString(text) {
			t.Errorf("the answer has an error's text: %s", text)
		}
		if took := time.Since(began); took >= time.Second || !slices.Contains(parts, "transport memory") {
			t.Errorf("answered after %v: %v", took, parts)
		}
	})
}

// likePgx answers a ping that is cancelled as the driver of pgx does.
type likePgx struct{ *memory.Transport }

func (likePgx) Ping(ctx context.Context) error {
	<-ctx.Done()
	return driver.ErrBadConn
}

func TestPingThatWasCutOffSaysThatItWasLate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, err := bus.New(likePgx{memory.New()})
		if err != nil {
			t.Fatal(err)
		}
		var log await.Buffer
		_, parts := ask(t, health.Public(b, slog.New(slog.NewTextHandler(&log, nil))), health.ReadyPath, http.StatusServiceUnavailable)
		if !slices.Contains(parts, "transport memory") || !late.MatchString(log.String()) {
			t.Errorf("got %q, and the log:\n%s", parts, log.String())
		}
	})
}

// If the broker is unavailable and rows wait for it, the service is degraded, not unready.
func TestBrokerAwayIsDegraded(t *testing.T) {
	t.Parallel()
	db := dialecttest.SQLite(t).Open(t)
	tr, topic := memory.New(), event.NewTopic("orders", placed{})
	box, err := outbox.New(db, tr, outbox.WithOptionalTx())
	if err != nil {
		t.Fatal(err)
	}
	b, err := bus.New(tr, bus.WithOutbox(box))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- b.Run(ctx) }()
	<-b.Ready()
	if err := tr.Close(); err != nil {
		t.Fatal(err)
	}
	if err := box.Record(ctx, db, topic, placed{OrderID: 1}); err != nil {
		t.Fatal(err)
	}
	box.Committed()
	await.That(t, "the relay pauses", func() bool { return box.Stats().Paused })
	await.That(t, "the row has an age", func() bool { age, _ := box.Age(ctx); return age > 0 }) // SQLite's clock is coarse
	a, parts := ask(t, patient(b), health.ReadyPath, http.StatusOK)
	if a.Status != "degraded" || !slices.Equal(parts, []string{"transport memory"}) {
		t.Errorf("broker away: %+v", a)
	}
	cancel()
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// stalledTwice is a transport of which two kinds of calls fail.
type stalledTwice struct{ transport.Transport }

func (stalledTwice) Incidents() []transport.Incident {
	return []transport.Incident{{Kind: transport.Stall, Err: errors.New("cannot read")}, {Kind: transport.Stall, Err: errors.New("cannot renew")}}
}

func TestPublicAnswerNamesAPartOnceAndLogsEachOfItsProblems(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		broker := memory.New()
		defer broker.Close()
		b, err := bus.New(stalledTwice{broker})
		if err != nil {
			t.Fatal(err)
		}
		var log await.Buffer
		h := health.Public(b, slog.New(slog.NewTextHandler(&log, nil)))
		for range 2 {
			if _, parts := ask(t, h, health.ReadyPath, http.StatusServiceUnavailable); !slices.Equal(parts, []string{"bus", "transport memory"}) {
				t.Errorf("the answer names %q", parts)
			}
		}
		if strings.Count(log.String(), "cannot read") != 1 || strings.Count(log.String(), "cannot renew") != 1 {
			t.Errorf("want each problem once in the log:\n%s", log.String())
		}
	})
}
