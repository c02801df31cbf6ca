//go:build unix

package nats

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
)

func TestRotatedPasswordIsUsedForTheNextConnection(t *testing.T) {
	t.Parallel()
	srv := newServer(t, "authorization: {user: shop, password: first, timeout: 60}")
	with := func(password string) *Settings {
		s := srv.settings()
		s.User, s.Password, s.NoTLS = "shop", transport.NewSecret(password), true
		return s
	}
	says(t, with("wrong").Examine(t.Context(), transport.Needs{}), "Authorization Violation")
	var calls atomic.Int64
	tr, err := with("first").connect(t.Context(), transport.Needs{Reload: func() transport.Settings {
		if calls.Add(1) <= 4 { // the client would give up after two refusals
			return with("first")
		}
		return with("second")
	}})
	must(t, err)
	defer tr.Close()
	srv.kill()
	srv.start("authorization: {user: shop, password: second, timeout: 60}")
	await.Success(t, "the login", func() error { return tr.Ping(t.Context()) })
}

func TestDocumentedRightsAreEnoughAndAMissingOneIsNamed(t *testing.T) {
	t.Parallel()
	s := newServer(t, `authorization: {timeout: 60, users: [{user: shop, password: p, permissions: {
		publish: ["seambus.orders.*", "$JS.API.>", "$KV.seambus_groups.>"], subscribe: "_INBOX.>"}}]}`).settings()
	s.User, s.Password, s.NoTLS = "shop", transport.NewSecret("p"), true
	tr := open(t, s)
	publish(t, tr, "a1")
	subscribe(t, tr).next("a1")
	err := tr.Publisher().Publish("payments", message.NewMessage("b1", nil))
	if says(t, err, "Permissions Violation"); !errors.Is(err, transport.ErrTopicUnavailable) {
		t.Errorf("got %v, want ErrTopicUnavailable", err)
	}
}

func TestSecretGoesWithoutTLSOnlyIfAskedFor(t *testing.T) {
	t.Parallel()
	for authorization, login := range map[string]func(*Settings){
		"user: shop, password: word": func(s *Settings) { s.User, s.Password = "shop", transport.NewSecret("word") },
		"token: word":                func(s *Settings) { s.Token = transport.NewSecret("word") },
	} {
		s := newServer(t, "authorization: {timeout: 60, "+authorization+"}").settings()
		login(s)
		_, err := s.Open(t.Context(), transport.Needs{})
		if says(t, err, "was not sent", "tls: false"); errors.Is(err, transport.ErrUnreachable) {
			t.Errorf("a service would start and wait for the server: %v", err)
		}
		says(t, s.Examine(t.Context(), transport.Needs{}), "tls: false")
		s.NoTLS = true
		must(t, s.Examine(t.Context(), transport.Needs{}))
	}
}

func write(t *testing.T, text []byte) string {
	file := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(file, text, 0o600))
	return file
}

func TestTLSChecksBothSides(t *testing.T) {
	t.Parallel()
	public, private, _ := ed25519.GenerateKey(nil)
	c := &x509.Certificate{DNSNames: []string{"nats.test"}, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, c, c, public, private)
	must(t, err)
	secret, _ := x509.MarshalPKCS8PrivateKey(private)
	cert, key := write(t, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})), write(t, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret}))
	s := newServer(t, fmt.Sprintf("tls: {cert_file: %q, ca_file: %[1]q, key_file: %q, verify: true, timeout: 60}\nauthorization: {token: word, timeout: 60}", cert, key)).settings()
	s.Token = transport.NewSecret("word")
	for settings, works := range map[TLSSettings]bool{
		{cert, cert, key, "nats.test"}: true, {"", cert, key, "nats.test"}: false, {cert, "", "", "nats.test"}: false, {cert, cert, key, "other.test"}: false,
	} {
		s.TLS = &settings
		if err := s.Examine(t.Context(), transport.Needs{}); (err == nil) != works {
			t.Errorf("%+v: got %v", settings, err)
		}
	}
	s.TLS = nil // a server that requires TLS needs no key, if the client trusts it
	s.ClientOptions = []natsgo.Option{natsgo.Secure(&tls.Config{ServerName: "nats.test"}), natsgo.RootCAs(cert), natsgo.ClientCert(cert, key)}
	must(t, s.Examine(t.Context(), transport.Needs{}))
	s = newServer(t, "").settings()
	s.TLS = new(TLSSettings)
	says(t, s.Examine(t.Context(), transport.Needs{}), "secure connection not available")
}

func TestCredentialsFileLogsIn(t *testing.T) {
	t.Parallel()
	operator, _ := nkeys.CreateOperator()
	system, _ := nkeys.CreateAccount()
	account, _ := nkeys.CreateAccount()
	user, _ := nkeys.CreateUser()
	id := func(k nkeys.KeyPair) string { public, _ := k.PublicKey(); return public }
	jwt := func(by, of nkeys.KeyPair, claims string) string {
		encode := base64.RawURLEncoding.EncodeToString
		text := encode([]byte(`{"typ":"JWT","alg":"ed25519-nkey"}`)) + "." + encode(fmt.Appendf(nil, `{"iss":%q,"sub":%q,"nats":{"version":2,%s}}`, id(by), id(of), claims))
		signature, _ := by.Sign([]byte(text))
		return text + "." + encode(signature)
	}
	const unlimited = `"subs":-1,"data":-1,"payload":-1`
	s := newServer(t, fmt.Sprintf("operator: %q\nsystem_account: %q\nresolver: MEMORY\nresolver_preload: {%[2]s: %q, %s: %q}\nauthorization: {timeout: 60}",
		jwt(operator, operator, `"type":"operator"`), id(system), jwt(operator, system, `"type":"account"`),
		id(account), jwt(operator, account, `"type":"account","limits":{"conn":-1,"disk_storage":-1,`+unlimited+`}`))).settings()
	says(t, s.Examine(t.Context(), transport.Needs{}), "Authorization Violation")
	seed, _ := user.Seed()
	s.Credentials = write(t, fmt.Appendf(nil, "---BEGIN JWT---\n%s\n---END JWT---\n\n---BEGIN SEED---\n%s\n---END SEED---\n", jwt(account, user, `"type":"user",`+unlimited), seed))
	publish(t, open(t, s), "a1")
}
