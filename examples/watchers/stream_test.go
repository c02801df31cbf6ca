package watchers_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/examples/watchers"
	"github.com/seambus/seambus/internal/testkit/await"
)

// browser is the connection of a browser. Like one of HTTP/2, it fails after any deadline has passed.
type browser struct {
	await.Buffer // what was flushed
	unflushed    []byte
	deadline     time.Time
	expired      bool
	readDelay    time.Duration // of each write but the first
	leave        context.CancelFunc
	ended        chan struct{}
}

func (*browser) Header() http.Header { return http.Header{} }
func (*browser) WriteHeader(int)     {}

func (b *browser) SetWriteDeadline(at time.Time) error {
	b.expired = b.expired || !b.deadline.IsZero() && time.Now().After(b.deadline)
	b.deadline = at
	return nil
}

func (b *browser) Write(p []byte) (int, error) {
	b.unflushed = append(b.unflushed, p...)
	return len(p), nil
}

func (b *browser) FlushError() error {
	var timeout <-chan time.Time
	if !b.deadline.IsZero() {
		timeout = time.After(time.Until(b.deadline))
	}
	if b.readDelay > 0 && b.String() != "" {
		select {
		case <-time.After(b.readDelay):
		case <-timeout:
			b.expired = true
		}
	}
	if b.expired {
		return os.ErrDeadlineExceeded
	}
	_, err := b.Buffer.Write(b.unflushed)
	b.unflushed = nil
	return err
}

type streamed struct {
	*bustest.Kit
	t        *testing.T
	stream   *watchers.Stream
	stopping chan struct{}
}

func withStream(t *testing.T, test func(s *streamed)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &streamed{Kit: bustest.New(t, bustest.WithConfig("testdata/seambus.yaml")), t: t, stopping: make(chan struct{})}
		s.stream = watchers.NewStream[PriceChanged](s.Bus(), Prices, s.stopping)
		test(s)
	})
}

// connect is a request to a server with a WriteTimeout of ten seconds.
func (s *streamed) connect(readDelay time.Duration) *browser {
	ctx, leave := context.WithCancel(s.t.Context())
	b := &browser{deadline: time.Now().Add(10 * time.Second), readDelay: readDelay, leave: leave, ended: make(chan struct{})}
	go func() {
		defer close(b.ended)
		s.stream.ServeHTTP(b, httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil))
	}()
	s.t.Cleanup(func() { <-b.ended })
	synctest.Wait()
	return b
}

func (s *streamed) change(n int) {
	for i := range n {
		s.Publish(Prices, PriceChanged{SKU: fmt.Sprint(i)})
	}
	s.Settle()
}

func (s *streamed) want(b *browser, events int, connected bool) {
	s.t.Helper()
	synctest.Wait()
	isConnected := true
	select {
	case <-b.ended:
		isConnected = false
	default:
	}
	if got := strings.Count(b.String(), "data: "); got != events || isConnected != connected {
		s.t.Errorf("%d events, connected: %t; want %d, %t", got, isConnected, events, connected)
	}
}

func TestStreamOpensOnlyWhenTheBusIsReady(t *testing.T) {
	withStream(t, func(s *streamed) {
		b := s.connect(0)
		<-time.After(time.Minute)
		if b.String() != "" {
			s.t.Error("the stream is open, but the watcher does not get events yet")
		}
		s.Start()
		s.change(1)
		s.want(b, 1, true)
	})
}

func TestIdleStreamStaysOpenAndSendsPings(t *testing.T) {
	withStream(t, func(s *streamed) {
		s.Start()
		b := s.connect(0)
		<-time.After(61 * time.Second)
		synctest.Wait()
		if got, want := b.String(), strings.Repeat(":\n\n", 5); got != want {
			s.t.Errorf("got %q, want %q", got, want)
		}
		s.change(1)
		s.want(b, 1, true)
	})
}

func TestSlowBrowserIsDisconnectedAndDelaysNoOther(t *testing.T) {
	withStream(t, func(s *streamed) {
		s.Start()
		quick, slow := s.connect(0), s.connect(4*time.Second)
		s.change(130)
		s.change(130)
		s.want(quick, 260, true)
		<-time.After(5 * time.Second)
		s.want(slow, 1, false)
	})
}

func TestBrowserThatReadsNothingIsDisconnectedAfterFiveSeconds(t *testing.T) {
	withStream(t, func(s *streamed) {
		s.Start()
		b := s.connect(time.Hour)
		s.change(1)
		<-time.After(4 * time.Second)
		s.want(b, 0, true)
		<-time.After(2 * time.Second)
		s.want(b, 0, false)
	})
}

func TestBrowsersAreDisconnectedAfterAMissedEvent(t *testing.T) {
	withStream(t, func(s *streamed) {
		s.Start()
		b := s.connect(0)
		s.Publish(newerPrices, priceRemoved{})
		s.Settle()
		s.want(b, 0, false)

		b = s.connect(0)
		s.change(1)
		s.want(b, 1, true)
	})
}

func TestStreamEndsWhenItsBrowserLeavesOrTheServiceStops(t *testing.T) {
	for _, ready := range []bool{false, true} {
		t.Run(fmt.Sprint("ready=", ready), func(t *testing.T) {
			withStream(t, func(s *streamed) {
				if ready {
					s.Start()
				}
				leaves, stays := s.connect(0), s.connect(0)
				leaves.leave()
				s.want(leaves, 0, false)
				s.want(stays, 0, true)
				close(s.stopping)
				s.want(stays, 0, false)
			})
		})
	}
}
