package pgxdb_test

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/tracelog"

	"github.com/seambus/seambus/config/pgxdb"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// rotate writes a new certificate and its key into dir. It serves as client, server and authority.
func rotate(t *testing.T, dir string) *tls.Certificate {
	public, key, err := ed25519.GenerateKey(nil)
	must(t, err)
	template := &x509.Certificate{DNSNames: []string{"db"}, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, key)
	must(t, err)
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, "crt"), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "key"), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}), 0o600))
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}

// serve lets in a client that presents the certificate, and answers each of its messages.
func serve(conn net.Conn, certificate *tls.Certificate) {
	defer conn.Close()
	io.ReadFull(conn, make([]byte, 8)) // SSLRequest
	conn.Write([]byte("S"))
	secure := tls.Server(conn, &tls.Config{Certificates: []tls.Certificate{*certificate}, ClientAuth: tls.RequireAnyClientCert, SessionTicketsDisabled: true})
	backend := pgproto3.NewBackend(secure, secure)
	_, err := backend.ReceiveStartupMessage()
	if err != nil || !bytes.Equal(secure.ConnectionState().PeerCertificates[0].Raw, certificate.Certificate[0]) {
		return
	}
	backend.Send(&pgproto3.AuthenticationOk{})
	for err == nil {
		backend.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
		backend.Flush()
		var msg pgproto3.FrontendMessage
		msg, err = backend.Receive()
		if _, query := msg.(*pgproto3.Query); !query {
			return
		}
	}
}

func TestNewConnectionsUseTheCurrentCertificates(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var current atomic.Pointer[tls.Certificate]
	current.Store(rotate(t, dir))
	stack, err := open(t, fmt.Sprintf(`main: {url: "postgres://shop@db/shop?sslmode=verify-full&sslrootcert=%[1]s/crt&sslcert=%[1]s/crt&sslkey=%[1]s/key"}`, dir),
		pgxdb.WithPools(func(c *pgxpool.Config) {
			c.ConnConfig.LookupFunc = func(context.Context, string) ([]string, error) { return []string{"127.0.0.1"}, nil }
			c.ConnConfig.DialFunc = func(context.Context, string, string) (net.Conn, error) {
				client, server := net.Pipe()
				go serve(server, current.Load())
				return client, nil
			}
		}))
	must(t, err)
	current.Store(rotate(t, dir))
	pool := pgxdb.Pool(stack.DB("main"))
	pool.Reset()
	must(t, pool.Ping(t.Context()))
}

func TestAdjustRunsOnceAndAppliesToEveryConnection(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	var calls atomic.Int32
	tracer := &tracelog.TraceLog{LogLevel: tracelog.LogLevelNone}
	stack, err := open(t, fmt.Sprintf("main: {url: %q}", dialecttest.Postgres(t).DSN), pgxdb.WithPools(func(c *pgxpool.Config) {
		calls.Add(1)
		c.ConnConfig.Tracer = tracer
		c.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeExec
		c.ConnConfig.User = "ignored"
	}))
	must(t, err)
	for range 2 {
		conn, err := pgxdb.Pool(stack.DB("main")).Acquire(t.Context())
		must(t, err)
		defer conn.Release()
		if c := conn.Conn().Config(); c.Tracer != tracer || c.DefaultQueryExecMode != pgx.QueryExecModeExec || c.ConnectTimeout != 10*time.Second || calls.Load() != 1 {
			t.Errorf("after %d calls the connection has the tracer %v, the mode %v and the timeout %v", calls.Load(), c.Tracer, c.DefaultQueryExecMode, c.ConnectTimeout)
		}
	}
}
