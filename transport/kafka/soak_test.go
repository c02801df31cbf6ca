package kafka_test

import (
	"bufio"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/kafkatest"
	"github.com/seambus/seambus/transport/kafka"
)

// memberVar makes the test binary run as a member of the soak test. Its value has the brokers, the
// topic, the journal file and a database.
const memberVar = "SEAMBUS_TEST_KAFKA_MEMBER"

// clientOf returns the client id of a member's process.
func clientOf(pid int) string { return fmt.Sprint("process-", pid) }

// TestSoakMember is the process that the soak test starts, stops and kills.
func TestSoakMember(t *testing.T) {
	args := strings.Split(os.Getenv(memberVar), "|")
	if len(args) != 5 {
		t.Skip("only runs as a process of the soak test")
	}
	journal, err := os.OpenFile(args[2], os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	opts := quick(kafka.WithRevokeGrace(time.Minute), kafka.WithClientID(clientOf(os.Getpid())))
	if testlevel.Soaking() { // then the broker itself finds killed members
		opts = append(opts, kafka.WithSessionTimeout(1500*time.Millisecond))
	}
	tr, err := kafka.New(ctx, strings.Split(args[0], ","), opts...)
	if err != nil {
		t.Fatal(err)
	}
	defer tr.Close()
	db := dialecttest.Database{Driver: args[3], DSN: args[4]}.Open(t)
	in, err := inbox.New(db)
	if err != nil {
		t.Fatal(err)
	}
	b, err := bus.New(tr, bus.WithInbox(in), bus.WithConcurrency(16), bus.WithMiddleware(journalling(journal)),
		bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 1000, InitialDelay: time.Millisecond, MaxDelay: 50 * time.Millisecond}))
	if err != nil {
		t.Fatal(err)
	}
	bus.Handle(b, event.NewTopic(args[1], numberedEvent{}), args[1], func(ctx context.Context, e numberedEvent) error {
		_, err := inbox.Tx(ctx).ExecContext(ctx, fmt.Sprintf(`INSERT INTO effects (k, n) VALUES (%d, %d)`, e.K, e.N))
		return err
	})
	if err := b.Run(ctx); err != nil {
		t.Error(err)
	}
}

// numberedEvent is the nth event of its key.
type numberedEvent struct{ K, N int }

func (numberedEvent) EventType() string      { return "numbered" }
func (e numberedEvent) PartitionKey() string { return strconv.Itoa(e.K) }

// journalling writes each delivery to the journal with a single write, so that a kill cannot cut a
// line. It lets some deliveries fail.
func journalling(journal *os.File) message.HandlerMiddleware {
	return func(h message.HandlerFunc) message.HandlerFunc {
		return func(msg *message.Message) ([]*message.Message, error) {
			if err := msg.Context().Err(); err != nil {
				return nil, err
			}
			if rand.IntN(50) == 0 {
				_, _ = fmt.Fprintln(journal, msg.UUID, "fails")
				return nil, errors.New("random failure")
			}
			if _, err := fmt.Fprintln(journal, msg.UUID); err != nil {
				return nil, err
			}
			await.Work(time.Duration(rand.IntN(4000)) * time.Microsecond)
			return h(msg)
		}
	}
}

// handle writes each delivery to the journal with a single write, and then works for a while.
func handle(msg *message.Message, journal *os.File) {
	if msg.Context().Err() != nil {
		msg.Nack()
		return
	}
	line, fails := msg.UUID, rand.IntN(50) == 0
	if fails {
		line += " fails"
	}
	if _, err := fmt.Fprintln(journal, line); err != nil {
		msg.Nack()
		return
	}
	await.Work(time.Duration(rand.IntN(4000)) * time.Microsecond)
	if fails {
		if d, ok := transport.FromContext(msg.Context()); ok {
			d.SetDelay(time.Duration(rand.IntN(50)) * time.Millisecond)
		}
		msg.Nack()
		return
	}
	msg.Ack()
}

// load publishes numbered messages of many keys until it is stopped. It repeats each message until
// the broker has accepted it, and counts messages and failed calls.
type load struct {
	cancel context.CancelFunc
	done   chan struct{}
	sent   atomic.Int32 // messages of each key
	limit  atomic.Int32 // of sent, so that a slow machine does not get more work
	failed int          // failed calls
}

