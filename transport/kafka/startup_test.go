package kafka_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"math/big"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
)

// wants fails the test unless err contains all texts.
func wants(t *testing.T, err error, names ...string) {
	t.Helper()
	for _, n := range names {
		if err == nil || !strings.Contains(err.Error(), n) {
			t.Errorf("error does not name %q: %v", n, err)
		}
	}
}

func TestOptionsAreCheckedTogether(t *testing.T) {
	t.Parallel()
	_, err := kafka.New(t.Context(), []string{"nowhere"}, kafka.WithMaxMessageBytes(1), kafka.WithProtocolVersion("old"),
		kafka.WithSessionTimeout(-1), kafka.WithMaxWaiting(0), kafka.WithCommitInterval(0))
	wants(t, err, `"nowhere"`, "max message bytes is 1", `"old"`, "session timeout is -1ns", "max waiting is 0", "commit interval is 0s")
}

func TestUnreachableBrokersAreNamed(t *testing.T) {
	t.Parallel()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := listener.Addr().String()
	listener.Close()
	_, err = kafka.New(t.Context(), []string{address})
	wants(t, err, address, transport.ErrUnavailable.Error())
}

func TestCredentials(t *testing.T) {
	t.Parallel()
	eachSecured(t, func(t *testing.T, c *secured) {
		for name, with := range mechanisms {
			tr, err := kafka.New(t.Context(), c.guarded, with("admin", "secret"))
			if err != nil {
				t.Errorf("%s: %v", name, err)
				continue
			}
			tr.Close()
			_, err = kafka.New(t.Context(), c.guarded, with("admin", "wrong"))
			wants(t, err, c.guarded[0], "refuse the credentials")
			if err != nil && strings.Contains(err.Error(), "wrong") {
				t.Errorf("%s: the error tells the password: %v", name, err)
			}
		}
		_, err := kafka.New(t.Context(), c.guarded)
		wants(t, err, c.guarded[0])
	})
}

func TestMissingRightsAreNamedAtStart(t *testing.T) {
	t.Parallel()
	eachSecured(t, func(t *testing.T, c *secured) {
		topic := c.mustTopic(t, 1)
		group := "group-of-" + topic
		c.allow(t, kadm.NewACLs().Topics(topic).Operations(kadm.OpDescribe))
		as := kafka.WithPlain("clerk", "secret")
		_, err := kafka.New(t.Context(), c.guarded, as, kafka.WithRequiredTopics(topic))
		wants(t, err, topic, "write", "TOPIC_AUTHORIZATION_FAILED")
		tr, err := kafka.New(t.Context(), c.guarded, as, kafka.WithTopicCreation(kafka.TopicConfig{}))
		if err != nil {
			t.Fatal(err)
		}
		defer tr.Close()
		sub, err := tr.Subscriber(transport.SubscriberConfig{Group: group})
		if err != nil {
			t.Fatal(err)
		}
		_, err = sub.Subscribe(t.Context(), topic)
		wants(t, err, topic, group, "read", "TOPIC_AUTHORIZATION_FAILED", "GROUP_AUTHORIZATION_FAILED")
		err = tr.Publisher().Publish(topic, keyed("k", "1"))
		wants(t, err, topic, "AUTHORIZATION_FAILED")
		if transport.Permanent(err) {
			t.Errorf("a right that can be given is not a reason to give a message up: %v", err)
		}
		for _, unseen := range []string{c.mustTopic(t, 1), topic + "-that-is-not-there"} {
			_, err = sub.Subscribe(t.Context(), unseen)
			wants(t, err, unseen, "AUTHORIZATION_FAILED")
		}
		if details, err := c.admin.ListTopics(t.Context()); err != nil || details.Has(topic+"-that-is-not-there") {
			t.Errorf("a topic was created without the right to (%v)", err)
		}
	})
}

// A process can publish and consume with only Read and Write.
func TestDocumentedRightsAreEnough(t *testing.T) {
	t.Parallel()
	eachSecured(t, func(t *testing.T, c *secured) {
		topic := c.mustTopic(t, 2)
		c.allow(t, kadm.NewACLs().Topics(topic).Groups(topic).Operations(kadm.OpRead))
		c.allow(t, kadm.NewACLs().Topics(topic).Operations(kadm.OpWrite))
		for name, with := range mechanisms {
			if name == "PLAIN" || c.fake == nil {
				clerk := &cluster{brokers: c.guarded}
				tr := clerk.open(t, with("clerk", "secret"), kafka.WithRequiredTopics(topic))
				publish(t, tr, topic, keyed("k", name), keyed("k", name+" again"))
				sub, msgs := join(t, tr, topic, topic, 1)
				expect(t, msgs, name).Ack()
				expect(t, msgs, name+" again").Ack()
				if err := sub.Close(); err != nil {
					t.Error(err)
				}
			}
		}
	})
}

