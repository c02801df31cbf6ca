package kafka_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
)

func settings(c *cluster) *kafka.Settings {
	s := kafka.Driver().(*kafka.Settings)
	s.Brokers = c.brokers
	return s
}

func needs(topics ...string) transport.Needs {
	return transport.Needs{Publishes: topics, Logger: slog.New(slog.DiscardHandler)}
}

func TestDriverAuthenticates(t *testing.T) {
	t.Parallel()
	c := fakeSecured(t).cluster
	topic := c.mustTopic(t, 1)
	for _, mechanism := range []string{"plain", "scram256", "scram512"} {
		s := settings(c)
		s.SASL, s.NoTLS = &kafka.SASLSettings{Mechanism: mechanism, User: "admin", Password: transport.NewSecret("secret")}, true
		tr, err := s.Open(t.Context(), needs(topic))
		if err != nil {
			t.Errorf("%s: %v", mechanism, err)
			continue
		}
		if got, want := s.Capabilities().MaxDelay, tr.Capabilities().MaxDelay; got != want || got == 0 {
			t.Errorf("promises a delay of %v before it is open, %v after", got, want)
		}
		if err := tr.Close(); err != nil {
			t.Error(err)
		}
	}
	s := settings(c)
	s.SASL, s.NoTLS = &kafka.SASLSettings{Mechanism: "plain", User: "admin", Password: transport.NewSecret("wrong")}, true
	_, err := s.Open(t.Context(), needs())
	wants(t, err, "refuse the credentials")
}

func TestDriverNamesWhatIsWrong(t *testing.T) {
	t.Parallel()
	c := newFake(t)
	_, err := settings(c).Open(t.Context(), needs("missing"))
	wants(t, err, `"missing"`)

	garbage := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(garbage, []byte("none"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tls := range []kafka.TLSSettings{{CA: "/no/such/file"}, {CA: garbage}, {Cert: garbage, Key: garbage}} {
		s := settings(c)
		s.TLS = &tls
		_, err := s.Open(t.Context(), needs())
		wants(t, err, "kafka: tls: ")
	}
	s := settings(c)
	s.TLS, s.SASL, s.ProtocolVersion = &kafka.TLSSettings{Key: "k"}, &kafka.SASLSettings{User: "u"}, "seven"
	wants(t, s.Check(), "tls: a client certificate requires both cert and key", "sasl: mechanism is missing", `protocol version "seven"`)
}
