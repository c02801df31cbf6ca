package withbrokers_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/sqs"
)

const whole = `
version: 1
service: fulfillment
transport:
  kafka:
    brokers: [h1:9092, h2:9092]
    tls: {}
    sasl: {mechanism: scram512, user: app, password: "${env:KAFKA_PASSWORD}"}
    create: {partitions: 12, retention: 7d}
    max_message_bytes: 900KB
databases:
  main: {url: "postgres://app:${env:DB_PASSWORD}@db:5432/shop?sslmode=require", max_open: 7, max_lifetime: 1h}
outboxes:
  default: {retention: 24h, on_failure: pass, relay: false}
inbox: {retention: 15d}
defaults: {timeout: 10s}
subscriptions:
  orders/fulfillment: {concurrency: 8, on_dead: hold, retry: {max_attempts: 3, multiplier: 1.5}}
drain_timeout: 1m30s
`

var secrets = []string{"KAFKA_PASSWORD=hunter2-kafka", "DB_PASSWORD=hunter2@db/:?#"}

func TestWholeFileIsRead(t *testing.T) {
	t.Parallel()
	c, err := parse(t, whole, config.WithEnvironment(secrets))
	if err != nil {
		t.Fatal(err)
	}
	k := c.Transport.Settings.(*kafka.Settings)
	sub := c.Subscriptions["orders/fulfillment"]
	got := []any{
		c.Service, c.Transport.Name, k.Brokers, *k.TLS, k.SASL.Mechanism, k.SASL.Password.Reveal(), k.Create.Partitions, k.Create.Retention,
		k.MaxMessageBytes, k.SessionTimeout, *c.Databases["main"].MaxOpen, *c.Databases["main"].MaxLifetime,
		*c.Outboxes["default"].Retention, *c.Outboxes["default"].Relay, *c.Inbox.Retention, *c.Defaults.Timeout,
		*sub.Concurrency, sub.OnDead, sub.Retry.MaxAttempts, sub.Retry.Multiplier, sub.Timeout == nil, *c.DrainTimeout,
	}
	want := []any{
		"fulfillment", "kafka", []string{"h1:9092", "h2:9092"}, kafka.TLSSettings{}, "scram512", "hunter2-kafka", int32(12), 7 * 24 * time.Hour,
		900_000, 45 * time.Second, 7, time.Hour,
		24 * time.Hour, false, 15 * 24 * time.Hour, 10 * time.Second,
		8, "hold", 3, 1.5, true, 90 * time.Second,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

// A configuration never prints its secrets, whatever method prints it.
func TestSecretsArePrintedNowhere(t *testing.T) {
	t.Parallel()
	c, err := parse(t, whole, config.WithEnvironment(secrets))
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	for _, v := range []any{c, *c, c.Databases, c.Transport, c.Transport.Settings, *c.Transport.Settings.(*kafka.Settings).SASL, c.Databases["main"].URL} {
		fmt.Fprintf(&out, "%v %+v %#v %s\n", v, v, v, v)
		slog.New(slog.NewTextHandler(&out, nil)).Info("x", "v", v)
		slog.New(slog.NewJSONHandler(&out, nil)).Info("x", "v", v)
		if text, err := json.Marshal(v); err == nil {
			out.Write(text)
		}
	}
	if strings.Contains(out.String(), "hunter2") {
		at := strings.Index(out.String(), "hunter2")
		t.Errorf("a secret is printed: %s", out.String()[max(at-300, 0):at+20])
	}
	if !strings.Contains(out.String(), "postgres://db:5432/shop") {
		t.Error("the link is not printed at all")
	}
}

func TestURLFormsOfTheTransport(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		url, want string
	}{
		{"memory", `{"Strict":"","Partitions":4,"Lease":30000000000,"DedupWindow":null,"Buffer":10000}`},
		{"memory://?strict=kafka&partitions=8&dedup_window=0s", `{"Strict":"kafka","Partitions":8,"Lease":30000000000,"DedupWindow":0,"Buffer":10000}`},
		{"kafka://h1:9092,h2:9092?tls=true&tls.ca=/etc/ca.pem&create.partitions=3&client_id=a%26b+c", `brokers=[h1:9092 h2:9092] tls=/etc/ca.pem create=3 id=a&b c user=`},
		{"kafka://app:${env:P}@h?sasl.mechanism=plain&create=true", "bad"},
		{"kafka://app:${env:P}@h:1?tls=false&sasl.mechanism=plain&create=true", "brokers=[h:1] tls= create=0 id=seambus user=app/p@ss"},
		{"kafka://app:${file:FILE}@h:1?tls=false&sasl.mechanism=plain", "brokers=[h:1] tls= create=-1 id=seambus user=app/of a file"},
		{"${env:BUS}", "brokers=[e:1] tls= create=-1 id=seambus user=u/literal"},
		{"sqs://eu-west-1?fanout=sns&fanout_topics=orders,stock&queues.orders/a.external=true&long_poll=5s", "eu-west-1 sns [orders stock] true 5s"},
		{"sqs://", "  [] false 20s"},
		{"kafka://h:1/path", "bad"},
		{"kafka://h:1?max_gap=1&max_gap=2", "bad"},
		{"kafka://h:1?=2", "bad"},
		{"kafka://h:1?client_id=%zz", "bad"},
		{"kafka:/h:1", "bad"},
		{"memory://host", "bad"},
	} {
		file := filepath.Join(t.TempDir(), "secret")
		if err := os.WriteFile(file, []byte("of a file\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		text := "version: 1\ntransport: \"" + strings.ReplaceAll(c.url, "FILE", file) + "\"\n"
		cfg, err := parse(t, text, config.WithEnvironment([]string{"P=p@ss", "BUS=kafka://u:literal@e:1?tls=false&sasl.mechanism=plain"}))
		got := "bad"
		if err == nil {
			got = told(t, cfg)
		}
		if got != c.want {
			t.Errorf("%s: got %s (%v), want %s", c.url, got, err, c.want)
		}
	}
}

// told returns the settings of a transport as text.
func told(t *testing.T, c *config.Config) string {
	t.Helper()
	switch s := c.Transport.Settings.(type) {
	case *memory.Settings:
		text, err := json.Marshal(s)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	case *kafka.Settings:
		ca, create, user := "", int32(-1), ""
		if s.TLS != nil {
			ca = s.TLS.CA
		}
		if s.Create != nil {
			create = s.Create.Partitions
		}
		if s.SASL != nil {
			user = s.SASL.User + "/" + s.SASL.Password.Reveal()
		}
		return fmt.Sprintf("brokers=%v tls=%s create=%d id=%s user=%s", s.Brokers, ca, create, s.ClientID, user)
	case *sqs.Settings:
		return fmt.Sprintf("%s %s %v %v %v", s.Region, s.Fanout, s.FanoutTopics, s.Queues["orders/a"].External, s.LongPoll)
	default:
		t.Fatalf("settings are %T", s)
		return ""
	}
}

func TestEnvironmentAndFlagsOverride(t *testing.T) {
	t.Parallel()
	const text = `
version: 1
transport: kafka://h:1
databases: {main: {url: "sqlite://a.db"}}
outboxes: {default: {database: main, retention: 1h}, of-billing: {database: main, prefix: b_}}
subscriptions: {orders/fulfillment: {timeout: 3s}}
`
	flags := flag.NewFlagSet("test", flag.ContinueOnError)
	var set config.Set
	flags.Var(&set, "set", "")
	if err := flags.Parse([]string{"--set", "outboxes.default.batch=7", "--set", "subscriptions.orders/fulfillment.retry.max_attempts=4"}); err != nil {
		t.Fatal(err)
	}
	c, err := parse(t, text, config.WithSet(set), config.WithEnvironment([]string{
		"SEAMBUS_TRANSPORT_KAFKA_BROKERS=h2:1, h3:1",
		"SEAMBUS_TRANSPORT_KAFKA_CREATE_PARTITIONS=5",
		"SEAMBUS_OUTBOXES_DEFAULT_RETENTION=${env:KEEP}", "KEEP=5h",
		"SEAMBUS_OUTBOXES_DEFAULT_BATCH=6",
		"SEAMBUS_OUTBOXES_OF_BILLING_WORKERS=2",
		"SEAMBUS_DATABASES_OTHER_URL=postgres://app:plain@h/db",
		"SEAMBUS_SUBSCRIPTIONS_ORDERS_FULFILLMENT_CONCURRENCY=9",
		"SEAMBUS_SUBSCRIPTIONS_STOCK_FULFILLMENT_ON_DEAD=pass",
		"SEAMBUS_INBOX_DATABASE=main",
		"SEAMBUS_DRAIN_TIMEOUT=2m", "SEAMBUS_SERVICE=other", "SEAMBUS_TEST_ELSE=1", "SEAMBUS_=1", "SEAMBUS_DEFAULTS_TIMEOUT=",
	}))
	if err != nil {
		t.Fatal(err)
	}
	k := c.Transport.Settings.(*kafka.Settings)
	sub := c.Subscriptions["orders/fulfillment"]
	got := []any{
		k.Brokers, k.Create.Partitions, *c.Outboxes["default"].Retention, *c.Outboxes["default"].Batch, *c.Outboxes["of-billing"].Workers,
		c.Databases["other"].URL.String(), *sub.Concurrency, *sub.Timeout, sub.Retry.MaxAttempts, c.Subscriptions["stock/fulfillment"].OnDead,
		c.Inbox.Database, *c.DrainTimeout, c.Service,
	}
	want := []any{
		[]string{"h2:1", "h3:1"}, int32(5), 5 * time.Hour, 7, 2,
		"postgres://h/db", 9, 3 * time.Second, 4, "pass",
		"main", 2 * time.Minute, "other",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	c, err = parse(t, text, config.WithEnvironment([]string{"SEAMBUS_TRANSPORT=memory://"}))
	if err != nil || c.Transport.Name != "memory" {
		t.Error(c, err)
	}
	if err := set.Set("nothing"); err == nil {
		t.Error("a flag without a value was taken")
	}
}

func FuzzParse(f *testing.F) {
	files, err := filepath.Glob(configDir + "testdata/broken/*.yaml")
	if err != nil {
		f.Fatal(err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(text, "SEAMBUS_TRANSPORT_KAFKA_X=1", "a.b=c")
	}
	f.Add([]byte(whole), "SEAMBUS_=x", "")
	f.Add([]byte(whole), "SEAMBUS_OUTBOXES_A_B_C_RETENTION=x", "transport.kafka=1")
	f.Fuzz(func(t *testing.T, text []byte, env, set string) {
		c, err := config.Parse("f", text, config.WithDrivers(drivers()...), config.WithEnvironment([]string{env}), config.WithSet(config.Set{set}))
		if (c == nil) == (err == nil) {
			t.Fatal(c, err)
		}
		if _, err := config.Parse("f", text, config.WithEnvironment([]string{env})); err != nil {
			_ = err.Error()
		}
	})
}
