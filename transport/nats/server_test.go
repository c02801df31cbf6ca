//go:build unix

package nats

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"go.uber.org/goleak"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
)

func TestMain(m *testing.M) {
	if servers := os.Getenv(memberVar); servers != "" {
		runMember(servers)
		return
	}
	goleak.VerifyTestMain(m)
}

// server is a nats-server that belongs to one test.
type server struct {
	t            *testing.T
	program      string
	dir, address string
	process      *exec.Cmd
	jetstream    string // more for the block jetstream
}

func newServer(t *testing.T, conf string) *server {
	t.Helper()
	return newServerWith(t, "", conf)
}

func newServerWith(t *testing.T, jetstream, conf string) *server {
	t.Helper()
	s := &server{t: t, program: testlevel.Server(t, "SEAMBUS_TEST_NATS_SERVER"), dir: t.TempDir(), address: freeAddress(t), jetstream: jetstream}
	s.start(conf)
	t.Cleanup(s.kill)
	return s
}

// portsTried counts the ports that freeAddress has tried. No two servers get the same one, because a
// server does not listen before its start and during a restart.
var portsTried atomic.Int64

// freeAddress avoids the ports of outgoing connections and of Kafka's tests, which could take it during a restart.
func freeAddress(t *testing.T) (address string) {
	await.Success(t, "a free port", func() error {
		address = fmt.Sprint("127.0.0.1:", 10000+(int64(os.Getpid())*100+portsTried.Add(1))%5000)
		l, err := net.Listen("tcp", address)
		if err != nil {
			return err
		}
		return l.Close()
	})
	return address
}

func (s *server) start(conf string) {
	file, log := filepath.Join(s.dir, "conf"), filepath.Join(s.dir, "log")
	os.Remove(log)
	must(s.t, os.WriteFile(file, fmt.Appendf(nil, "listen: %q\njetstream: {store_dir: %q, %s}\n%s\n", s.address, s.dir, s.jetstream, conf), 0o600))
	s.process = exec.Command(s.program, "-c", file, "-l", log)
	s.process.Stderr = os.Stderr
	must(s.t, s.process.Start())
	await.Success(s.t, "the start of the server", func() error {
		if text, _ := os.ReadFile(log); !strings.Contains(string(text), "Server is ready") {
			return fmt.Errorf("its log: %s", text)
		}
		return nil
	})
}

func (s *server) kill() {
	s.process.Process.Kill()
	s.process.Wait()
}

func (s *server) settings() *Settings {
	c := Defaults(s.address)
	c.Create = &StreamSettings{Partitions: 4}
	c.Lease = time.Minute // a busy machine must not end it
	return c
}

func open(t *testing.T, s *Settings) *natsTransport {
	t.Helper()
	return openWith(t, s, transport.Needs{})
}

func openWith(t *testing.T, s *Settings, needs transport.Needs) *natsTransport {
	t.Helper()
	tr, err := s.Open(t.Context(), needs)
	must(t, err)
	t.Cleanup(func() { tr.Close() })
	return tr.(*natsTransport)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func says(t *testing.T, err error, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error that says %q", err, want)
		}
	}
}

func keyed(key, id string) *message.Message {
	msg := message.NewMessage(id, []byte(id))
	msg.Metadata[event.MetaPartitionKey] = key
	return msg
}

// publish sends messages such as a1 and b2 to the topic orders. The letter is the key.
func publish(t *testing.T, tr *natsTransport, ids ...string) {
	t.Helper()
	for _, id := range ids {
		must(t, tr.Publisher().Publish("orders", keyed(id[:1], id)))
	}
}

// billing is a member of the group billing on the topic orders.
type billing struct {
	transport.Subscriber
	t        *testing.T
	messages <-chan *message.Message
}

func subscribe(t *testing.T, tr *natsTransport) billing {
	t.Helper()
	sub, err := tr.Subscriber(transport.SubscriberConfig{Group: "billing"})
	must(t, err)
	messages, err := sub.Subscribe(context.Background(), "orders")
	must(t, err)
	return billing{sub, t, messages}
}

// next returns the next message, whose id must begin with id.
func (b billing) next(id string) *message.Message {
	b.t.Helper()
	msg := await.Receive(b.t, "message "+id, b.messages)
	if !strings.HasPrefix(msg.UUID, id) {
		b.t.Fatalf("got message %q, want %q", msg.UUID, id)
	}
	return msg
}
