// Package tlsfiles reads the TLS configuration of a client from PEM files.
package tlsfiles

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"

	"github.com/seambus/seambus/internal/safetext/input"
)

const maxBytes = 4 << 20 // of each file

// Load reads the files. An empty ca means the system's authorities, an empty cert means no client
// certificate, and an empty serverName means the host's name.
func Load(ca, cert, key, serverName string) (*tls.Config, error) {
	c := &tls.Config{ServerName: serverName, MinVersion: tls.VersionTLS12}
	if ca != "" {
		pem, err := input.ReadFile(ca, maxBytes)
		if err != nil {
			return nil, fmt.Errorf("ca: %w", err)
		}
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("ca: %s contains no certificate in PEM format", ca)
		}
	}
	if cert != "" {
		pair, err := loadPair(cert, key)
		if err != nil {
			return nil, fmt.Errorf("cert: %w", err)
		}
		c.Certificates = []tls.Certificate{pair}
	}
	return c, nil
}

func loadPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := input.ReadFile(certFile, maxBytes)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := input.ReadFile(keyFile, maxBytes)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}