const soakKeys = 60

func startLoad(t *testing.T, tr transport.Transport, topic string) *load {
	ctx, cancel := context.WithCancel(context.Background())
	l := &load{cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(l.done)
		pause := time.Duration(testlevel.Size(100, 100, 30)) * time.Millisecond
		for ; ctx.Err() == nil; await.Work(pause) {
			if l.sent.Load() >= l.limit.Load() {
				continue
			}
			left := make([]*message.Message, soakKeys)
			for k := range left {
				left[k] = (&event.Envelope{
					ID: fmt.Sprintf("%d/%d", k, l.sent.Load()), Source: "soak", Type: numberedEvent{}.EventType(), PartitionKey: strconv.Itoa(k),
					ContentType: "application/json", Data: fmt.Appendf(nil, `{"K":%d,"N":%d}`, k, l.sent.Load()), Time: time.Now(),
				}).Message()
			}
			for len(left) > 0 {
				failed := transport.Failed(tr.Publisher().Publish(topic, left...), len(left))
				if len(failed) > 0 {
					l.failed++
				}
				var again []*message.Message
				for i, msg := range left {
					if failed[i] != nil {
						again = append(again, msg)
					}
				}
				left = again
			}
			l.sent.Add(1)
		}
	}()
	return l
}

func (l *load) stop() int {
	l.cancel()
	<-l.done
	return int(l.sent.Load())
}

// more waits until the brokers have accepted n more messages of each key. The load then
// continues for a while.
func (l *load) more(t *testing.T, n int) {
	t.Helper()
	want := l.sent.Load() + int32(n)
	l.limit.Store(want + testlevel.Size[int32](3, 3, 1000))
	await.That(t, fmt.Sprintf("%d more messages of each key are sent", n), func() bool { return l.sent.Load() >= want })
}

// verdict reads the journal and reports messages that are missing, out of order, or delivered
// again.
func verdict(t *testing.T, journal string, each int) (lost, disordered, duplicates int) {
	t.Helper()
	f, err := os.Open(journal)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	last, seen := make(map[string]int), make(map[string]bool)
	for lines := bufio.NewScanner(f); lines.Scan(); {
		id, _, fails := strings.Cut(lines.Text(), " ")
		key, number, _ := strings.Cut(id, "/")
		n, err := strconv.Atoi(number)
		if err != nil {
			t.Fatalf("line %q", lines.Text())
		}
		prev, any := last[key]
		if !any {
			prev = -1
		}
		if n > prev+1 {
			disordered++
			t.Logf("key %s: %d after %d", key, n, prev)
		}
		last[key] = n
		if fails {
			continue
		}
		if seen[id] {
			duplicates++
		}
		seen[id] = true
	}
	return each*soakKeys - len(seen), disordered, duplicates
}

// processes are the members of a group, each in its own process.
type processes struct {
	t       *testing.T
	cluster *cluster
	group   string
	args    []string // see memberVar
	running []*exec.Cmd

	joined, left, killed int
}

func (p *processes) start() {
	cmd := exec.Command(os.Args[0], "-test.run", "^TestSoakMember$")
	cmd.Env = append(os.Environ(), memberVar+"="+strings.Join(p.args, "|"))
	cmd.Stderr = os.Stderr
	if err := cmd.Start(); err != nil {
		p.t.Fatal(err)
	}
	p.running = append(p.running, cmd)
	p.joined++
}

// awaitJoined waits until the group has a member of the process i.
func (p *processes) awaitJoined(i int) {
	client := clientOf(p.running[i].Process.Pid)
	await.That(p.t, client+" is in the group", func() bool {
		described, _ := p.cluster.admin.DescribeGroups(p.t.Context(), p.group)
		g := described[p.group]
		return g.State == "Stable" && slices.ContainsFunc(g.Members, func(m kadm.DescribedGroupMember) bool { return kafkatest.IsClient(m.ClientID, client) })
	})
}

func (p *processes) stop(i int) {
	p.awaitJoined(i) // before that it may not handle signals yet
	if err := p.signal(i, syscall.SIGTERM); err != nil {
		p.t.Errorf("a member that was asked to stop: %v", err)
	}
	p.left++
}

