package outbox_test

import (
	"bufio"
	"context"
	"database/sql"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// Variables that tell a relay process its database, its broker and the length of its leases.
const (
	relayDriver = "SEAMBUS_TEST_RELAY_DRIVER"
	relayDSN    = "SEAMBUS_TEST_RELAY_DSN"
	relayBroker = "SEAMBUS_TEST_RELAY_BROKER"
	relayLease  = "SEAMBUS_TEST_RELAY_LEASE"
)

// wire is a client for the broker in the test's process. It sends lines of "key id", and reads one
// line as the answer to each call.
type wire struct {
	*fake
	mu   sync.Mutex
	conn net.Conn
	in   *bufio.Reader
}

func (w *wire) Publisher() message.Publisher { return w }

func (w *wire) Publish(_ string, msgs ...*message.Message) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	var b strings.Builder
	for _, msg := range msgs {
		fmt.Fprintln(&b, transport.Key(msg), msg.UUID)
	}
	if _, err := fmt.Fprintf(w.conn, "%s.\n", &b); err != nil {
		return err
	}
	_, err := w.in.ReadString('\n')
	return err
}

// TestRelayProcess runs as the process that relayProcess starts.
func TestRelayProcess(t *testing.T) {
	if os.Getenv(relayDSN) == "" {
		t.Skip("runs only as a process of another test")
	}
	db, err := sql.Open(os.Getenv(relayDriver), os.Getenv(relayDSN))
	check(t, err)
	conn, err := net.Dial("tcp", os.Getenv(relayBroker))
	check(t, err)
	ttl, err := time.ParseDuration(os.Getenv(relayLease))
	check(t, err)
	box := newBox(t, db, &wire{fake: newFake(), conn: conn, in: bufio.NewReader(conn)},
		outbox.WithLeaseTTL(ttl), outbox.WithBatch(50), outbox.WithWorkers(4))
	check(t, box.Run(context.Background()))
}

// serve takes connections until the listener is closed.
func serve(l net.Listener, f *fake) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		wg.Go(func() {
			defer func() { _ = conn.Close() }()
			var call []sent
			for in := bufio.NewScanner(conn); in.Scan(); {
				if line := in.Text(); line != "." {
					key, id, _ := strings.Cut(line, " ")
					call = append(call, sent{key: key, id: id})
					continue
				}
				f.mu.Lock() // all messages of a call are accepted, even if the relay is killed meanwhile
				f.sent = append(f.sent, call...)
				close(f.changed)
				f.changed = make(chan struct{})
				f.mu.Unlock()
				call = nil
				if _, err := fmt.Fprintln(conn, "ok"); err != nil {
					return
				}
			}
		})
	}
}

// serveBroker serves f to relay processes until the test ends, and returns its address.
func serveBroker(t *testing.T, f *fake) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	var broker sync.WaitGroup
	broker.Go(func() { serve(l, f) })
	t.Cleanup(func() {
		_ = l.Close()
		broker.Wait()
	})
	return l.Addr().String()
}

// relayProcess starts a relay in another process. The end of the test kills it.
func relayProcess(t *testing.T, d dialecttest.Database, broker string, ttl time.Duration) *exec.Cmd {
	t.Helper()
	cmd := exec.Command(os.Args[0], "-test.run=^TestRelayProcess$")
	cmd.Env = append(os.Environ(), relayDriver+"="+d.Driver, relayDSN+"="+d.DSN, relayBroker+"="+broker, relayLease+"="+ttl.String())
	check(t, cmd.Start())
	t.Cleanup(func() { kill(cmd) })
	return cmd
}

func kill(cmd *exec.Cmd) {
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
}

// TestRelayProcessesKilledAtRandom runs three relay processes, and again and again kills one of
// them with SIGKILL, while events are recorded. SEAMBUS_SEED repeats the random choices of a run.
func TestRelayProcessesKilledAtRandom(t *testing.T) {
	t.Parallel()
	kills := testlevel.Size(5, 5, 150)
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		seed := seedOf(t)
		t.Logf("seed %d", seed)
		rng := rand.New(rand.NewPCG(seed, 2))
		db := d.Migrated(t, dialect.SetOutbox)
		f := newFake()
		broker := serveBroker(t, f)
		relays := make([]*exec.Cmd, 3)
		for i := range relays {
			relays[i] = relayProcess(t, d, broker, time.Second)
		}
		box := newBox(t, db, newFake())
		const keys = 20
		n := 0 // events of each key
		recordMore := func() {
			n++
			events := make([]event.Event, keys)
			for k := range events {
				events[k] = note{Key: fmt.Sprint("k", k), N: n, ID: fmt.Sprintf("k%d-%d", k, n)}
			}
			record(t, box, events...)
		}
		for range kills {
			before := len(f.all())
			for range 1 + rng.IntN(12) {
				await.Work(50 * time.Millisecond)
				recordMore()
			}
			f.await(t, before+1) // otherwise a slow machine would kill only relays that have not begun
			i := rng.IntN(len(relays))
			kill(relays[i])
			relays[i] = relayProcess(t, d, broker, time.Second)
		}
		recordMore()
		await.That(t, "all rows are marked", func() bool { return count(t, db, "state = 3") == keys*n })
		ids := perKey(f.all())
		for k := range keys {
			key := fmt.Sprint("k", k)
			wantOrder(t, ids[key], key, n)
		}
		t.Logf("%d events, %d kills, %d duplicates", keys*n, kills, len(f.all())-keys*n)
	})
}

// A standby takes over as soon as the lease of the active relay ends. The test
// moves both clocks itself: the relay's in a bubble, and the server's by changing the leases.
func TestTakeoverAfterKill(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db, ofKilled := d.Migrated(t, dialect.SetOutbox), newFake()
		writer := newBox(t, db, newFake())
		record(t, writer, keyed("a", 10)...)
		killed := relayProcess(t, d, serveBroker(t, ofKilled), longLease)
		ofKilled.await(t, 10)
		kill(killed)
		record(t, writer, keyed("b", 10)...)

		inBubble(t, d, func(t *testing.T, db *sql.DB) {
			const left = longLease / 10
			ageLeases(t, db, longLease-left)
			f := newFake()
			start(t, t.Context(), newBox(t, db, f, outbox.WithLeaseTTL(longLease), outbox.WithPoll(longLease)))
			await.Virtual(left / 2)
			if ids := f.ids(); len(ids) > 0 {
				t.Errorf("sent %v while the lease of the killed relay lasts", ids)
			}
			ageLeases(t, db, left)
			await.Virtual(left/2 + time.Second)
			if n := count(t, db, "state = 3"); n != 20 {
				t.Errorf("%d of 20 rows are published a second after the end of the lease", n)
			}
			wantOrder(t, perKey(f.all())["b"], "b", 10)
		})
	})
}

func seedOf(t *testing.T) uint64 {
	t.Helper()
	seed := rand.Uint64()
	if s := os.Getenv("SEAMBUS_SEED"); s != "" {
		_, err := fmt.Sscan(s, &seed)
		check(t, err)
	}
	return seed
}
