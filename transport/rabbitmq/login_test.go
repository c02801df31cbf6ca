package rabbitmq

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io"
	"log"
	"net"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
)

// asUser returns a copy of s for a user of the test with this password and these rights.
func asUser(t *testing.T, s *Settings, password, configure string) *Settings {
	t.Helper()
	c := *s
	c.User, c.Password = s.Prefix+"user", transport.NewSecret(password)
	must(t, manage("PUT", "users/"+c.User, object{"password": password, "tags": "management"}))
	t.Cleanup(func() { manage("DELETE", "users/"+c.User, nil) })
	must(t, manage("PUT", "permissions/"+vhostPath+"/"+c.User, object{"configure": configure, "write": "orders$", "read": "orders_billing$"}))
	return &c
}

func wantRefusal(t *testing.T, s *Settings, text string) {
	t.Helper()
	_, err := s.Open(t.Context(), transport.Needs{})
	if says(t, err, text); errors.Is(err, transport.ErrUnreachable) {
		t.Errorf("got %v, want a refusal", err)
	}
}

func TestRotatedPasswordIsUsedWithTheLeastRights(t *testing.T) {
	t.Parallel()
	admin, p := behindProxy(t, settings(t), nil)
	create(t, admin)
	admin.Create = false
	var current atomic.Pointer[Settings]
	current.Store(asUser(t, admin, "first", "^$"))
	finds(t, current.Load(), "ok no policy drops")
	tr, err := current.Load().connect(t.Context(), transport.Needs{Reload: func() transport.Settings { return current.Load() }})
	must(t, err)
	defer tr.Close()
	m := join(t, tr)

	current.Store(asUser(t, admin, "second", "^$"))
	p.setDown(false)
	await.Success(t, "the publish", func() error { return tr.Publisher().Publish("orders", events("a1")...) })
	m.next("a1")
	must(t, tr.get(t.Context(), new(report), nil, "queues", admin.queue("orders", "billing")))

	admin.Create = true
	must(t, open(t, admin).ensureExchange(t.Context(), "payments"))
	err = tr.Publisher().Publish("payments", events("b1")...)
	if says(t, err, "ACCESS_REFUSED"); !errors.Is(err, transport.ErrTopicUnavailable) {
		t.Errorf("got %v, want ErrTopicUnavailable", err)
	}
	admin.VHost = "missing"
	wantRefusal(t, admin, "NOT_ALLOWED")
}

// certify writes a new self-signed certificate and its key.
func certify(t *testing.T, files *TLSSettings) *tls.Config {
	t.Helper()
	public, private, err := ed25519.GenerateKey(nil)
	must(t, err)
	template := &x509.Certificate{NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	must(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	must(t, err)
	must(t, os.WriteFile(files.Cert, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600))
	must(t, os.WriteFile(files.Key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600))
	pair, err := tls.LoadX509KeyPair(files.Cert, files.Key)
	must(t, err)
	pool := x509.NewCertPool()
	pool.AddCert(pair.Leaf)
	return &tls.Config{Certificates: []tls.Certificate{pair}, ClientCAs: pool, ClientAuth: tls.RequireAndVerifyClientCert, SessionTicketsDisabled: true}
}

func TestTLSFilesAreReadForEachConnection(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	files := &TLSSettings{CA: filepath.Join(dir, "cert"), Cert: filepath.Join(dir, "cert"), Key: filepath.Join(dir, "key")}
	var current atomic.Pointer[tls.Config]
	current.Store(certify(t, files))
	secure := &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return current.Load(), nil }}
	s, p := behindProxy(t, settings(t), secure)
	target, err := url.Parse(s.Management)
	must(t, err)
	api := httptest.NewUnstartedServer(httputil.NewSingleHostReverseProxy(target))
	api.TLS, api.Config.ErrorLog = secure, log.New(io.Discard, "", 0)
	api.StartTLS()
	defer api.Close()
	s.TLS, s.Management = files, api.URL
	tr := open(t, s)
	m := join(t, tr)

	current.Store(certify(t, files))
	p.setDown(false)
	await.Success(t, "the publish", func() error { return tr.Publisher().Publish("orders", events("a1")...) })
	m.next("a1")
	finds(t, s, "ok no policy drops")

	for text, wrong := range map[string]*TLSSettings{
		"unknown authority":      {},
		"certificate required":   {CA: files.CA},
		"to match other.example": {CA: files.CA, ServerName: "other.example"},
		"has no PEM certificate": {CA: files.Key},
	} {
		s.TLS = wrong
		wantRefusal(t, s, text)
	}
}

func TestWrongPasswordIsARefusalAndIsNotShown(t *testing.T) {
	t.Parallel()
	s := settings(t)
	s.Password = transport.NewSecret("mistaken")
	_, err := s.Open(t.Context(), transport.Needs{})
	if says(t, err, "check user and password"); errors.Is(err, transport.ErrUnreachable) || strings.Contains(err.Error(), "mistaken") {
		t.Errorf("got %v", err)
	}
}
