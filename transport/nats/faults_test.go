//go:build unix

package nats

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
)

const memberVar = "SEAMBUS_TEST_NATS_MEMBER"

// runMember prints the ids that it handles, until its input is closed. It nacks 2 % of the messages.
func runMember(servers string) {
	s := Defaults(strings.Split(servers, ",")...)
	s.Lease = 3 * time.Second
	losses := slog.NewTextHandler(os.Stdout, &slog.HandlerOptions{Level: slog.LevelError})
	tr, err := s.Open(context.Background(), transport.Needs{Logger: slog.New(losses)})
	if err != nil {
		panic(err)
	}
	sub, _ := tr.Subscriber(transport.SubscriberConfig{Group: "billing", Concurrency: 4})
	messages, err := sub.Subscribe(context.Background(), "orders")
	if err != nil {
		panic(err)
	}
	for range 4 {
		go func() {
			for msg := range messages {
				if await.Work(10 * time.Millisecond); rand.N(50) == 0 {
					msg.Nack()
					continue
				}
				fmt.Println(msg.UUID)
				msg.Ack()
			}
		}()
	}
	io.Copy(io.Discard, os.Stdin)
}

// trial has members in processes of their own, which append to one file.
type trial struct {
	t       *testing.T
	tr      *natsTransport
	handled *os.File
	sent    int
}

const trialKeys = 50

func newTrial(t *testing.T, s *Settings) *trial {
	file, err := os.OpenFile(filepath.Join(t.TempDir(), "handled"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	must(t, err)
	t.Cleanup(func() { file.Close() })
	r := &trial{t: t, tr: open(t, s), handled: file}
	await.Success(t, "stream and bucket", func() error {
		_, noStream := r.tr.ensureStream(t.Context(), "orders")
		_, noBucket := r.tr.bucket(t.Context(), bucketName, s.Create)
		return errors.Join(noStream, noBucket)
	})
	return r
}

func (r *trial) member() *os.Process {
	c := exec.Command(os.Args[0])
	c.Env, c.Stdout, c.Stderr = append(os.Environ(), memberVar+"="+strings.Join(r.tr.settings.Servers, ",")), r.handled, os.Stderr
	c.StdinPipe()
	must(r.t, c.Start())
	r.t.Cleanup(func() { c.Process.Kill(); c.Wait() })
	return c.Process
}

func (r *trial) awaitOwners(n int) {
	await.That(r.t, fmt.Sprint(n, " owners"), func() bool {
		g, _, err := r.tr.look(r.t.Context(), "orders", "billing")
		owners := make(map[string]bool)
		for p := 0; err == nil && p < len(g.Partitions); p++ {
			owners[g.Partitions[p].Owner] = true
		}
		return len(owners) == n && !owners[""]
	})
}

// during causes a fault while the members have a backlog, publishes more, and waits for everything.
func (r *trial) during(name string, fault func()) {
	r.publish()
	fault()
	r.publish()
	await.That(r.t, "all events after "+name, func() bool {
		text, err := os.ReadFile(r.handled.Name())
		must(r.t, err)
		lines := strings.Split(string(text), "\n")
		seen := make(map[int]bool)
		for _, line := range lines[:len(lines)-1] {
			n, err := strconv.Atoi(line)
			must(r.t, err) // the line reports a loss
			if seen[n] = true; n >= trialKeys && !seen[n-trialKeys] {
				r.t.Fatalf("%s: event %d was handled before %d of the same key", name, n, n-trialKeys)
			}
		}
		if len(seen) < r.sent {
			await.Work(50 * time.Millisecond) // leaves the processor to the members
			return false
		}
		r.t.Logf("%s: %d events so far, %d duplicates", name, r.sent, len(lines)-1-r.sent)
		return true
	})
}

func (r *trial) publish() {
	msgs := make([]*message.Message, testlevel.Size(3, 3, 8)*trialKeys)
	for i := range msgs {
		msgs[i] = keyed(fmt.Sprint(r.sent%trialKeys), fmt.Sprint(r.sent))
		r.sent++
	}
	await.Success(r.t, "publishing", func() error { return r.tr.Publisher().Publish("orders", msgs...) })
}

func TestOrderSurvivesKilledAndFrozenMembersAndAKilledServer(t *testing.T) {
	t.Parallel()
	srv := newServer(t, "")
	r := newTrial(t, srv.settings())
	one, two := r.member(), r.member()
	r.awaitOwners(2)
	r.during("a new member", func() { r.member() })
	r.awaitOwners(3)
	r.during("a frozen member", func() { one.Signal(syscall.SIGSTOP) })
	r.during("its return", func() { one.Signal(syscall.SIGCONT) })
	r.awaitOwners(3)
	r.during("a killed member", func() { two.Kill() })
	r.during("a killed server", func() { srv.kill(); srv.start("") })
}

func TestOrderSurvivesTheLossOfEachNodeOfACluster(t *testing.T) {
	t.Parallel()
	testlevel.Soak(t)
	nodes, conf, s := newCluster(t)
	r := newTrial(t, s)
	r.member()
	r.member()
	r.awaitOwners(2)
	for i, node := range nodes {
		r.during("a killed node", node.kill)
		r.during("its return", func() { node.start(conf(i)) })
	}
}

func TestFrozenServerEndsHandlersAndTheGroupGoesOnAfterwards(t *testing.T) {
	t.Parallel()
	srv := newServer(t, "")
	s := srv.settings()
	s.Lease = 4 * time.Second
	var log await.Buffer
	tr := openWith(t, s, transport.Needs{Logger: slog.New(slog.NewTextHandler(&log, nil))})
	b := subscribe(t, tr)
	publish(t, tr, "a1", "a2")
	msg := b.next("a1")
	srv.process.Process.Signal(syscall.SIGSTOP)
	await.That(t, "the end of the lease", func() bool { return errors.Is(context.Cause(msg.Context()), transport.ErrLeaseLost) })
	if !strings.Contains(log.String(), `msg="lease lost, handlers interrupted"`) {
		t.Errorf("the log does not explain why the handler was interrupted:\n%s", log.String())
	}
	msg.Ack()
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	says(t, tr.Ping(ctx), "broker unavailable")
	srv.process.Process.Signal(syscall.SIGCONT)
	b.next("a1").Ack()
	for msg = b.next("a"); msg.UUID != "a2"; msg = b.next("a") { // on a busy machine the lease may end again
		msg.Ack()
	}
}

// On a busy machine the short lease may end. If it is not renewed, it ends in every delivery.
func TestLeaseIsRenewedWhileItsHandlerRuns(t *testing.T) {
	t.Parallel()
	s := newServer(t, "").settings()
	s.Lease = 3 * time.Second
	tr := open(t, s)
	b := subscribe(t, tr)
	publish(t, tr, "a1")
	await.That(t, "a delivery that lasts longer than a lease", func() bool {
		msg := b.next("a1")
		defer msg.Nack()
		await.Work(s.Lease + s.Lease/10)
		return msg.Context().Err() == nil
	})
}
