package starts_test

import (
	"context"
	"crypto/rand"
	"database/sql"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/nats"
	"github.com/seambus/seambus/transport/sqllog"
	"github.com/seambus/seambus/transport/watermillkafka"
)

type ordered struct{ Order, Dish string }

func (ordered) EventType() string      { return "order.changed" }
func (e ordered) PartitionKey() string { return e.Order }

var orders = event.NewTopic("orders", ordered{})

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

const sqlLink = "sql://log?partitions=2&poll=20ms&commit_interval=10ms"

func fakeKafka(t *testing.T, opts ...kfake.Opt) string {
	t.Helper()
	cluster, err := kfake.NewCluster(append(opts, kfake.NumBrokers(1))...)
	must(t, err)
	t.Cleanup(cluster.Close)
	return "kafka://" + cluster.ListenAddrs()[0] + "?create.partitions=2"
}

// addressOf returns the address in a result of fakeKafka.
func addressOf(link string) string {
	address, _, _ := strings.Cut(strings.TrimPrefix(link, "kafka://"), "?")
	return address
}

// onEachBroker runs a test on each broker that names the members of its groups.
func onEachBroker(t *testing.T, test func(t *testing.T, link string)) {
	t.Helper()
	shared := func(scheme, variable string) func(*testing.T) string {
		return func(t *testing.T) string {
			t.Helper()
			return scheme + "://" + testlevel.Server(t, variable) + "?create.partitions=2&prefix=s" + strings.ToLower(rand.Text()[:10]) + "-"
		}
	}
	for name, link := range map[string]func(*testing.T) string{
		"sql":   func(*testing.T) string { return sqlLink },
		"kafka": shared("kafka", "SEAMBUS_TEST_KAFKA_BROKERS"),
		"nats":  shared("nats", "SEAMBUS_NATS_SERVERS"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, link(t))
		})
	}
}

// service is what stays between the deployments of a service.
type service struct {
	t         *testing.T
	name      string
	transport string
	main      dialecttest.Database
	log       string // the URL of the database of the transport sql

	mu      sync.Mutex
	handled map[string][]string // dishes by group
}

func newService(t *testing.T, main dialecttest.Database, transport string) *service {
	t.Helper()
	main.Migrated(t, dialect.SetOutbox, dialect.SetInbox)
	log := "sqlite://" + filepath.Join(t.TempDir(), "log.db")
	return &service{t: t, name: "shop", transport: transport, main: main, log: log, handled: make(map[string][]string)}
}

func newShop(t *testing.T, transport string) *service {
	t.Helper()
	return newService(t, dialecttest.SQLite(t), transport)
}

// another returns a service with its own database, on the same broker.
func (s *service) another(name string) *service {
	other := newService(s.t, s.main.Another(s.t), s.transport)
	other.name, other.log = name, s.log
	return other
}

// process is a running deployment.
type process struct {
	*config.Stack
	t     *testing.T
	ended chan struct{}
	err   error // of Run
	stop  func()
}

// file returns the service's configuration with more lines.
func (s *service) file(lines string) *config.Config {
	s.t.Helper()
	text := fmt.Sprintf("version: 1\nservice: %s\ntransport: %q\ndatabases: {log: {url: \"${env:LOG}\"}}\n"+
		"outboxes: {default: {database: main, poll: 20ms}}\ninbox: {database: main}\n%s", s.name, s.transport, lines)
	cfg, err := config.Parse("seambus.yaml", []byte(text), config.WithEnvironment([]string{"LOG=" + s.log}), config.WithDatabase("main", s.main.Open(s.t)),
		config.WithDrivers(memory.Driver, sqllog.Driver, kafka.Driver, nats.Driver, watermillkafka.Driver))
	must(s.t, err)
	return cfg
}

