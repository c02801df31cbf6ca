package cli

import (
	"crypto/tls"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// fakeRole gives the AWS SDK static credentials, and no other source.
func fakeRole(t *testing.T) {
	for name, value := range map[string]string{
		"AWS_ACCESS_KEY_ID": "FAKEID", "AWS_SECRET_ACCESS_KEY": "fake", "AWS_SESSION_TOKEN": "a/b+c=", "AWS_EC2_METADATA_DISABLED": "true",
		"AWS_CONFIG_FILE": os.DevNull, "AWS_SHARED_CREDENTIALS_FILE": os.DevNull, "AWS_PROFILE": "", "AWS_REGION": "us-east-2",
	} {
		t.Setenv(name, value)
	}
}

// loopbackTLS returns the configuration of a server, and the file with which clients trust it.
func loopbackTLS(t *testing.T) (server *tls.Config, ca string) {
	s := httptest.NewTLSServer(nil)
	s.Close()
	ca = filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	return &tls.Config{Certificates: s.TLS.Certificates}, ca
}

// passwordStub is a database server that asks for the password over TLS, as RDS does for IAM, and
// then refuses it.
type passwordStub struct {
	scheme, address, ca string
	trust               string // the parameter with which a client accepts the certificate
	tls                 *tls.Config
	password            atomic.Value
}

func eachPasswordStub(t *testing.T, test func(*testing.T, *passwordStub)) {
	for _, scheme := range []string{"postgres", "mysql"} {
		t.Run(scheme, func(t *testing.T) {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			server, ca := loopbackTLS(t)
			s := &passwordStub{scheme: scheme, address: l.Addr().String(), trust: "sslmode=verify-full&sslrootcert=" + ca, tls: server, ca: ca}
			s.password.Store("")
			serve := s.postgres
			if scheme == "mysql" {
				serve, s.trust = s.mysql, "sslrootcert="+ca
			}
			var wg sync.WaitGroup
			defer wg.Wait()
			defer l.Close()
			wg.Go(func() {
				for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
					wg.Go(func() { serve(conn); conn.Close() })
				}
			})
			test(t, s)
		})
	}
}

func (s *passwordStub) postgres(conn net.Conn) {
	io.CopyN(io.Discard, conn, 8) // the request for TLS
	conn.Write([]byte("S"))
	conn = tls.Server(conn, s.tls)
	b := pgproto3.NewBackend(conn, conn)
	b.ReceiveStartupMessage()
	b.Send(&pgproto3.AuthenticationCleartextPassword{})
	b.Flush()
	if m, err := b.Receive(); err == nil {
		s.password.Store(m.(*pgproto3.PasswordMessage).Password)
	}
	b.Send(&pgproto3.ErrorResponse{Severity: "FATAL", Code: "28P01", Message: "the stub refuses"})
	b.Flush()
}

func (s *passwordStub) mysql(conn net.Conn) {
	send := func(number byte, body string) { conn.Write(append([]byte{byte(len(body)), 0, 0, number}, body...)) }
	receive := func() string {
		var head [4]byte
		io.ReadFull(conn, head[:])
		body, _ := io.ReadAll(io.LimitReader(conn, int64(head[0])|int64(head[1])<<8))
		return string(body)
	}
	// The greeting offers protocol 4.1, TLS and plugins.
	send(0, "\x0a8.0.0\x00\x01\x00\x00\x0012345678\x00\x09\x8a\x21\x02\x00\x08\x00\x15"+strings.Repeat("\x00", 10)+"123456789012\x00mysql_native_password\x00")
	receive()
	conn = tls.Server(conn, s.tls)
	receive()
	send(3, "\xfemysql_clear_password\x00")
	if password := strings.TrimSuffix(receive(), "\x00"); password != "" {
		s.password.Store(password)
	}
	send(5, "\xff\x15\x04#28000the stub refuses")
}

