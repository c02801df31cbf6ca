package cli

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/saga"
)

const billingHasRun = `INSERT INTO seambus_retentions (grp, topic, ids, dead, discarded, expire_versions, stale, began_at) VALUES ('billing', 'orders', 1, 0, 0, 0, 0, 1)`

func TestEachCommandSuggestsTheNameThatWasMeant(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	file := serviceAt(t, "shop", migratedURL(t, billingHasRun))
	for name, c := range leafCommands() {
		for flag, given := range map[string][2]string{"group": {"biling", "billing"}, "topic": {"ordres", "orders"}} {
			if c.Flag(flag) == nil || c.Flag("config") == nil {
				continue
			}
			line := append(words(name), "--config", file, "--"+flag, given[0])
			if name == "tail" { // otherwise it would run until it is interrupted
				line = append(line, "--limit=-1")
			}
			code, _, errOut := call(t, line...)
			want := fmt.Sprintf("unknown %s %q: did you mean %q?", flag, given[0], given[1])
			// An outbox forgets a topic with its last row, and this broker cannot be asked. So the topic may be real.
			onlyWarns := judgesNames(c) || flag == "topic" && strings.Contains(errOut, "warning: "+want)
			if !strings.Contains(errOut, want) || code != exitNoRow && !onlyWarns {
				t.Errorf("%s --%s: exit %d, %q; want %q", name, flag, code, errOut, want)
			}
		}
	}
}

func TestNamesThatMayExistAreNotRefused(t *testing.T) {
	t.Parallel()
	url := migratedURL(t, billingHasRun, `INSERT INTO seambus_outbox (event_id, topic, type) VALUES ('i1', 'invoices-v2', 'invoice.sent')`)
	text := `{version: 1, transport: memory, databases: {main: {url: "` + url + `"}}, outboxes: {default: {}}, subscriptions: {users/mail: {}}, retired: [orders/old]`
	file := " --config " + writeConfig(t, text+", inbox: {}}")
	noInbox := " --config " + writeConfig(t, text+"}")
	unreadable := " --config " + writeConfig(t, strings.Replace(text, url, migratedURL(t, `DROP TABLE seambus_retentions`), 1)+", inbox: {}}")
	source := " --dialect sqlite --dsn-env " + newVariable(t, strings.TrimPrefix(url, "sqlite://"))
	for _, c := range []struct {
		line string
		code int
		want string
	}{
		{"deadletter list --group billing --topic orders" + file, exitOK, "SEQ"},
		{"deadletter list --group mail --topic users" + file, exitOK, "SEQ"},
		{"deadletter list --group old" + file, exitOK, "SEQ"},
		{"deadletter list --group shipping" + file, exitNoRow, "choose from: billing, mail, old"},
		{"deadletter list --group billing" + source, exitOK, "SEQ"},
		{"deadletter list --group Billing" + source, exitNoRow, `did you mean "billing"?`},
		{"deadletter list --group maill" + unreadable, exitOK, "SEQ"}, // although it resembles a group in the file
		{"verify --group maill" + noInbox, exitUnknown, "warning: unknown group"},
		{"outbox list --topic invoices-v2" + file, exitOK, "i1"},
		{"outbox list --topic invoices-v1" + file, exitOK, "warning: unknown topic"}, // the outbox may have deleted its rows
		{"outbox list --topic payments" + source, exitOK, "warning: unknown topic"},
		{"outbox list --topic invioces-v2" + source, exitOK, `did you mean "invoices-v2"?`},
		{"inbox pause --group billings --topic orders --force --by ann --why x" + file, exitOK, "is paused"},
		{"waiting list --group billings" + file, exitOK, "SEQ"},
	} {
		printsAll(t, c.code, words(c.line), c.want)
	}
}

// onEachBroker runs test with the beginning of a file for each broker on which a service cannot create.
func onEachBroker(t *testing.T, test func(t *testing.T, broker, text string)) {
	t.Helper()
	t.Setenv("AWS_ACCESS_KEY_ID", "test")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "test")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	const onSQS = "://eu-west-1?endpoint=${env:SEAMBUS_SQS_ENDPOINT}&long_poll=1s&prefix=PREFIX"
	const onKafka = "://${env:SEAMBUS_KAFKA_BROKERS}?prefix=PREFIX"
	for name, c := range map[string]struct{ server, url string }{
		"kafka":           {"SEAMBUS_KAFKA_BROKERS", "kafka" + onKafka},
		"nats":            {"SEAMBUS_NATS_SERVERS", "nats://${env:SEAMBUS_NATS_SERVERS}?prefix=PREFIX"},
		"rabbitmq":        {"SEAMBUS_TEST_RABBITMQ_URL", rabbitURL(t) + "&prefix=PREFIX"},
		"sqs":             {"SEAMBUS_SQS_ENDPOINT", "sqs" + onSQS},
		"sns":             {"SEAMBUS_SQS_ENDPOINT", "sqs" + onSQS + "&fanout=sns"},
		"watermill-kafka": {"SEAMBUS_KAFKA_BROKERS", "watermill-kafka" + onKafka},
		"watermill-sqs":   {"SEAMBUS_SQS_ENDPOINT", "watermill-sqs" + onSQS},
		"watermill-sql":   {"SEAMBUS_TEST_POSTGRES_URL", "watermill-sql://main"},
	} {
		t.Run(name, func(t *testing.T) {
			testlevel.Server(t, c.server)
			if c.server == "SEAMBUS_SQS_ENDPOINT" {
				t.Setenv(c.server, untilCleanup(t, os.Getenv(c.server)))
			}
			url := "sqlite://" + filepath.Join(t.TempDir(), "main.db")
			if name == "watermill-sql" {
				url = "${env:" + newVariable(t, dialecttest.Postgres(t).DSN) + "}"
			}
			link := strings.ReplaceAll(c.url, "PREFIX", fmt.Sprintf("n%x-", rand.Uint32()))
			test(t, name, fmt.Sprintf("version: 1\nservice: shop\ntransport: %q\ndatabases: {main: {url: %q}}\ninbox: {migrate: true}\noutboxes: {default: {migrate: true}}\n", link, url))
		})
	}
}

