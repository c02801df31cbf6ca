//go:build unix

package brokerdown_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
)

// mutualTLS returns the settings of a server that requires a client's certificate, and the
// parameters for the client's URL.
func mutualTLS(t *testing.T) (server *tls.Config, parameters string) {
	t.Helper()
	public, key, err := ed25519.GenerateKey(nil)
	must(t, err)
	template := &x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, NotAfter: time.Now().Add(24 * time.Hour)}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, public, key)
	must(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	must(t, err)
	write := func(kind string, data []byte) string {
		file := filepath.Join(t.TempDir(), "tls.pem")
		must(t, os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: data}), 0o600))
		return file
	}
	server = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{cert}, PrivateKey: key}}, ClientAuth: tls.RequireAnyClientCert}
	return server, fmt.Sprintf("?tls.ca=%s&tls.cert=%[1]s&tls.key=%s", write("CERTIFICATE", cert), write("PRIVATE KEY", private))
}

func TestBehindMutualTLSOnlyAMissingBrokerIsAnOutage(t *testing.T) {
	t.Parallel()
	for _, scheme := range []string{"kafka", "watermill-kafka"} {
		t.Run(scheme, func(t *testing.T) {
			t.Parallel()
			server, parameters := mutualTLS(t)
			fileFor := func(address, parameters string) string {
				return fmt.Sprintf("%stransport: %q\n", withRelay, scheme+"://"+address+parameters)
			}
			withLogin := startCluster(t, kfake.TLS(server), kfake.EnableSASL(), kfake.Superuser("PLAIN", "app", "sesame"))
			wantRefusal(t, startError(t, fileFor(withLogin, parameters)), "")
			wantRefusal(t, startError(t, fileFor(withLogin, "")), "")

			// A proxy ends TLS, and hangs up because its broker is down.
			proxy, err := tls.Listen("tcp", "127.0.0.1:0", server)
			must(t, err)
			defer proxy.Close()
			go func() {
				for conn, err := proxy.Accept(); err == nil; conn, err = proxy.Accept() {
					_, _ = conn.Read(make([]byte, 1024))
					_ = conn.Close()
				}
			}()
			s := start(t, fileFor(proxy.Addr().String(), parameters), orders)
			s.awaitReadiness(`"degraded"`, `"transport `+scheme+`"`)
			s.stopCleanly()
		})
	}
}
