package main

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/examples/fulfillment/monolith"
	"github.com/seambus/seambus/examples/internal/web"
)

// The AWS client keeps idle connections that a test cannot close.
func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction("net/http.(*persistConn).readLoop"), goleak.IgnoreAnyFunction("net/http.(*persistConn).writeLoop"))
}

const testToken = "a token for the tests"

// program runs the whole program in this process. Only the test creates orders.
type program struct {
	*app
	net.Listener
	t    *testing.T
	addr string
	stop func()
}

func quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

func start(t *testing.T, o options) *program {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	a, closeAll, err := assemble(ctx, o, quiet())
	if err != nil {
		cancel()
		t.Fatal(err)
	}
	ln, err := web.Listen(ctx, o.listen)
	if err != nil {
		cancel()
		t.Fatal(err)
	}
	h, err := a.handler(testToken)
	if err != nil {
		cancel()
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- a.serve(ctx, ln, h) }()
	var stopped atomic.Bool
	p := &program{app: a, Listener: ln, t: t, addr: ln.Addr().String()}
	p.stop = func() {
		if stopped.Swap(true) {
			return
		}
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
		closeAll()
	}
	t.Cleanup(p.stop)
	return p
}

func (p *program) place() monolith.Order {
	p.t.Helper()
	res, err := p.monolith.Place(web.NewTrace(p.t.Context()), monolith.Request{Key: event.NewID()})
	if err != nil {
		p.t.Fatal(err)
	}
	return res.Order
}

func (p *program) move(id int64, to string) {
	p.t.Helper()
	if _, err := p.monolith.Move(web.NewTrace(p.t.Context()), monolith.Request{Key: event.NewID()}, id, to); err != nil {
		p.t.Fatal(err)
	}
}

func (p *program) get(path string) (status int, body string, h http.Header) {
	p.t.Helper()
	return p.ask(http.MethodGet, path)
}

func (p *program) ask(method, path string) (status int, body string, h http.Header) {
	p.t.Helper()
	r, err := http.NewRequestWithContext(p.t.Context(), method, "http://"+p.addr+path, nil)
	if err != nil {
		p.t.Fatal(err)
	}
	c := &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	res, err := c.Do(r)
	if err != nil {
		p.t.Fatal(err)
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err != nil {
		p.t.Fatal(err)
	}
	return res.StatusCode, string(text), res.Header
}