// withQueues names the queues of subscriptions in the transport's URL, as SQS without SNS requires.
func withQueues(broker, text string, subscriptions ...string) string {
	if broker != "sqs" {
		return text
	}
	return strings.Replace(text, "?", "?queues."+strings.Join(subscriptions, ".external=false&queues.")+".external=false&", 1)
}

func TestANameThatOnlyTheBrokerKnowsExists(t *testing.T) {
	testlevel.Nightly(t)
	before := lookupTimeout
	lookupTimeout = 2 * time.Minute // for a busy machine
	t.Cleanup(func() { lookupTimeout = before })
	onEachBroker(t, func(t *testing.T, broker, text string) {
		printsAll(t, exitOK, []string{"create", "--config", writeConfig(t, withQueues(broker, text, "order/mail")+"subscriptions: {order/mail: {}}")}, "change")
		file := " --config " + writeConfig(t, text+"subscriptions: {orders/mails: {}}")
		printsAll(t, exitOK, words("migrate up"+file), "inbox")
		printsAll(t, exitOK, words("outbox list --topic order"+file), "SEQ")
		if broker == "kafka" || broker == "nats" || broker == "rabbitmq" {
			printsAll(t, exitNoRow, words("outbox list --topic ordres"+file), "did you mean")
			printsAll(t, exitNoRow, words("outbox list --topic payments"+file), "unknown topic")
		} else { // the broker cannot tell that the topic does not exist
			printsAll(t, exitOK, words("outbox list --topic ordres"+file), `warning: unknown topic "ordres": did you mean`)
		}
		if broker == "rabbitmq" || broker == "sqs" || broker == "sns" {
			file := " --config " + writeConfig(t, text+"subscriptions: {order/mails: {}}")
			printsAll(t, exitOK, words("deadletter list --group mail"+file), "SEQ")
			printsAll(t, exitNoRow, words("deadletter list --group maul"+file), "did you mean")
		}
	})
}

// The lines that a failed start shows are all that the file needs.
func TestAStartShowsTheLinesThatCreateNeeds(t *testing.T) {
	testlevel.Nightly(t)
	onEachBroker(t, func(t *testing.T, broker, text string) {
		text = withQueues(broker, text, "orders/checkout")
		lines := regexp.MustCompile(`under its (\w+) setting:\n(.*)`)
		if broker == "sqs" { // without SNS the lines name the queues, which create then makes
			lines = regexp.MustCompile(`(queues): \{(\S+): \{}}`)
		}
		start := func(file string) error {
			cfg, err := (&configFlags{file: file}).load(config.WithBusOptions(bus.WithOneMachine()))
			succeeds(t, err)
			stack, err := config.Open(t.Context(), cfg)
			succeeds(t, err)
			defer stack.Close()
			bus.Watch(stack.Bus(), event.NewTopic("prices", moved{}), func(context.Context, moved) {})
			succeeds(t, timedSaga(event.NewTopic("orders", shipped{})).Register(stack.Bus(), stack.Outbox("")))
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			go func() {
				select {
				case <-stack.Bus().Ready():
					stop()
				case <-ctx.Done():
				}
			}()
			return stack.Run(ctx)
		}
		keys := map[string]string{"subscriptions": "  orders/checkout: {}\n"}
		prepare := func() string {
			all := text
			for key, lines := range keys {
				all += key + ":\n" + lines
			}
			file := writeConfig(t, all)
			printsAll(t, exitOK, []string{"create", "--config", file}, "change")
			return file
		}
		var err error
		var shown [][]string
		file := prepare()
		await.Until(func() bool { // a start reports only the refusals that come within five seconds
			err = start(file)
			shown = lines.FindAllStringSubmatch(fmt.Sprint(err), -1)
			return len(shown) != 1
		})
		if len(shown) != 2 {
			t.Fatalf("got %v, want a line for the deadlines and one for the watcher", err)
		}
		for _, line := range shown {
			if line[1] == "queues" {
				text = withQueues(broker, text, line[2])
			} else {
				keys[line[1]] += line[2] + "\n"
			}
		}
		succeeds(t, start(prepare()))
	})
}

func timedSaga(orders *event.Topic) saga.Saga[int] {
	return saga.Saga[int]{Name: "checkout", Steps: []saga.Step[int]{
		saga.Start(orders, shipped.PartitionKey, func(context.Context, *saga.Instance[int], shipped) error { return nil }),
		saga.OnDeadline("late", func(context.Context, *saga.Instance[int]) error { return nil }),
	}}
}
