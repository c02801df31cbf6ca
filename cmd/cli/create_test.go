package cli

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	neturl "net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/configtest"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
)

// billingFile writes the file of a service that handles orders and has no inbox.
func billingFile(t testing.TB, rest string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "billing.yaml")
	succeeds(t, os.WriteFile(file, []byte("version: 1\nsubscriptions: {orders/billing: {}}\n"+rest+"\n"), 0o600))
	return file
}

// printsAll runs a command, and checks its exit code and its output.
func printsAll(t *testing.T, wantCode int, args []string, wants ...string) string {
	t.Helper()
	var out strings.Builder
	code := run(t.Context(), args, &out, &out)
	for _, want := range wants {
		if code != wantCode || !strings.Contains(out.String(), want) {
			t.Fatalf("%v: exit code %d, want %d and %q in\n%s", args, code, wantCode, want, &out)
		}
	}
	return out.String()
}

// untilCleanup returns an address that leads to endpoint until the test ends. The AWS SDK keeps its idle
// connections open, and only the server can close them.
func untilCleanup(t testing.TB, endpoint string) string {
	t.Helper()
	target, err := neturl.Parse(endpoint)
	succeeds(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport = &http.Transport{DisableKeepAlives: true}
	server := httptest.NewServer(proxy)
	t.Cleanup(server.Close)
	return server.URL
}

// A file without the key create works after the command. Another run changes nothing, and the group
// still gets the event that waits for it. Before the command, check names what is missing, and passes
// if the service may create it.
func TestCreatePreparesEachBroker(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "test")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "test")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	const onSQS = "://eu-west-1?endpoint=${env:SEAMBUS_SQS_ENDPOINT}&long_poll=1s&prefix=PREFIX"
	const onKafka = "://${env:SEAMBUS_KAFKA_BROKERS}?prefix=PREFIX"
	for name, c := range map[string]struct{ server, url, created, mayCreate, missing string }{
		"sql":   {url: "sql://main", created: "created group billing of topic orders"},
		"kafka": {"SEAMBUS_KAFKA_BROKERS", "kafka" + onKafka, `created topic "PREFIXorders"`, "kafka.create.partitions=1", `topic "PREFIXorders"`},
		"nats": {
			"SEAMBUS_NATS_SERVERS", "nats://${env:SEAMBUS_NATS_SERVERS}?prefix=PREFIX", "created stream seambus_PREFIXorders\n",
			"nats.create.partitions=1", "stream seambus_PREFIXorders",
		},
		"rabbitmq": {
			"SEAMBUS_TEST_RABBITMQ_URL", rabbitURL(t) + "&prefix=PREFIX", `created queue "PREFIXorders_billing"`,
			"rabbitmq.create=true", `queue "PREFIXorders_billing"`,
		},
		"sqs": {"SEAMBUS_SQS_ENDPOINT", "sqs" + onSQS + "&sole_group=billing", "created queue PREFIXorders_billing.fifo", "sqs.create=true", `queue "PREFIXorders_billing.fifo"`},
		"sns": {
			"SEAMBUS_SQS_ENDPOINT", "sqs" + onSQS + "&fanout=sns", "subscribed queue PREFIXorders_billing.fifo",
			"sqs.create=true", `queue "PREFIXorders_billing.fifo"`,
		},
		"watermill-kafka": {
			"SEAMBUS_KAFKA_BROKERS", "watermill-kafka" + onKafka, `created topic "PREFIXorders"`, "watermill-kafka.create.partitions=1", `topic "PREFIXorders"`,
		},
		"watermill-sqs": {"SEAMBUS_SQS_ENDPOINT", "watermill-sqs" + onSQS, "created queue PREFIXorders.fifo", "watermill-sqs.create=true", "queue PREFIXorders.fifo"},
		"watermill-sql": {"", "watermill-sql://main", `created the pair of tables of topic "orders"`, "watermill-sql.create=true", `tables of topic "orders"`},
	} {
		t.Run(name, func(t *testing.T) {
			if c.server != "" {
				testlevel.Server(t, c.server)
			}
			if c.server == "SEAMBUS_SQS_ENDPOINT" {
				t.Setenv(c.server, untilCleanup(t, os.Getenv(c.server)))
			}
			url := "sqlite://" + filepath.Join(t.TempDir(), "main.db")
			if name == "watermill-sql" {
				t.Setenv("BILLING_URL", dialecttest.Postgres(t).DSN)
				url = "${env:BILLING_URL}"
			}
			own := strings.NewReplacer("PREFIX", fmt.Sprintf("c%x-", rand.Uint64()))
			file := billingFile(t, fmt.Sprintf("transport: %q\ndatabases: {main: {url: %q}}", own.Replace(c.url), url))
			create := []string{"create", "--config", file}
			check := []string{"check", "--config", file, "--set", "transport." + c.mayCreate}
			if c.mayCreate != "" {
				if out := printsAll(t, exitOK, check, own.Replace(c.missing)+" does not exist"); strings.Contains(out, "is ready") {
					t.Errorf("before create:\n%s", out)
				}
			}
			if out := printsAll(t, exitOK, create, own.Replace(c.created), "orders_billing_dead"); strings.Contains(out, "--repair") {
				t.Errorf("a repair of a new topic:\n%s", out)
			}
			if c.mayCreate != "" {
				printsAll(t, exitOK, check, "is ready")
			}

			cfg, err := (&configFlags{file: file}).load()
			succeeds(t, err)
			stack, err := config.Open(t.Context(), cfg)
			succeeds(t, err)
			defer stack.Close()
			waiting := &event.Envelope{ID: "o1", Source: "shop", Type: "order.placed", PartitionKey: "1", Data: []byte("{}")}
			succeeds(t, stack.Transport().Publisher().Publish("orders", waiting.Message()))
			if out := printsAll(t, exitOK, create, "billing.yaml: 0 changes\n"); strings.Contains(out, "--repair") {
				t.Errorf("a repair without a change:\n%s", out)
			}

			sub, err := stack.Transport().Subscriber(transport.SubscriberConfig{Group: "billing"})
			succeeds(t, err)
			messages, err := sub.Subscribe(t.Context(), "orders")
			succeeds(t, err)
			msg := await.Receive(t, "the event that has waited", messages)
			if msg.Ack(); msg.UUID != "o1" {
				t.Errorf("got %s, want o1", msg.UUID)
			}
		})
	}
}