// launch begins a start with more lines in the file, and a handler for each group.
func (s *service) launch(lines string, groups ...string) *process {
	s.t.Helper()
	stack, err := config.Open(s.t.Context(), s.file(lines))
	must(s.t, err)
	for _, group := range groups {
		bus.Handle(stack.Bus(), orders, group, func(_ context.Context, e ordered) error {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.handled[group] = append(s.handled[group], e.Dish)
			return nil
		})
	}
	ctx, cancel := context.WithCancel(s.t.Context())
	p := &process{Stack: stack, t: s.t, ended: make(chan struct{})}
	p.stop = func() {
		cancel()
		<-p.ended
	}
	s.t.Cleanup(p.stop)
	go func() {
		defer close(p.ended)
		p.err = stack.Run(ctx)
	}()
	return p
}

// started waits until the process is ready, or returns the error of its start.
func (p *process) started() (err error) {
	p.t.Helper()
	await.That(p.t, "the start has ended", func() bool {
		select {
		case <-p.ended:
			err = p.err
		case <-p.Bus().Ready():
		default:
			return false
		}
		return true
	})
	return err
}

func (s *service) start(lines string, groups ...string) *process {
	s.t.Helper()
	p := s.launch(lines, groups...)
	must(s.t, p.started())
	return p
}

// wantRefusal starts twice, because a supervisor would.
func (s *service) wantRefusal(says, lines string, groups ...string) {
	s.t.Helper()
	for range 2 {
		if err := s.launch(lines, groups...).started(); !strings.Contains(fmt.Sprint(err), says) {
			s.t.Fatalf("the start gives %v, want an error with %q", err, says)
		}
	}
}

// serve runs a deployment until its groups have handled a new event.
func (s *service) serve(dish, lines string, groups ...string) {
	s.t.Helper()
	p := s.start(lines, groups...)
	p.record(dish)
	for _, group := range groups {
		s.await(group, dish)
	}
	p.awaitPublished()
	p.stop()
}

// leaveWaiting publishes an event while no group runs.
func (s *service) leaveWaiting(dish string) {
	s.t.Helper()
	s.serve(dish, "")
}

func (s *service) got(group string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.handled[group])
}

func (s *service) await(group, dish string) {
	s.t.Helper()
	await.That(s.t, group+" has got "+dish, func() bool { return slices.Contains(s.got(group), dish) })
}

func (s *service) want(group string, dishes ...string) {
	s.t.Helper()
	if got := s.got(group); !slices.Equal(got, dishes) {
		s.t.Errorf("%s has got %q, want %q", group, got, dishes)
	}
}

func (s *service) exec(statement string) {
	s.t.Helper()
	_, err := s.main.Open(s.t).ExecContext(s.t.Context(), statement)
	must(s.t, err)
}

func (p *process) record(dish string) {
	p.t.Helper()
	box, ctx := p.Outbox(""), p.t.Context()
	must(p.t, box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, orders, ordered{"7", dish}) }))
}

func (p *process) awaitPublished() {
	p.t.Helper()
	p.awaitCount("the outbox is empty", `SELECT count(*) FROM seambus_outbox WHERE state <> 3`, 0)
}

func (p *process) awaitSettings() {
	p.t.Helper()
	p.awaitCount("the group has stored its settings", `SELECT count(types) FROM seambus_retentions`, 1)
}

func (p *process) awaitCount(what, query string, want int) {
	p.t.Helper()
	await.That(p.t, what, func() bool {
		var n int
		return p.DB("main").QueryRowContext(p.t.Context(), query).Scan(&n) == nil && n == want
	})
}

func (p *process) awaitProblem(texts ...string) {
	p.t.Helper()
	await.Success(p.t, "the bus has a problem", func() error {
		problems := fmt.Sprint(p.Bus().Health(p.t.Context()))
		for _, text := range texts {
			if !strings.Contains(problems, text) {
				return fmt.Errorf("%q is not in %s", text, problems)
			}
		}
		return nil
	})
}