func (p *processes) kill(i int) {
	client := clientOf(p.running[i].Process.Pid)
	_ = p.signal(i, syscall.SIGKILL)
	if !testlevel.Soaking() {
		kafkatest.EndSessions(p.t, p.cluster.brokers, p.group, client)
	}
	p.killed++
}

// signal sends a signal to the process i, and waits for its end.
func (p *processes) signal(i int, sig syscall.Signal) error {
	cmd := p.running[i]
	p.running = slices.Delete(p.running, i, i+1)
	_ = cmd.Process.Signal(sig)
	return cmd.Wait()
}

// changeAtRandom starts, stops and kills members for the time that SEAMBUS_TEST_SOAK gives.
func (p *processes) changeAtRandom(l *load) {
	length, err := time.ParseDuration(os.Getenv("SEAMBUS_TEST_SOAK"))
	if err != nil {
		length = time.Minute
	}
	seed := uint64(time.Now().UnixNano())
	p.t.Logf("seed %d", seed)
	rng := rand.New(rand.NewPCG(seed, 0))
	for deadline := time.Now().Add(length); time.Now().Before(deadline); {
		l.more(p.t, 15+rng.IntN(50))
		switch n := rng.IntN(3); {
		case len(p.running) < 2 || n == 0 && len(p.running) < 5:
			p.start()
		case n == 1:
			p.stop(rng.IntN(len(p.running)))
		default:
			p.kill(rng.IntN(len(p.running)))
		}
	}
}

