package watchers

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
)

const (
	queueLength  = 256              // how many events a browser may be behind
	writeTimeout = 5 * time.Second  // for each write to a browser
	pingInterval = 15 * time.Second // proxies close a connection that stays idle
)

// Stream is an HTTP handler that sends events to browsers, as server-sent events with JSON.
//
// A connected browser misses no event. If it is too slow, or if the process may have missed an
// event, Stream disconnects it. Its EventSource then connects again, and the page should load its
// data at each "open" event.
//
// Each browser gets all events with all their fields, also from an encrypted topic. Stream does
// not check who asks, and does not limit the number of browsers.
type Stream struct {
	ready, stopping <-chan struct{}
	browsers        sync.Map // the keys are of type *browser
}

type browser struct {
	queue      chan string
	disconnect context.CancelFunc
}

// NewStream returns a stream of the topic's events of type E. Call it before the bus runs. Pass
// App.Stopping as stopping, or the open streams delay each shutdown until drain_timeout.
func NewStream[E event.Event](b *bus.Bus, topic *event.Topic, stopping <-chan struct{}) *Stream {
	s := &Stream{ready: b.Ready(), stopping: stopping}
	bus.Watch(b, topic, func(ctx context.Context, e E) { s.enqueue(ctx, e) }, bus.OnMissed(s.disconnectAll))
	return s
}

func (s *Stream) enqueue(ctx context.Context, e event.Event) {
	data, err := json.Marshal(e) // its result has no line break
	if err != nil {
		slog.ErrorContext(ctx, "event not sent to browsers", "type", e.EventType(), "error", err)
		s.disconnectAll(ctx)
		return
	}
	text := "data: " + string(data) + "\n\n"
	for key := range s.browsers.Range {
		b := key.(*browser)
		select {
		case b.queue <- text:
		default: // waiting for a slow browser would delay all watchers of the topic
			b.disconnect()
		}
	}
}

func (s *Stream) disconnectAll(context.Context) {
	for key := range s.browsers.Range {
		key.(*browser).disconnect()
	}
}

// ServeHTTP sends events until the browser is disconnected or the service stops.
func (s *Stream) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ctx, disconnect := context.WithCancel(r.Context())
	defer disconnect()
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Accel-Buffering", "no") // otherwise nginx keeps events back
	out := http.NewResponseController(w)
	_ = out.SetWriteDeadline(time.Time{})                                     // the server's WriteTimeout must not end the stream
	defer func() { _ = out.SetWriteDeadline(time.Now().Add(writeTimeout)) }() // for the end of the response

	// The page loads its data when the headers arrive. From then on it must get each event, so the
	// bus must be ready and the browser must be in the list. The request waits for this, because an
	// EventSource does not connect again after the status 503.
	select {
	case <-s.ready:
	case <-ctx.Done():
		return
	case <-s.stopping:
		return
	}
	b := &browser{queue: make(chan string, queueLength), disconnect: disconnect}
	s.browsers.Store(b, nil)
	defer s.browsers.Delete(b)

	const ping = ":\n\n" // a comment, which browsers ignore
	for text := ping; ctx.Err() == nil && send(ctx, w, text); {
		select {
		case text = <-b.queue:
		case <-time.After(pingInterval):
			text = ping
		case <-ctx.Done():
			return
		case <-s.stopping:
			return
		}
	}
}

// send reports whether text was written in time.
func send(ctx context.Context, w http.ResponseWriter, text string) bool {
	out := http.NewResponseController(w)
	err := out.SetWriteDeadline(time.Now().Add(writeTimeout))
	if err == nil {
		_, err = io.WriteString(w, text)
	}
	if err == nil {
		err = out.Flush()
	}
	if err == nil {
		err = out.SetWriteDeadline(time.Time{}) // on HTTP/2 it would also end an idle stream
	}
	if errors.Is(err, http.ErrNotSupported) {
		slog.ErrorContext(ctx, "cannot stream events: give each wrapper of http.ResponseWriter a method Unwrap")
	}
	return err == nil
}
