package seambus

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/flow/shutdown"
	"github.com/seambus/seambus/internal/testkit/await"
)

// pipes is a listener without a port, so that the server runs in virtual time.
type pipes struct {
	conns   chan net.Conn
	closed  chan struct{}
	closing sync.Once
}

func (p *pipes) Addr() net.Addr { return new(net.TCPAddr) }

func (p *pipes) Close() error {
	p.closing.Do(func() { close(p.closed) })
	return nil
}

func (p *pipes) Accept() (net.Conn, error) {
	select {
	case c := <-p.conns:
		return c, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p *pipes) dial(context.Context, string, string) (net.Conn, error) {
	client, server := net.Pipe()
	select {
	case p.conns <- server:
		return client, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

// reply is what a client got. It is zero if the client got no answer.
type reply struct {
	status int
	closes bool // the connection is not used again
}

// serveOnPipes starts a server whose path /hang never answers, and whose path /stream answers a second after the stop.
func serveOnPipes(t *testing.T) (get func(path string) reply, stop func(), ended chan error) {
	return serveBeside(t, new(http.Server), func(context.Context) error { return nil })
}

func serveBeside(t *testing.T, web *http.Server, stopBus func(context.Context) error) (get func(path string) reply, stop func(), ended chan error) {
	log, nothing := slog.New(slog.DiscardHandler), func() error { return nil }
	var first sync.Once // as on a bus, the first deadline counts
	check := func(context.Context) error { return nil }
	owner := shutdown.New(shutdown.Parts{Check: check, AwaitPublished: func(context.Context) func() error { return nothing }, Close: nothing, DrainTimeout: 30 * time.Second, Log: log, Bus: shutdown.Bus{
		Run:          func(ctx context.Context) error { <-ctx.Done(); return nil },
		Shutdown:     func(ctx context.Context) (err error) { first.Do(func() { err = stopBus(ctx) }); return err },
		LastRun:      func(context.Context) {},
		StopCopiers:  nothing,
		StopWatchers: nothing,
		DrainTimeout: 30 * time.Second,
	}})
	front := &frontend{stop: owner, health: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), log: log}
	web.Handler = http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/hang":
			<-r.Context().Done()
		case "/stream":
			<-owner.Stopping()
			await.Work(time.Second) // its last message
		}
	})
	listener := &pipes{conns: make(chan net.Conn), closed: make(chan struct{})}
	ctx, stop := context.WithCancel(t.Context())
	ended = make(chan error, 1)
	serve := func(ctx context.Context) error { return front.serve(ctx, web, listener) }
	go func() { ended <- owner.Run(ctx, shutdown.Plan{Serve: serve, Service: true}) }()
	client := &http.Client{Transport: &http.Transport{DialContext: listener.dial}}
	t.Cleanup(client.CloseIdleConnections)
	return func(path string) reply {
		answer, err := client.Get("http://shop" + path)
		if err != nil {
			return reply{}
		}
		answer.Body.Close()
		return reply{answer.StatusCode, answer.Close}
	}, stop, ended
}

func TestStoppingServiceIsUnreadyBeforeItsPortCloses(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		get, stop, ended := serveOnPipes(t)
		if answer := get("/readyz"); answer != (reply{status: http.StatusOK}) {
			t.Fatalf("before the stop: %+v", answer)
		}
		stop()
		await.Virtual(5*time.Second - time.Millisecond)
		for path, want := range map[string]int{"/readyz": http.StatusServiceUnavailable, "/healthz": http.StatusOK, "/orders": http.StatusOK} {
			if answer := get(path); answer != (reply{want, true}) {
				t.Errorf("%s: %+v, want status %d on a connection that closes", path, answer, want)
			}
		}
		await.Virtual(time.Millisecond)
		if err := <-ended; err != nil || get("/orders") != (reply{}) {
			t.Errorf("the server returned %v, or its port is open", err)
		}
	})
}

// Some load balancers ask only /healthz.
func TestEitherProbeKeepsThePortOpenForFiveSeconds(t *testing.T) {
	t.Parallel()
	for _, probe := range []string{"/healthz", "/readyz"} {
		synctest.Test(t, func(t *testing.T) {
			get, stop, ended := serveOnPipes(t)
			get(probe)
			stop()
			await.Virtual(5*time.Second - time.Millisecond)
			if answer := get("/orders"); answer.status != http.StatusOK {
				t.Errorf("%s was asked, but a request within five seconds got %+v", probe, answer)
			}
			await.Virtual(time.Millisecond)
			synctest.Wait()
			if answer := get("/orders"); answer != (reply{}) {
				t.Errorf("%s was asked, and a request after five seconds got %+v", probe, answer)
			}
			if err := <-ended; err != nil {
				t.Error(err)
			}
		})
	}
}

func TestServiceWithoutAProbeStopsAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		get, stop, ended := serveOnPipes(t)
		get("/orders")
		began := time.Now()
		stop()
		if err := <-ended; err != nil || time.Since(began) > time.Second {
			t.Errorf("the server returned %v after %v", err, time.Since(began))
		}
	})
}

func TestRequestThatNeverEndsIsCutAfterTheDrainTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		get, stop, ended := serveOnPipes(t)
		go get("/hang")
		synctest.Wait()
		began := time.Now()
		stop()
		if err := <-ended; err == nil || !strings.Contains(err.Error(), "drain_timeout") || time.Since(began) != 30*time.Second {
			t.Errorf("the server returned %v after %v", err, time.Since(began))
		}
	})
}

func TestHandlersStopAtOnceAndShareTheDeadlineOfRequests(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var asked, deadline time.Time
		get, stop, ended := serveBeside(t, new(http.Server), func(ctx context.Context) error {
			asked = time.Now()
			deadline, _ = ctx.Deadline()
			return nil
		})
		get("/readyz")
		go get("/hang")
		synctest.Wait()
		began := time.Now()
		stop()
		<-ended
		if !asked.Equal(began) || !deadline.Equal(time.Now()) || deadline.Sub(began) != 35*time.Second {
			t.Errorf("the stop began at %v and ended at %v; the bus was stopped at %v, with the deadline %v", began, time.Now(), asked, deadline)
		}
	})
}

func TestStreamEndsWhenThePortCloses(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		get, stop, ended := serveOnPipes(t)
		get("/readyz")
		streamed := make(chan reply)
		go func() { streamed <- get("/stream") }()
		synctest.Wait()
		began := time.Now()
		stop()
		if answer := <-streamed; answer.status != http.StatusOK || time.Since(began) != 6*time.Second {
			t.Errorf("the stream ended with %+v after %v", answer, time.Since(began))
		}
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

func TestIdleConnectionClosesAfterTwoMinutesOrTheServersOwnLimit(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		own, idle   time.Duration
		connections int
	}{{0, 119 * time.Second, 1}, {0, 121 * time.Second, 2}, {time.Hour, 10 * time.Minute, 1}} {
		synctest.Test(t, func(t *testing.T) {
			opened := 0
			web := &http.Server{IdleTimeout: c.own, ConnContext: func(ctx context.Context, _ net.Conn) context.Context { opened++; return ctx }}
			get, stop, ended := serveBeside(t, web, func(context.Context) error { return nil })
			get("/orders")
			await.Virtual(c.idle)
			get("/orders")
			stop()
			if err := <-ended; err != nil || opened != c.connections {
				t.Errorf("IdleTimeout %v, idle for %v: got %v and %d connections, want %d", c.own, c.idle, err, opened, c.connections)
			}
		})
	}
}