// Members join, leave and are killed while messages are published: once each, and in make soak all
// the time. No message may be lost, and each key must keep its order.
func TestSoakOfRebalances(t *testing.T) {
	t.Parallel()
	testlevel.All(t)
	c := newCluster(t)
	topic := c.mustTopic(t, 8)
	journal := filepath.Join(t.TempDir(), "journal")
	if err := os.WriteFile(journal, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	database, db := effectsDB(t)
	l := startLoad(t, c.open(t), topic)
	members := &processes{t: t, cluster: c, group: topic, args: []string{strings.Join(c.brokers, ","), topic, journal, database.Driver, database.DSN}}
	defer func() {
		for len(members.running) > 0 {
			_ = members.signal(0, syscall.SIGKILL)
		}
	}()
	for i := range 3 {
		l.more(t, 1)
		members.start()
		members.awaitJoined(i)
	}
	l.more(t, 2)
	members.stop(0)
	l.more(t, 2)
	members.kill(0)
	l.more(t, 2)
	if testlevel.Soaking() {
		members.changeAtRandom(l)
	}
	each := l.stop()
	awaitEffects(t, db, each)
	lost, disordered, duplicates := verdict(t, journal, each)
	t.Logf("members: %d joined, %d left, %d killed; messages: %d, lost %d, out of order %d, duplicates %d, effects once and in order: %d",
		members.joined, members.left, members.killed, each*soakKeys, lost, disordered, duplicates, effectsOnce(t, db, soakKeys, each))
	if lost > 0 || disordered > 0 {
		t.Error("a promise was broken")
	}
}

// effectsDB returns a database for many processes, with an inbox and a table of the handlers'
// effects.
func effectsDB(t *testing.T) (dialecttest.Database, *sql.DB) {
	t.Helper()
	database, serial := dialecttest.SQLite(t), "INTEGER PRIMARY KEY AUTOINCREMENT"
	if os.Getenv(dialecttest.PostgresVariable) != "" {
		database, serial = dialecttest.Postgres(t), "BIGSERIAL PRIMARY KEY"
	}
	db := database.Migrated(t, dialect.SetInbox)
	if _, err := db.Exec(`CREATE TABLE effects (seq ` + serial + `, k INTEGER NOT NULL, n INTEGER NOT NULL)`); err != nil {
		t.Fatal(err)
	}
	return database, db
}

// awaitEffects waits until the last message of every key has had its effect.
func awaitEffects(t *testing.T, db *sql.DB, each int) {
	t.Helper()
	await.That(t, "the last message of every key had its effect", func() bool {
		var keys int
		if err := db.QueryRow(fmt.Sprintf(`SELECT count(DISTINCT k) FROM effects WHERE n = %d`, each-1)).Scan(&keys); err != nil {
			t.Fatal(err)
		}
		return keys == soakKeys
	})
}

// effectsOnce returns the number of effects. It fails the test unless each message had exactly one,
// in the order of its key.
func effectsOnce(t *testing.T, db *sql.DB, keys, each int) (once int) {
	t.Helper()
	rows, err := db.Query(`SELECT k, n FROM effects ORDER BY seq`)
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Close()
	next := make([]int, keys)
	for rows.Next() {
		var k, n int
		if err := rows.Scan(&k, &n); err != nil {
			t.Fatal(err)
		}
		if n != next[k] {
			t.Errorf("key %d: effect %d came where %d was due", k, n, next[k])
		}
		next[k] = n + 1
		once++
	}
	if err := rows.Err(); err != nil {
		t.Fatal(err)
	}
	if once != each*keys {
		t.Errorf("%d effects of %d messages", once, each*keys)
	}
	return once
}

// awaitHandled waits until the last message of every key was handled.
func awaitHandled(t *testing.T, journal string, each int) {
	t.Helper()
	await.That(t, "the last message of every key is handled", func() bool {
		b, err := os.ReadFile(journal)
		if err != nil {
			t.Fatal(err)
		}
		handled := true
		for k := range soakKeys {
			handled = handled && strings.Contains(string(b), fmt.Sprintf("\n%d/%d\n", k, each-1))
		}
		return handled
	})
}

// The broker in this process stops and starts again while messages are published.
func TestBrokerRestartedUnderLoad(t *testing.T) {
	t.Parallel()
	c, restart := restartableFake(t)
	underLoad(t, c, c.mustTopic(t, 6), func(l *load) {
		l.more(t, 2)
		restart()
		l.more(t, 2)
	})
}

// The broker is killed and started again while messages are published. All messages that it
// acknowledged must be delivered, in order.
func TestBrokerKilledUnderLoad(t *testing.T) {
	b := startBrokers(t, 1)
	killUnderLoad(t, b, 2, func(l *load, _ int) {
		l.more(t, 60)
		b.nodes[0].kill()
		b.nodes[0].start(t)
	})
}

// Three brokers are killed and started again one after the other, so that each partition changes
// its leader. All acknowledged messages must be delivered, in order. While one broker is down, the
// other two must continue.
func TestLeadersKilledUnderLoad(t *testing.T) {
	b := startBrokers(t, 3)
	killUnderLoad(t, b, 3, func(l *load, i int) {
		l.more(t, 60)
		b.nodes[i].kill()
		l.more(t, 60) // the other brokers continue
		b.nodes[i].start(t)
	})
}

func killUnderLoad(t *testing.T, b *ownBrokers, kills int, kill func(l *load, i int)) {
	t.Helper()
	topic := b.replicated(t, 6)
	underLoad(t, b.cluster, topic, func(l *load) {
		for i := range kills {
			kill(l, i)
			await.That(t, "every replica has caught up", func() bool { return b.inSync(topic) })
		}
		l.more(t, 60)
	})
}

// underLoad runs faults while messages are published and handled. No message may be lost, and each
// key must keep its order.
func underLoad(t *testing.T, c *cluster, topic string, faults func(*load)) {
	t.Helper()
	journal := filepath.Join(t.TempDir(), "journal")
	f, err := os.OpenFile(journal, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	var handlers sync.WaitGroup
	t.Cleanup(handlers.Wait) // after the transport is closed
	_, msgs := join(t, c.open(t, kafka.WithLogger(logTo(t))), topic, topic, 32)
	handlers.Go(func() {
		for msg := range msgs {
			handlers.Go(func() { handle(msg, f) })
		}
	})
	l := startLoad(t, c.open(t, kafka.WithDeliveryTimeout(2*time.Second)), topic)
	faults(l)
	each := l.stop()
	awaitHandled(t, journal, each)
	lost, disordered, duplicates := verdict(t, journal, each)
	t.Logf("brokers: %d, %d publish calls failed; messages: %d, lost %d, out of order %d, duplicates %d",
		len(c.brokers), l.failed, each*soakKeys, lost, disordered, duplicates)
	if lost > 0 || disordered > 0 {
		t.Error("a promise was broken")
	}
}

// logTo returns a logger whose output is shown if the test fails.
func logTo(t *testing.T) *slog.Logger {
	return slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
}
