package withbrokers_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/sqs"
)

func parseRoutes(text string, env ...string) (*config.Config, error) {
	return config.Parse("a.yaml", []byte("version: 1\n"+text), config.WithEnvironment(env), config.WithDrivers(memory.Driver, kafka.Driver, sqs.Driver))
}

func TestAllMistakesInRoutesAreReported(t *testing.T) {
	t.Parallel()
	_, err := parseRoutes(`transport: memory
transports: {memory2: memory, East: "kafka://a:1", west: "kafka://b:1"}
topics: {a: {transport: north}, b: {from: west}, c: {transport: west, from: memory}, "d d": {transport: west}}
subscriptions: {c/billing: {}}`)
	for _, want := range []string{"transports.East", "topics.a.transport", "topics.b.transport", "is not durable", "needs an inbox", "is not a topic name"} {
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q is not in:\n%v", want, err)
		}
	}
}

func TestAURLInPlaceOfANameIsNotShown(t *testing.T) {
	t.Parallel()
	_, err := parseRoutes(`transport: kafka://a:1
topics: {a: {transport: "kafka://ada:hunter2@b:1"}, b: {transport: kafka, from: "kafka://ada:hunter2@b:1"}}`)
	if text := fmt.Sprint(err); strings.Count(text, "a URL is not the name of a transport") != 2 || strings.Contains(text, "hunter2") {
		t.Error(text)
	}
}

func TestAMisspeltDefaultIsComparedWithTheNamedTransports(t *testing.T) {
	t.Parallel()
	_, err := parseRoutes("transport: frankfrut\ntransports: {frankfurt: \"kafka://a:1\"}")
	if !strings.Contains(fmt.Sprint(err), `did you mean "frankfurt"?`) {
		t.Error(err)
	}
}

func TestForceIsAWarning(t *testing.T) {
	t.Parallel()
	cfg, err := parseRoutes("transport: kafka://a:1\ntopics: {orders: {transport: kafka, force: true}}")
	if err != nil {
		t.Fatal(err)
	}
	if text := fmt.Sprint(cfg.Warnings()); !strings.Contains(text, "topics.orders.force: disables the broker migration checks") {
		t.Error(text)
	}
}

func TestEachSubscriptionIsCheckedAgainstItsOwnTransport(t *testing.T) {
	t.Parallel()
	_, err := parseRoutes(`transport: kafka://a:1
transports: {aws: "sqs://eu-west-1"}
topics: {invoices: {transport: aws}}
subscriptions: {orders/mail: {retry: {max_delay: 48h, max_attempts: 99}}, invoices/mail: {retry: {max_delay: 48h, max_attempts: 99}}}`)
	if text := fmt.Sprint(err); !strings.Contains(text, "invoices/mail.retry.max_delay") || strings.Contains(text, "orders") {
		t.Error(text)
	}
}

func TestVariablesSetNamedTransportsAndRoutes(t *testing.T) {
	t.Parallel()
	cfg, err := parseRoutes(`transport: west
transports: {west: "kafka://a:1", east: "kafka://b:1"}
subscriptions: {orders/mail: {}}`, "SEAMBUS_TRANSPORTS_EAST_KAFKA_PREFIX=e-", "SEAMBUS_TOPICS_ORDERS_TRANSPORT=east")
	if err != nil {
		t.Fatal(err)
	}
	d, err := cfg.Describe()
	if err != nil || !strings.Contains(d.String(), "transport west\ntopic orders, on east\n") || d.TopicNames["orders"] != "e-*" || d.Subscriptions[0].Transport != "kafka" {
		t.Errorf("%#v, %v", d, err)
	}
}