func TestCreateDoesNotCountChangesThatItCannotSee(t *testing.T) {
	testlevel.Server(t, "SEAMBUS_TEST_RABBITMQ_URL")
	t.Parallel()
	blind, _, _ := strings.Cut(rabbitURL(t), "?")
	create := []string{"create", "--config", billingFile(t, fmt.Sprintf("transport: '%s?tls=false&prefix=c%x-'", blind, rand.Uint64()))}
	printsAll(t, exitOK, create, "billing.yaml: 4 changes\n")
	printsAll(t, exitOK, create, "unknown whether the binding was missing", "set management", "billing.yaml: changes unknown\n")
}

// Each new file of the log is a broker that has lost everything.
func TestCreateWarnsOfLostEventsOnlyForTopicsThatWereInUse(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	for name, c := range map[string]struct {
		part string
		use  func(*testing.T, *config.Stack, func(*sql.Tx) error)
	}{
		"inbox": {"inbox: {database: main}", func(t *testing.T, s *config.Stack, _ func(*sql.Tx) error) {
			t.Helper()
			await.Success(t, "the subscription is stored", func() error {
				return s.DB("main").QueryRow("SELECT topic FROM seambus_retentions").Scan(new(string))
			})
		}},
		"outbox": {"outboxes: {default: {database: main}}\ninbox: none", func(t *testing.T, s *config.Stack, record func(*sql.Tx) error) {
			t.Helper()
			succeeds(t, s.Outbox("").InTx(t.Context(), record))
			await.Success(t, "the event is published", func() error {
				return s.DB("main").QueryRow("SELECT topic FROM seambus_outbox WHERE published_at IS NOT NULL").Scan(new(string))
			})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			file := billingFile(t, fmt.Sprintf("transport: sql://log\n%s\ndatabases: {main: {url: 'sqlite://%s/main.db'}, log: {url: 'sqlite://%[2]s/log.db'}}", c.part, dir))
			create := []string{"create", "--config", file}
			if out := printsAll(t, exitOK, create, "created topic orders"); strings.Contains(out, "warn") {
				t.Errorf("the first run:\n%s", out)
			}

			cfg, err := (&configFlags{file: file}).load()
			succeeds(t, err)
			s, err := config.Open(t.Context(), cfg)
			succeeds(t, err)
			orders := configtest.Orders()
			bus.Handle(s.Bus(), orders, "billing", func(context.Context, configtest.Placed) error { return nil })
			ended := make(chan error, 1)
			go func() { ended <- s.Run(t.Context()) }()
			c.use(t, s, func(tx *sql.Tx) error { return s.Outbox("").Record(t.Context(), tx, orders, configtest.Placed{}) })
			succeeds(t, errors.Join(s.Close(), <-ended))

			create = append(create, "--set", "subscriptions.orders-eu/billing.concurrency=2")
			if out := printsAll(t, exitOK, create, "created topic orders-eu"); strings.Contains(out, "warn") {
				t.Errorf("a new topic beside a used one:\n%s", out)
			}
			create = append(create, "--set", "subscriptions.orders/mail.concurrency=2")
			if out := printsAll(t, exitOK, create, "created group mail"); strings.Contains(out, "warn") {
				t.Errorf("a new group beside one that has run:\n%s", out)
			}
			create = append(create, "--set", "databases.log.url=sqlite://"+dir+"/new.db")
			if out := printsAll(t, exitOK, create, "topic orders was in use before", "seambus verify --repair"); strings.Count(out, "warn") != 1 {
				t.Errorf("after the loss:\n%s", out)
			}
			migrated := "sqlite://" + dir + "/migrated.db"
			onlyLog := billingFile(t, "transport: sql://log\ndatabases: {log: {url: '"+migrated+"'}}")
			printsAll(t, exitOK, []string{"migrate", "up", "--config", onlyLog}, "log: applied")
			printsAll(t, exitOK, append(create, "--set", "databases.log.url="+migrated), "topic orders was in use before")
		})
	}
}

