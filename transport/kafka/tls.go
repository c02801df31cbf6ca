package kafka

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"sync/atomic"

	"github.com/seambus/seambus/internal/login/tlsfiles"
)

// TLSSettings configures TLS. The files are reread for each new connection, so certificates can be
// rotated without a restart.
type TLSSettings struct {
	CA         string `config:"ca" doc:"PEM file of the certificate authorities to trust. Default: the system's."`
	Cert       string `config:"cert" doc:"PEM file of this client's certificate."`
	Key        string `config:"key" doc:"PEM file of this client's private key."`
	ServerName string `config:"server_name" doc:"Name in the brokers' certificates. Default: the broker's host name."`
}

// dialer returns a dialer that reads the files for each connection. A certificate and its key may
// be replaced one after the other, so the dialer keeps the last files that were valid.
func (s *TLSSettings) dialer(log *slog.Logger) (func(*net.Dialer) dialFunc, error) {
	first, err := tlsfiles.Load(s.CA, s.Cert, s.Key, s.ServerName)
	if err != nil {
		return nil, err
	}
	var last atomic.Pointer[tls.Config]
	last.Store(first)
	return func(d *net.Dialer) dialFunc {
		return func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := tlsfiles.Load(s.CA, s.Cert, s.Key, s.ServerName)
			if err == nil {
				last.Store(c)
			} else {
				log.WarnContext(ctx, "cannot reload certificates, using the previous ones", "error", err)
				c = last.Load()
			}
			return (&tls.Dialer{NetDialer: d, Config: c}).DialContext(ctx, network, address)
		}
	}, nil
}
