package withbrokers_test

import (
	"crypto/tls"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/rabbitmq"
	"github.com/seambus/seambus/transport/watermillkafka"
)

const clearTextStep = "would not be encrypted: set tls: true, or tls: false"

// readTransport reads a file with this transport. It connects to nothing.
func readTransport(text string, environment ...string) error {
	_, err := config.Parse("seambus.yaml", []byte("version: 1\ntransport: "+text+"\n"),
		config.WithDrivers(kafka.Driver, watermillkafka.Driver, rabbitmq.Driver), config.WithEnvironment(append(environment, "P=word")))
	return err
}

func TestASecretNeedsTLSOrANamedChoice(t *testing.T) {
	t.Parallel()
	for _, url := range []string{
		"kafka://app:${env:P}@127.0.0.1:1?sasl.mechanism=plain",
		"kafka://127.0.0.1:1?sasl.mechanism=oauthbearer&sasl.token=${env:P}",
		"kafka://app:${env:P}@127.0.0.1:1?sasl.mechanism=oauthbearer&sasl.token_url=https://127.0.0.1:1",
		"watermill-kafka://app:${env:P}@127.0.0.1:1?sasl.mechanism=plain",
		"rabbitmq://app:${env:P}@127.0.0.1:1?create=true",
	} {
		if err := readTransport(url); !strings.Contains(fmt.Sprint(err), clearTextStep) {
			t.Errorf("%s: got %v, want %q", url, err, clearTextStep)
		}
		for _, choice := range []string{"&tls=false", "&tls=true", "&tls.server_name=mq"} {
			if err := readTransport(url + choice); err != nil {
				t.Errorf("%s: %v", url+choice, err)
			}
		}
		scheme, _, _ := strings.Cut(strings.ReplaceAll(strings.ToUpper(url), "-", "_"), ":")
		if err := readTransport(url, "SEAMBUS_TRANSPORT_"+scheme+"_TLS=false"); err != nil {
			t.Errorf("%s with a variable: %v", url, err)
		}
	}
}

func TestLoginsThatSendNoSecretByAccidentAreAccepted(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		"kafka://127.0.0.1:1",
		"kafka://app:${env:P}@127.0.0.1:1?sasl.mechanism=scram256",
		"watermill-kafka://127.0.0.1:1",
		"watermill-kafka://app:${env:P}@127.0.0.1:1?sasl.mechanism=scram512",
		"rabbitmq://127.0.0.1:1", // guest
		"amqp://app:${env:P}@127.0.0.1:1",
		"amqps://app:${env:P}@127.0.0.1:1",
		"{rabbitmq: {servers: ['127.0.0.1:1'], user: app, password: '${env:P}', tls: false}}",
	} {
		if err := readTransport(text); err != nil {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestTLSInTheOptionsOfAKafkaClientCounts(t *testing.T) {
	t.Parallel()
	franz := func(o kgo.Opt) transport.Checker {
		s := kafka.Driver().(*kafka.Settings)
		s.Brokers, s.ClientOptions = []string{"127.0.0.1:1"}, []kgo.Opt{nil, o}
		s.SASL = &kafka.SASLSettings{Mechanism: "plain", User: "app", Password: transport.NewSecret("word")}
		return s
	}
	for name, c := range map[string]struct {
		transport.Checker
		refused bool
	}{
		"kgo.DialTLSConfig": {franz(kgo.DialTLSConfig(new(tls.Config))), false},
		"kgo.Dialer":        {franz(kgo.Dialer(new(net.Dialer).DialContext)), true},
		"kgo.Rack":          {franz(kgo.Rack("a")), true},
	} {
		if err := c.Check(); (err != nil) != c.refused || c.refused && !strings.Contains(err.Error(), clearTextStep) {
			t.Errorf("%s: got %v, want refused = %t", name, err, c.refused)
		}
	}
}