func TestCreateWarnsOfALostTopicWhoseRowsAreOld(t *testing.T) {
	t.Parallel()
	file := billingFile(t, fmt.Sprintf("transport: sql://main\noutboxes: {default: {}}\ndatabases: {main: {url: 'sqlite://%s/main.db'}}", t.TempDir()))
	cfg, err := (&configFlags{file: file}).load()
	succeeds(t, err)
	s, err := config.Open(t.Context(), cfg)
	succeeds(t, err)
	succeeds(t, s.Outbox("").InTx(t.Context(), func(tx *sql.Tx) error {
		return s.Outbox("").Record(t.Context(), tx, configtest.Orders(), slices.Repeat([]event.Event{configtest.Placed{}}, 1001)...)
	}))
	_, err = s.DB("main").Exec("UPDATE seambus_outbox SET state = 3, topic = CASE seq WHEN 1 THEN topic ELSE 'busy' END")
	succeeds(t, errors.Join(err, s.Close()))
	printsAll(t, exitOK, []string{"create", "--config", file}, "topic orders was in use before")
}

func TestCreateTellsASwitchToSNSFromALostQueue(t *testing.T) {
	t.Parallel()
	file := billingFile(t, fmt.Sprintf("transport: 'sqs://eu-west-1?long_poll=1s&endpoint=%s&prefix=c%x-'\ninbox: {database: main}\ndatabases: {main: {url: 'sqlite://%s/main.db'}}",
		untilCleanup(t, sqsEndpoint(t)), rand.Uint64(), t.TempDir()))
	const direct = "transport.sqs.sole_group=billing"
	printsAll(t, exitOK, []string{"create", "--config", file, "--set", direct}, "created queue")
	cfg, err := (&configFlags{file: file, set: config.Set{direct}}).load()
	succeeds(t, err)
	s, err := config.Open(t.Context(), cfg)
	succeeds(t, err)
	bus.Handle(s.Bus(), configtest.Orders(), "billing", func(context.Context, configtest.Placed) error { return nil })
	ended := make(chan error, 1)
	go func() { ended <- s.Run(t.Context()) }()
	await.Success(t, "the subscription is stored", func() error {
		return s.DB("main").QueryRow("SELECT topic FROM seambus_retentions").Scan(new(string))
	})
	succeeds(t, errors.Join(s.Close(), <-ended))

	create := []string{"create", "--config", file, "--set", "transport.sqs.fanout=sns"}
	out := printsAll(t, exitOK, create, "subscribed queue", "expected during a switch to SNS", "seambus verify --repair")
	if lossOrRepair.MatchString(conditionalAdvice.ReplaceAllString(out, "")) {
		t.Errorf("the switch:\n%s", out)
	}
	create = append(create, "--set", fmt.Sprintf("transport.sqs.queues.orders/billing.name=c%x.fifo", rand.Uint64()))
	printsAll(t, exitOK, create, "created queue", "billing may have lost events")
}

