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

	"github.com/seambus/seambus/internal/await"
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

// serveOnPipes starts a server whose path /hang never answers.
func serveOnPipes(t *testing.T) (get func(path string) reply, stop func(), ended chan error) {
	handler := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/hang" {
			<-r.Context().Done()
		}
	})
	s := &server{handler: handler, probes: handler, log: slog.New(slog.DiscardHandler), drain: 30 * time.Second}
	listener := &pipes{conns: make(chan net.Conn), closed: make(chan struct{})}
	ctx, stop := context.WithCancel(t.Context())
	ended = make(chan error, 1)
	go func() { ended <- s.run(ctx, listener) }()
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
		await.Virtual(unreadyFor - time.Millisecond)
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

func TestServiceWithoutAReadinessProbeStopsAtOnce(t *testing.T) {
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