func TestCommandsLogInWithRDSTokens(t *testing.T) {
	fakeRole(t)
	eachPasswordStub(t, func(t *testing.T, s *passwordStub) {
		file := func(parameters string) string {
			return writeConfig(t, fmt.Sprintf("version: 1\ntransport: memory\ninbox: {}\ndatabases: {main: {url: '%s://app@%s/shop?%s', auth: rds_iam, region: eu-west-1}}\n", s.scheme, s.address, parameters))
		}
		for _, command := range [][]string{{"check"}, {"migrate", "up"}} {
			_, out, errOut := call(t, append(command, "--config", file(s.trust))...)
			wantText(t, out+errOut, "the stub refuses")
			wantText(t, s.password.Swap("").(string), s.address+"?Action=connect&DBUser=app&", "FAKEID", "eu-west-1%2Frds-db", "Token=a%2Fb%2Bc%3D&", "X-Amz-Signature=")
			if strings.Contains(out+errOut, "X-Amz") {
				t.Errorf("the token is printed: %s%s", out, errOut)
			}
		}
		_, out, _ := call(t, "check", "--config", file(""))
		wantText(t, out, "certificate")
		if s.password.Load() != "" {
			t.Error("a server with an unknown certificate got the token")
		}
	})
}

func TestRunningCommandsReadCertificateAndPasswordFilesAgain(t *testing.T) {
	t.Parallel()
	eachPasswordStub(t, func(t *testing.T, s *passwordStub) {
		secret := filepath.Join(t.TempDir(), "password")
		os.WriteFile(secret, []byte("first"), 0o600)
		if s.scheme == "mysql" {
			s.trust += "&allowCleartextPasswords=true"
		}
		f := connection{config: writeConfig(t, fmt.Sprintf("version: 1\ntransport: memory\ninbox: {}\ndatabases: {main: {url: '%s://app:${file:%s}@%s/shop?%s'}}\n", s.scheme, secret, s.address, s.trust))}
		p, err := f.inbox(new(cobra.Command))
		if err != nil {
			t.Fatal(err)
		}
		db, err := p.connect()
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		trusted, _ := os.ReadFile(s.ca)
		os.WriteFile(s.ca, []byte("not a certificate"), 0o600)
		if err := db.PingContext(t.Context()); s.password.Load() != "" {
			t.Errorf("the server got the password, though no authority is trusted (%v)", err)
		}
		os.WriteFile(s.ca, trusted, 0o600)
		for _, want := range []string{"first", "s@e/c?o:n%d"} {
			os.WriteFile(secret, []byte(want+"\n"), 0o600)
			if err := db.PingContext(t.Context()); s.password.Load() != want {
				t.Errorf("the server got %q, want %q (%v)", s.password.Load(), want, err)
			}
		}
	})
}

func TestCheckLogsInAtMSK(t *testing.T) {
	fakeRole(t)
	server, ca := loopbackTLS(t)
	fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.TLS(server))
	if err != nil {
		t.Fatal(err)
	}
	defer fake.Close()
	var signed atomic.Value
	fake.Control(func(r kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		login, isLogin := r.(*kmsg.SASLAuthenticateRequest)
		if isLogin {
			_, token, _ := strings.Cut(strings.TrimRight(string(login.SASLAuthBytes), "\x01"), "Bearer ")
			text, _ := base64.RawURLEncoding.DecodeString(token)
			signed.Store(string(text))
		}
		return r.ResponseKind(), nil, isLogin || r.Key() == kmsg.SASLHandshake.Int16()
	})
	code, out, errOut := call(t, "check", "--config", writeConfig(t, "version: 1\ntransport: kafka://"+fake.ListenAddrs()[0]+"?sasl.mechanism=msk_iam&tls.ca="+ca+"\n"))
	if code != 0 {
		t.Fatalf("exit code %d: %s%s", code, out, errOut)
	}
	wantText(t, signed.Load().(string), "kafka-cluster%3AConnect", "FAKEID", "us-east-2%2Fkafka-cluster")
}