func TestOnlyABrokerThatWasInUseCanHaveLostEvents(t *testing.T) {
	t.Parallel()
	l := newLandscape(t)
	t.Run("before", func(t *testing.T) {
		old := &landscape{T: t, dir: l.dir}
		old.start(old.write("shop", "shop", "log", onLog+producer+consumer("billing")), "billing")
	})
	db, err := sql.Open("sqlite", filepath.Join(l.dir, "shop.db"))
	succeeds(t, err)
	_, err = db.Exec(`DELETE FROM seambus_rates`) // otherwise the status also says that the group has stopped
	succeeds(t, errors.Join(err, db.Close()))
	kafka, err := kfake.NewCluster(kfake.NumBrokers(1))
	succeeds(t, err)
	defer kafka.Close()
	write := func(prefix, rest string) {
		l.flags = nil
		l.write("shop", "shop", "log", fmt.Sprintf("transports: {new: 'kafka://%s?prefix=%s-'}\n%s", kafka.ListenAddrs()[0], prefix, rest))
	}
	for name, part := range map[string]string{"outbox": producer, "inbox": consumer("billing")} {
		write("moved-"+name, onLog+"topics: {orders: {transport: new, from: sql}}\n"+part)
		out := l.prints("status", exitUnknown, "The group's new broker is missing topic")
		out += l.prints("create", exitOK, "created topic")
		if strings.Contains(out, "lost") || strings.Contains(out, "warn") {
			t.Errorf("a change of broker with the %s:\n%s", name, out)
		}
		write("lost-"+name, "transport: new\ntopics: {orders: {transport: new}}\n"+part)
		l.prints("create", exitOK, "topic orders was in use before")
	}
}

func TestCreateSaysWhatItCouldNotDo(t *testing.T) {
	t.Parallel()
	printsAll(t, exitOK, []string{"create", "--config", billingFile(t, "transport: memory")}, "there is nothing to create", "0 changes")
	printsAll(t, exitUsage, []string{"create"}, "--config FILE is required")

	db := filepath.Join(t.TempDir(), "main.db")
	onSQL := "transport: sql://main\ndatabases: {main: {url: \"sqlite://" + db + "\"}}"
	good := billingFile(t, onSQL)
	printsAll(t, exitUsage, []string{"create", "--config", good, "--config", billingFile(t, "transport: memroy")}, "memroy")
	if _, err := os.Stat(db); err == nil {
		t.Error("invalid usage has created the database")
	}

	var out strings.Builder
	code := run(t.Context(), []string{"create", "--config", billingFile(t, "transport: pigeon://roof"), "--config", good}, &out, &out,
		func() transport.Settings { return new(pigeon) })
	for _, want := range []string{"the pigeon driver cannot create", "0 changes, incomplete", "migrated the tables", "created topic orders\n"} {
		if code != exitFailed || !strings.Contains(out.String(), want) {
			t.Errorf("exit code %d, want %q in\n%s", code, want, &out)
		}
	}

	producer := filepath.Join(t.TempDir(), "shop.yaml")
	succeeds(t, os.WriteFile(producer, []byte("version: 1\n"+onSQL), 0o600))
	printsAll(t, exitOK, []string{"create", "--config", producer}, "no config file lists a topic")
	if out := printsAll(t, exitOK, []string{"create", "--config", producer, "--config", good}, "shop.yaml: 0 changes"); strings.Contains(out, "warn") {
		t.Errorf("with the consumer's file:\n%s", out)
	}
	printsAll(t, exitOK, []string{"create", "--config", producer, "--set", "topics.stock.transport=sql"}, "created topic stock")
}

func TestDryRunCreatesNoFileAndPrintsNoIncompleteJSON(t *testing.T) {
	t.Parallel()
	db := filepath.Join(t.TempDir(), "main.db")
	good := billingFile(t, "transport: sql://main\ndatabases: {main: {url: \"sqlite://"+db+"\"}}")
	printsAll(t, exitOK, []string{"create", "--dry-run", "--config", good}, "would create group orders/billing on sql", "4 changes planned")
	printsAll(t, exitUsage, []string{"create", "--json", "--config", good}, "--json requires --dry-run")
	if _, err := os.Stat(db); err == nil {
		t.Error("the dry run has created the database")
	}
	printsAll(t, exitOK, []string{"create", "--config", good}, "4 changes")
	printsAll(t, exitOK, []string{"create", "--dry-run", "--config", good, "--set", "subscriptions.orders/mail.concurrency=2"}, "orders/mail", "2 changes planned")

	var out, errOut strings.Builder
	code := run(t.Context(), []string{"create", "--dry-run", "--json", "--config", billingFile(t, "transport: pigeon://roof"), "--config", good}, &out, &errOut,
		func() transport.Settings { return new(pigeon) })
	if code != exitFailed || out.Len() > 0 || !strings.Contains(errOut.String(), "the driver of pigeon cannot report") {
		t.Errorf("exit code %d: %s%s", code, &out, &errOut)
	}
}
