package kafka_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
)

func parseTransport(text string) (*config.Config, error) {
	return config.Parse("seambus.yaml", []byte("version: 1\ntransport: "+text), config.WithDrivers(kafka.Driver), config.WithEnvironment([]string{"P=hunter2"}))
}

func fromFile(t *testing.T, format string, args ...any) transport.Transport {
	t.Helper()
	cfg, err := parseTransport(fmt.Sprintf(format, args...))
	if err != nil {
		t.Fatal(err)
	}
	stack, err := config.Open(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { stack.Close() })
	return stack.Transport()
}

// replaceFile writes a file in one step, as secret stores do.
func replaceFile(t *testing.T, path, text string) {
	t.Helper()
	if err := errors.Join(os.WriteFile(path+".new", []byte(text), 0o600), os.Rename(path+".new", path)); err != nil {
		t.Fatal(err)
	}
}

// connectAgain publishes several messages. The first such call of a transport opens new connections.
func connectAgain(t *testing.T, tr transport.Transport) {
	t.Helper()
	publish(t, tr, "orders", keyed("k", "1"), keyed("k", "2"))
}

// recordLogins returns a broker that accepts any login, and a function that returns all logins.
func recordLogins(t *testing.T) (broker string, logins func() string) {
	c := newFake(t, kfake.SeedTopics(1, "orders"))
	var all atomic.Value
	all.Store("")
	c.fake.Control(func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.fake.KeepControl()
		switch r := r.(type) {
		case *kmsg.SASLHandshakeRequest:
			all.Store(all.Load().(string) + r.Mechanism)
		case *kmsg.SASLAuthenticateRequest:
			all.Store(all.Load().(string) + string(r.SASLAuthBytes))
		default:
			return nil, nil, false
		}
		return r.ResponseKind(), nil, true
	})
	return c.brokers[0], func() string { return all.Load().(string) }
}

func TestNewConnectionsUseRotatedCredentials(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ link, file, want string }{
		"password":  {"kafka://app:${file:FILE}@BROKER?tls=false&sasl.mechanism=plain", "%s", "app\x00second"},
		"whole URL": {"${file:FILE}", "kafka://%s:%[1]s@BROKER?tls=false&sasl.mechanism=plain", "second\x00second"},
		"token":     {"kafka://BROKER?tls=false&sasl.mechanism=oauthbearer&sasl.token=${file:FILE}&sasl.extensions.logicalCluster=c1", "%s", "auth=Bearer second\x01logicalCluster=c1"},
	} {
		t.Run(name, func(t *testing.T) {
			broker, logins := recordLogins(t)
			file := filepath.Join(t.TempDir(), "secret")
			fill := strings.NewReplacer("FILE", file, "BROKER", broker).Replace
			replaceFile(t, file, fmt.Sprintf(fill(c.file), "first"))
			early, late := fromFile(t, "%q", fill(c.link)), fromFile(t, "%q", fill(c.link))
			replaceFile(t, file, "")
			connectAgain(t, early)
			replaceFile(t, file, fmt.Sprintf(fill(c.file), "second"))
			connectAgain(t, late)
			if !strings.Contains(logins(), c.want) {
				t.Errorf("logins %q, want %q", logins(), c.want)
			}
		})
	}
	t.Run("SCRAM", func(t *testing.T) {
		c, file := fakeSecured(t), filepath.Join(t.TempDir(), "secret")
		replaceFile(t, file, "secret")
		tr := fromFile(t, "kafka://admin:${file:%s}@%s?sasl.mechanism=scram256&create=true", file, c.guarded[0])
		publish(t, tr, "orders", keyed("k", "0"))
		altered, err := c.admin.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{{User: "admin", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "second"}})
		if err = errors.Join(err, altered.Error()); err != nil {
			t.Fatal(err)
		}
		replaceFile(t, file, "second")
		connectAgain(t, tr)
	})
}

