package live_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/seambus/seambus/examples/internal/web"
	"github.com/seambus/seambus/examples/notifications/board"
	"github.com/seambus/seambus/examples/notifications/live"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// serve returns a hub with a real HTTP server, and the server's address.
func serve(t *testing.T) (*live.Hub, string) {
	t.Helper()
	hub := live.NewHub()
	hub.Begin("E", nil, 0, nil)
	snapshot := func(context.Context) (board.Snapshot, error) { return board.Snapshot{Cards: []board.Card{}}, nil }
	ctx, cancel := context.WithCancel(t.Context())
	ln, err := web.Listen(ctx, ":0")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	ln = smallBuffers{ln}
	go func() { done <- web.Serve(ctx, ln, hub.Stream(snapshot), slog.New(slog.DiscardHandler), hub.Close) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return hub, ln.Addr().String()
}

// socketBuffer is so small that a few hundred events fill a connection. By default that takes megabytes.
const socketBuffer = 64 << 10

// smallBuffers limits what the system keeps for a client that does not read.
type smallBuffers struct{ net.Listener }

func (l smallBuffers) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return conn, conn.(*net.TCPConn).SetWriteBuffer(socketBuffer)
}

// message is one event of the stream.
type message struct{ name, id string }

// reader is a client that controls how much it reads.
type reader struct {
	t      *testing.T
	conn   net.Conn
	lines  *bufio.Reader
	status string
}

func connect(t *testing.T, addr, last string) *reader {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	if err := errors.Join(conn.SetDeadline(time.Now().Add(30*time.Second)), conn.(*net.TCPConn).SetReadBuffer(socketBuffer)); err != nil {
		t.Fatal(err)
	}
	// HTTP/1.0 has no chunked encoding.
	fmt.Fprintf(conn, "GET /events HTTP/1.0\r\nHost: localhost\r\nLast-Event-ID: %s\r\n\r\n", last)
	r := &reader{t: t, conn: conn, lines: bufio.NewReader(conn)}
	r.status, err = r.lines.ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	for line := ""; line != "\r\n"; {
		if line, err = r.lines.ReadString('\n'); err != nil {
			t.Fatal(err)
		}
	}
	return r
}

// next returns the next event, or an error if the stream has ended.
func (r *reader) next() (m message, err error) {
	for {
		line, err := r.lines.ReadString('\n')
		switch {
		case err != nil:
			return m, err
		case strings.HasPrefix(line, "event: "):
			m.name = strings.TrimSpace(line[7:])
		case strings.HasPrefix(line, "id: "):
			m.id = strings.TrimSpace(line[4:])
		case line == "\n" && m.name != "":
			return m, nil
		}
	}
}

// want reads n events and compares them.
func (r *reader) want(want ...message) {
	r.t.Helper()
	var got []message
	for range want {
		m, err := r.next()
		if err != nil {
			r.t.Fatalf("after %v: %v, want %v", got, err, want)
		}
		got = append(got, m)
	}
	if !slices.Equal(got, want) {
		r.t.Errorf("got %v, want %v", got, want)
	}
}

func changes(from, to int64) (all []board.Change) {
	for seq := from; seq <= to; seq++ {
		all = append(all, board.Change{Seq: seq, Order: 1000 + seq%7, Type: "order.status_changed", Status: "ready", EventID: strings.Repeat("e", 200)})
	}
	return all
}

func change(seq int64) message { return message{"change", fmt.Sprint("E-", seq)} }

func TestClientResumesExactlyWhereItWas(t *testing.T) {
	t.Parallel()
	hub, addr := serve(t)
	hub.Publish(changes(1, 5))
	first := connect(t, addr, "")
	first.want(message{"snapshot", "E-5"})
	hub.Publish(changes(6, 7))
	first.want(change(6), change(7))
	hub.Drop()
	first.want(message{"resume", ""})
	if _, err := first.next(); !errors.Is(err, io.EOF) {
		t.Errorf("the stream goes on after it was told to resume: %v", err)
	}
	hub.Publish(changes(8, 9))
	again := connect(t, addr, "E-7")
	again.want(change(8), change(9))
	hub.Publish(changes(10, 10))
	again.want(change(10))
	connect(t, addr, "E-0").want(change(1), change(2))
	if s := hub.Stats(); s.Fresh != 1 || s.Resumed != 2 || s.Dropped != 0 {
		t.Errorf("%+v", s)
	}
}

func TestClientThatCannotResumeGetsASnapshot(t *testing.T) {
	t.Parallel()
	hub, addr := serve(t)
	hub.Publish(changes(1, board.History+10))
	newest := fmt.Sprint("E-", board.History+10)
	for last, resumes := range map[string]bool{
		"":                                 false,
		"9":                                false,
		"E-x":                              false,
		"E-9":                              false, // 10 is not in the history any more
		"E-10":                             true,
		"another-20":                       false, // another database's number
		fmt.Sprint("E-", board.History+11): false, // a number that does not exist yet
	} {
		r := connect(t, addr, last)
		if resumes {
			r.want(change(11))
		} else {
			r.want(message{"snapshot", newest})
		}
	}
	hub.Publish(changes(board.History+11, board.History+11))
	connect(t, addr, newest).want(change(board.History + 11))
}

// A client that never reads fills only its own buffer. Then it is disconnected. The other clients
// are not affected, and the client can reconnect.
func TestClientThatNeverReadsIsDisconnected(t *testing.T) {
	t.Parallel()
	hub, addr := serve(t)
	stalled, lively := connect(t, addr, ""), connect(t, addr, "")
	stalled.want(message{"snapshot", "E-0"})
	lively.want(message{"snapshot", "E-0"})
	for seq := int64(0); hub.Stats().Clients > 1; {
		if seq > 3000 {
			t.Fatalf("it is still there after %d events", seq)
		}
		hub.Publish(changes(seq+1, seq+20))
		for range 20 { // the other client reads
			seq++
			lively.want(change(seq))
		}
	}
	if s := hub.Stats(); s.Dropped != 1 || s.Clients != 1 {
		t.Errorf("%+v, want one dropped and one left", s)
	}
	var last string
	for {
		m, err := stalled.next()
		if err != nil {
			break // disconnected
		}
		if m.id != "" {
			last = m.id
		}
	}
	back := connect(t, addr, last)
	if m, err := back.next(); err != nil || m.name != "change" && m.name != "snapshot" {
		t.Errorf("coming back from %s it got %v, %v", last, m, err)
	}
}

func TestPulseReachesCurrentAndNewClients(t *testing.T) {
	t.Parallel()
	hub, addr := serve(t)
	r := connect(t, addr, "")
	r.want(message{"snapshot", "E-0"})
	hub.Pulse(1)
	r.want(message{"pulse", ""})
	connect(t, addr, "").want(message{"snapshot", "E-0"}, message{"pulse", ""})
}

func TestTooManyClientsAreRefused(t *testing.T) {
	t.Parallel()
	hub, addr := serve(t)
	for range 256 {
		connect(t, addr, "")
	}
	late := connect(t, addr, "")
	if !strings.Contains(late.status, fmt.Sprint(http.StatusServiceUnavailable)) {
		t.Errorf("status line %q", late.status)
	}
	hub.Drop()
	if r := connect(t, addr, ""); !strings.Contains(r.status, "200") {
		t.Errorf("with room again: %q", r.status)
	}
}