func TestMissingTopicsAreNamedAndNotCreated(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	_, err := kafka.New(t.Context(), c.brokers, kafka.WithRequiredTopics("no-such-topic", "nor-this"))
	wants(t, err, `"no-such-topic"`, `"nor-this"`, "or set create")
	tr := c.open(t)
	sub, err := tr.Subscriber(transport.SubscriberConfig{Group: "g"})
	if err != nil {
		t.Fatal(err)
	}
	_, err = sub.Subscribe(t.Context(), "no-such-topic")
	wants(t, err, `"no-such-topic"`, `"g"`, "or set create")
	err = tr.Publisher().Publish("no-such-topic", keyed("k", "1"))
	wants(t, err, `"no-such-topic"`, "or set create")
	details, err := c.admin.ListTopics(t.Context())
	if err != nil || details.Has("no-such-topic") || details.Has("nor-this") {
		t.Errorf("a topic was created: %v", err)
	}
}

func TestTopicsAreCreatedAsConfigured(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	name := unique("created-")
	tr := c.open(t, kafka.WithTopicCreation(kafka.TopicConfig{Partitions: 3, Replication: 1, Retention: time.Hour}),
		kafka.WithRequiredTopics(name))
	publish(t, tr, name, keyed("k", "1"))
	details, err := c.admin.ListTopics(t.Context(), name)
	if err != nil || len(details[name].Partitions) != 3 {
		t.Errorf("%d partitions, want 3 (%v)", len(details[name].Partitions), err)
	}
	configs, err := c.admin.DescribeTopicConfigs(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	for _, cfg := range configs[0].Configs {
		if cfg.Key == "retention.ms" && cfg.MaybeValue() != "3600000" {
			t.Errorf("retention is %s ms, want an hour", cfg.MaybeValue())
		}
	}
}

func TestTLS(t *testing.T) {
	t.Parallel()
	server, client := certificates(t)
	fake := newFake(t, kfake.TLS(server), kfake.SeedTopics(1, "orders"))
	overTLS(t, fake.brokers, client, "orders")
}

func TestTLSOnARealBroker(t *testing.T) {
	t.Parallel()
	c := needReal(t)
	pem, err := os.ReadFile(testlevel.Server(t, "SEAMBUS_TEST_KAFKA_CERTIFICATE"))
	if err != nil {
		t.Fatal(err)
	}
	client := &tls.Config{RootCAs: x509.NewCertPool()}
	if !client.RootCAs.AppendCertsFromPEM(pem) {
		t.Fatal("no certificate")
	}
	topic := c.mustTopic(t, 1)
	overTLS(t, []string{testlevel.Server(t, "SEAMBUS_TEST_KAFKA_TLS_BROKERS")}, client, topic)
	both := []string{testlevel.Server(t, "SEAMBUS_TEST_KAFKA_SASL_TLS_BROKERS")}
	for _, with := range mechanisms {
		overTLS(t, both, client, topic, with("admin", "secret"))
	}
	_, err = kafka.New(t.Context(), both, kafka.WithTLS(client), kafka.WithSCRAM512("admin", "wrong"))
	wants(t, err, both[0], "refuse the credentials")
	_, err = kafka.New(t.Context(), both, kafka.WithSCRAM512("admin", "secret"))
	wants(t, err, both[0]) // this broker needs TLS
}

// overTLS publishes a message and reads it again, with a limited protocol version.
func overTLS(t *testing.T, brokers []string, client *tls.Config, topic string, opts ...kafka.Option) {
	t.Helper()
	c := &cluster{brokers: brokers}
	tr := c.open(t, append(opts, kafka.WithTLS(client), kafka.WithProtocolVersion("3.6"))...)
	id := unique("m")
	publish(t, tr, topic, keyed("k", id))
	_, msgs := join(t, tr, topic, unique("reader-"), 1)
	for m := next(t, msgs); m.UUID != id; m = next(t, msgs) {
		m.Ack()
	}
	_, err := kafka.New(t.Context(), brokers, append(opts, kafka.WithTLS(nil))...) // the system does not trust the test's certificate
	wants(t, err, brokers[0], "certificate")
}

func certificates(t *testing.T) (server, client *tls.Config) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		IsCA: true, BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AddCert(cert)
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}}, &tls.Config{RootCAs: pool}
}