func TestNewConnectionsUseRotatedCertificates(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "all.pem")
	var current atomic.Pointer[tls.Config]
	rotate := func() { // one certificate serves as authority, for the broker and for the client
		server, client := certificates(t)
		server.ClientAuth, server.ClientCAs = tls.RequireAndVerifyClientCert, client.RootCAs
		key, err := x509.MarshalPKCS8PrivateKey(server.Certificates[0].PrivateKey)
		if err != nil {
			t.Fatal(err)
		}
		replaceFile(t, file, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificates[0].Certificate[0]}))+
			string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})))
		current.Store(server)
	}
	rotate()
	c := newFake(t, kfake.SeedTopics(1, "orders"), kfake.TLS(&tls.Config{
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return current.Load(), nil },
	}))
	const text = "{kafka: {brokers: [%q], tls: {ca: %q, cert: %[2]q, key: %[2]q}}}"
	early, late := fromFile(t, text, c.brokers[0], file), fromFile(t, text, c.brokers[0], file)
	publish(t, late, "orders", keyed("k", "0"))
	replaceFile(t, file, "half written")
	connectAgain(t, early)
	rotate()
	connectAgain(t, late)
}

func TestTokenComesFromAnOAuthServer(t *testing.T) {
	t.Parallel()
	var given atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if id, secret, _ := r.BasicAuth(); id != "app" || secret != "hunter2" || r.FormValue("scope") != "a b" {
			w.WriteHeader(http.StatusUnauthorized)
			fmt.Fprint(w, `{"error":"invalid_client","error_description":"private details"}`)
			return
		}
		fmt.Fprintf(w, `{"access_token":"t%d","expires_in":36000}`, given.Add(1))
	}))
	t.Cleanup(server.Close)
	broker, logins := recordLogins(t)
	rest := ":${env:P}@" + broker + "?tls=false&sasl.mechanism=oauthbearer&sasl.scopes=a,b&sasl.token_url=" + server.URL
	connectAgain(t, fromFile(t, "kafka://app%s", rest))
	if got := logins(); !strings.HasPrefix(got, "OAUTHBEARER") || strings.Count(got, "Bearer t1") < 2 || given.Load() != 1 {
		t.Errorf("%d tokens for the logins %q, want one for all", given.Load(), got)
	}

	cfg, err := parseTransport("kafka://stranger" + rest)
	if err != nil {
		t.Fatal(err)
	}
	_, err = config.Examine(t.Context(), cfg)
	wants(t, err, "no token", "401", "invalid_client")
	if strings.Contains(err.Error(), "private details") || !errors.Is(err, transport.ErrUnavailable) {
		t.Errorf("want ErrUnavailable without the server's text: %v", err)
	}
}

func TestPublishingContinuesWhenTokensAreBack(t *testing.T) {
	t.Parallel()
	broker, _ := recordLogins(t)
	var failures atomic.Int64
	tr := (&cluster{brokers: []string{broker}}).open(t, kafka.WithRequiredTopics("orders"), kafka.WithOAuthBearer(func(context.Context) (string, error) {
		if failures.Add(-1) >= 0 {
			return "", errors.New("the identity provider is down")
		}
		return "token", nil
	}, nil))
	failures.Store(2)
	for err := errors.New("not sent"); err != nil; {
		if err = tr.Publisher().Publish("orders", keyed("a", "1"), keyed("b", "2")); err != nil && (!errors.Is(err, transport.ErrUnavailable) || failures.Load() < -20) {
			t.Fatal(err)
		}
	}
}

func TestSettingsMustFitTheirMechanism(t *testing.T) {
	t.Parallel()
	for sasl, want := range map[string][]string{
		"mechanism: plain, region: x":                            {"sasl.user: is missing", "sasl.password: is missing", "sasl.region: has no effect"},
		"mechanism: oauthbearer":                                 {"set token, or token_url"},
		"mechanism: oauthbearer, token: plain":                   {"plain text"},
		"mechanism: oauthbearer, token_url: 'http://id.invalid'": {"is not an https URL", "sasl.user: is missing"},
		"mechanism: msk_iam":                                     {"mskiam.Driver", "add tls: true"},
	} {
		_, err := parseTransport("{kafka: {brokers: ['127.0.0.1:1'], sasl: {" + sasl + "}}}")
		wants(t, err, want...)
	}
}
