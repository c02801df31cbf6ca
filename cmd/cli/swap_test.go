package cli

import (
	"fmt"
	"math/rand/v2"
	neturl "net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// movingSystem is a producer that records events all the time, and its consumers.
type movingSystem struct {
	t       *testing.T
	brokers map[string]string // URLs by name
	shop    *movingService
	groups  []*movingService
}

// newMovingSystem returns a system without services.
func newMovingSystem(t *testing.T) *movingSystem {
	prefix := fmt.Sprintf("&prefix=swap%016x-", rand.Uint64())
	// The AWS SDK has no way to close a command's idle connections, so the proxy ends them with the test.
	emulator := "http://" + dialecttest.NewProxy(t, strings.TrimPrefix(sqsEndpoint(t), "http://")).Address()
	kafka := "?create.partitions=2&session_timeout=6s" + prefix
	m := &movingSystem{t: t, brokers: map[string]string{
		"sql":   "sql://log?partitions=2&lease=3s",
		"kafka": "kafka://" + testlevel.Server(t, "SEAMBUS_TEST_KAFKA_BROKERS") + kafka,
		"sqs":   "sqs://eu-west-1?fanout=sns&create=true&lease=5s&long_poll=1s&endpoint=" + emulator + prefix,
	}}
	m.brokers["rabbitmq"] = rabbitURL(t) + "&create=true" + prefix
	east, err := kfake.NewCluster(kfake.NumBrokers(1))
	succeeds(t, err)
	t.Cleanup(east.Close)
	m.brokers["east"] = "kafka://" + east.ListenAddrs()[0] + kafka
	return m
}

func startMovingSystem(t *testing.T, first string, groups ...string) *movingSystem {
	m, log := newMovingSystem(t), dialecttest.Postgres(t).DSN
	for _, name := range append(groups, "shop") {
		s := newMovingService(t, name, log)
		s.configure(m.on(first))
		m.command(exitOK, "", "migrate", "up", "--config", s.file)
		if s.deploy(m.on(first)); name == "shop" {
			m.shop = s
		} else {
			m.groups = append(m.groups, s)
		}
	}
	m.flows(m.groups...)
	return m
}

func (m *movingSystem) on(name string) string { return fmt.Sprintf("transport: %q\n", m.brokers[name]) }

func (m *movingSystem) moving(from, to string) string {
	return m.on(from) + fmt.Sprintf("transports: {%s: %q}\ntopics: {orders: {transport: %[1]s, from: %[3]s}}\n", to, m.brokers[to], from)
}

func (m *movingSystem) deploy(transports string) {
	m.t.Helper()
	m.shop.deploy(transports)
	for _, g := range m.groups {
		g.deploy(transports)
	}
}

// command repeats a command until it has this exit code and prints this text.
func (m *movingSystem) command(code int, text string, args ...string) {
	m.t.Helper()
	await.Success(m.t, fmt.Sprint(args, " prints ", text), func() error {
		if got, out, errOut := call(m.t, args...); got != code || !strings.Contains(out, text) {
			await.Work(time.Second)
			return fmt.Errorf("exit %d\n%s%s", got, out, errOut)
		}
		return nil
	})
}

// withFiles adds the files of all services to a command line.
func (m *movingSystem) withFiles(args ...string) []string {
	for _, g := range m.groups {
		args = append(args, "--config", g.file)
	}
	return append(args, "--config", m.shop.file)
}

func (m *movingSystem) status(code int, text string, flags ...string) {
	m.t.Helper()
	m.command(code, text, append(m.withFiles("swap", "status"), flags...)...)
}

// flows waits until the groups have handled an event that is recorded after the call.
func (m *movingSystem) flows(groups ...*movingService) {
	m.t.Helper()
	n := m.shop.number(`SELECT n FROM keys WHERE k = 1`)
	for _, g := range groups {
		await.That(m.t, g.file+" handles new events", func() bool { return g.number(`SELECT coalesce(max(n), 0) FROM effects WHERE k = 1`) > n })
	}
}

// end stops the traffic, and checks the effects.
func (m *movingSystem) end() {
	m.t.Helper()
	m.flows(m.groups...)
	m.shop.exec(`UPDATE keys SET closed = true`)
	m.wantEachEffectOnce()
}

// wantEachEffectOnce checks that the effects of each key have the numbers 1, 2, 3 and so on, up to its last event.
func (m *movingSystem) wantEachEffectOnce() {
	m.t.Helper()
	total := m.shop.number(`SELECT sum(n) FROM keys`)
	m.command(exitOK, "", m.withFiles("verify")...)
	for _, g := range m.groups {
		await.That(m.t, g.file+" has all events", func() bool { return g.number(`SELECT count(DISTINCT (k, n)) FROM effects`) == total })
		g.stop()
		if n := g.number(`SELECT count(*) FROM (SELECT n, row_number() OVER (PARTITION BY k ORDER BY seq) AS place FROM effects) e WHERE n <> place`); n > 0 {
			m.t.Errorf("%s: %d effects are doubled or out of order", g.file, n)
		}
	}
	m.t.Logf("%d events", total)
}

func TestARunningSystemMovesFromSQLToKafkaToSQSAndBack(t *testing.T) {
	testlevel.Nightly(t)
	t.Parallel()
	m := startMovingSystem(t, "sql", "billing", "mail")
	shop, billing, mail := m.shop, m.groups[0], m.groups[1]
	billing.exec(`UPDATE keys SET closed = true WHERE k = 0`) // the key is held during two changes
	m.command(exitOK, "the key is closed", "deadletter", "list", "--config", billing.file)
	mail.kill()

	t.Log("to Kafka, while a group is down")
	billing.deploy(m.moving("sql", "kafka"))
	shop.add(m.moving("sql", "kafka"))
	m.status(exitPending, "stop all its earlier relays", "--record")
	shop.kill()
	m.status(exitPending, "has finished the earlier events, and reads kafka")
	billing.deploy(m.on("kafka"))
	m.flows(billing)

	t.Log("that group tries to move early")
	before := mail.number(`SELECT count(*) FROM effects`)
	mail.deploy(m.on("kafka"))
	mail.says(`WARN msg="change of broker waits".*has read the topic from sql.*transport: kafka, from: sql`)
	mail.says(`health: change of broker waits.*has read the topic from sql`)
	m.status(exitPending, "earlier events on sql", "--record")
	if n := mail.number(`SELECT count(*) FROM effects`); n != before {
		t.Fatalf("the group has handled %d events too early", n-before)
	}
	mail.deploy(m.moving("sql", "kafka"))
	m.status(exitOK, "remove from: sql")
	shop.deploy(m.on("kafka"))

	t.Log("to SQS, where the queues are created after the relays have begun")
	shop.deploy(m.moving("kafka", "sqs"))
	m.flows(billing, mail)
	mail.deploy(m.moving("kafka", "sqs"))
	billing.add(m.moving("kafka", "sqs"))
	billing.kill()
	shop.add(m.moving("kafka", "sqs"))
	shop.kill()
	m.status(exitOK, "remove from: kafka")
	m.deploy(m.on("sqs"))
	m.flows(billing, mail)

	t.Log("back to sql, which still has copies from the first change")
	m.deploy(m.moving("sqs", "sql"))
	billing.exec(`UPDATE keys SET closed = false`)
	m.command(exitOK, "", "deadletter", "redrive", "--config", billing.file, "--key", "0", "--by", "ada", "--why", "test")
	mail.kill()
	mail.deploy(m.moving("sqs", "sql"))
	m.status(exitOK, "remove from: sqs", "--record")
	m.deploy(m.on("sql"))
	m.status(exitOK, "the topic uses only sql")
	m.end()
}

func TestARunningSystemMovesToRabbitMQAndBack(t *testing.T) {
	t.Parallel()
	testlevel.Nightly(t)
	testlevel.Server(t, "SEAMBUS_TEST_RABBITMQ_URL")
	m := startMovingSystem(t, "sql", "billing")
	billing := m.groups[0]
	m.deploy(m.moving("sql", "rabbitmq"))
	m.status(exitOK, "remove from: sql")
	m.deploy(m.on("rabbitmq"))

	t.Log("a key is held on RabbitMQ, and its consumer is killed")
	billing.exec(`UPDATE keys SET closed = true WHERE k = 0`)
	m.command(exitOK, "the key is closed", "deadletter", "list", "--config", billing.file)
	billing.add(m.on("rabbitmq"))
	billing.kill()
	m.flows(billing)
	billing.exec(`UPDATE keys SET closed = false`)
	m.command(exitOK, "", "deadletter", "redrive", "--config", billing.file, "--key", "0", "--by", "ada", "--why", "test")
	m.command(exitOK, "", m.withFiles("verify")...)

	m.deploy(m.moving("rabbitmq", "sql"))
	m.status(exitOK, "remove from: rabbitmq", "--record")
	m.deploy(m.on("sql"))
	m.end()
}

// rabbitURL returns the URL of the tests' RabbitMQ, with a query to which more can be added.
func rabbitURL(t testing.TB) string {
	t.Helper()
	server, err := neturl.Parse(os.Getenv("SEAMBUS_TEST_RABBITMQ_URL"))
	succeeds(t, err)
	password, _ := server.User.Password()
	file := filepath.Join(t.TempDir(), "password")
	succeeds(t, os.WriteFile(file, []byte(password), 0o600))
	return fmt.Sprintf("rabbitmq://%s:${file:%s}@%s?tls=false&management=%s", server.User.Username(), file, server.Host, os.Getenv("SEAMBUS_TEST_RABBITMQ_MANAGEMENT"))
}

func TestARunningSystemMovesBetweenTwoKafkaClusters(t *testing.T) {
	testlevel.Nightly(t)
	t.Parallel()
	m := startMovingSystem(t, "kafka", "billing")
	billing := m.groups[0]
	m.deploy(m.moving("kafka", "east"))
	m.status(exitOK, "remove from: kafka")
	m.command(exitUnknown, "add the config file of the service that publishes it", "swap", "status", "--record", "--config", billing.file)
	m.command(exitUnknown, "no group", "swap", "status", "--config", m.shop.file)

	t.Log("back with the old files, and forward again")
	m.deploy(m.on("kafka"))
	m.flows(billing)
	m.deploy(m.moving("kafka", "east"))
	m.status(exitOK, "remove from: kafka")
	m.deploy(fmt.Sprintf("transport: east\ntransports: {east: %q}\n", m.brokers["east"]))
	m.status(exitOK, "the topic uses only east")
	m.end()
}
