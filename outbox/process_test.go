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

	"github.com/seambus/seambus/internal/await"
	"github.com/seambus/seambus/internal/dialect"
	"github.com/seambus/seambus/internal/dialect/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// Variables that tell a relay process where its database and broker are.
const (
	relayDriver = "SEAMBUS_TEST_RELAY_DRIVER"
	relayDSN    = "SEAMBUS_TEST_RELAY_DSN"
	relayBroker = "SEAMBUS_TEST_RELAY_BROKER"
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

// TestRelayProcess runs as the relay process that TestRelayProcessesKilledAtRandom starts.
func TestRelayProcess(t *testing.T) {
	if os.Getenv(relayDSN) == "" {
		t.Skip("runs only as a process of TestRelayProcessesKilledAtRandom")
	}
	db, err := sql.Open(os.Getenv(relayDriver), os.Getenv(relayDSN))
	check(t, err)
	conn, err := net.Dial("tcp", os.Getenv(relayBroker))
	check(t, err)
	box := newBox(t, db, &wire{fake: newFake(), conn: conn, in: bufio.NewReader(conn)},
		outbox.WithLeaseTTL(time.Second), outbox.WithBatch(50), outbox.WithWorkers(4))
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

func relayProcess(t *testing.T, d dialecttest.Database, broker string) *exec.Cmd {
	t.Helper()
	cmd := exec.Command(os.Args[0], "-test.run=^TestRelayProcess$")
	cmd.Env = append(os.Environ(), relayDriver+"="+d.Driver, relayDSN+"="+d.DSN, relayBroker+"="+broker)
	check(t, cmd.Start())
	return cmd
}

func kill(cmd *exec.Cmd) {
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
}

// TestRelayProcessesKilledAtRandom runs three relay processes, and again and again kills one of
// them with SIGKILL, while events are recorded. SEAMBUS_TEST_KILL_FOR sets the duration, and
// SEAMBUS_SEED repeats the random choices of a run.
func TestRelayProcessesKilledAtRandom(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("starts and kills processes for seconds")
	}
	killFor := 4 * time.Second
	if s := os.Getenv("SEAMBUS_TEST_KILL_FOR"); s != "" {
		var err error
		killFor, err = time.ParseDuration(s)
		check(t, err)
	}
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		seed := seedOf(t)
		t.Logf("seed %d", seed)
		rng := rand.New(rand.NewPCG(seed, 2))
		db := d.Migrated(t, dialect.SetOutbox)
		f := newFake()
		l, err := net.Listen("tcp", "127.0.0.1:0")
		check(t, err)
		var broker sync.WaitGroup
		broker.Go(func() { serve(l, f) })
		defer broker.Wait()
		defer func() { _ = l.Close() }()
		relays := make([]*exec.Cmd, 3)
		for i := range relays {
			relays[i] = relayProcess(t, d, l.Addr().String())
		}
		defer func() {
			for _, cmd := range relays {
				kill(cmd)
			}
		}()
		box := newBox(t, db, newFake())
		const keys = 20
		kills, n := 0, 0
		tick := time.NewTicker(50 * time.Millisecond)
		defer tick.Stop()
		for end := time.Now().Add(killFor); time.Now().Before(end); {
			<-tick.C
			n++ // of each key: 400 events a second in all
			for k := range keys {
				key := fmt.Sprint("k", k)
				record(t, box, note{Key: key, N: n, ID: fmt.Sprintf("%s-%d", key, n)})
			}
			if rng.IntN(8) == 0 {
				i := rng.IntN(len(relays))
				kill(relays[i])
				relays[i] = relayProcess(t, d, l.Addr().String())
				kills++
			}
		}
		await.That(t, "all rows are marked", func() bool { return count(t, db, "state = 3") == keys*n })
		ids := perKey(f.all())
		for k := range keys {
			key := fmt.Sprint("k", k)
			wantOrder(t, ids[key], key, n)
		}
		t.Logf("%d events, %d kills, %d duplicates", keys*n, kills, len(f.all())-keys*n)
	})
}

// While the machine is busy, the killed relay may have taken a longer lease, and the other relay's
// rounds are slow. That lasts for many takeovers, so the test waits for one within the limit.
func TestTakeoverAfterKill(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		const ttl, poll = time.Second, 200 * time.Millisecond // the lease of the killed process, and the default poll
		const most = ttl + poll + 300*time.Millisecond        // plus 300 ms for the work itself
		var took []time.Duration
		inTime := await.Until(func() bool {
			var last time.Duration
			t.Run("takeover", func(t *testing.T) { // a subtest closes its connections when it ends
				last = takeover(t, d.Another(t), ttl)
			})
			took = append(took, last)
			return last <= most
		})
		if !inTime {
			t.Errorf("took %v, want one of them at most the lease's %v and a poll of %v", took, ttl, poll)
		}
	})
}

// takeover kills a relay and returns how long it took until another one published its rows.
func takeover(t *testing.T, d dialecttest.Database, ttl time.Duration) (took time.Duration) {
	t.Helper()
	db := d.Migrated(t, dialect.SetOutbox)
	f, stalled := newFake(), newFake()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	var broker sync.WaitGroup
	broker.Go(func() { serve(l, stalled) })
	defer broker.Wait()
	defer func() { _ = l.Close() }()
	first := relayProcess(t, d, l.Addr().String())
	box := newBox(t, db, f, outbox.WithLeaseTTL(ttl))
	record(t, box, keyed("a", 10)...)
	stalled.await(t, 10)
	kill(first)
	record(t, box, keyed("b", 10)...)
	killed := time.Now()
	stop := start(t, t.Context(), box)
	f.await(t, 10)
	took = time.Since(killed)
	await.That(t, "all rows are marked", func() bool { return count(t, db, "state = 3") == 20 })
	check(t, stop())
	return took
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
