package nats

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"time"

	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/delivery"
)

// callTimeout limits a request to the server.
const callTimeout = 10 * time.Second

// TLSSettings configures TLS. The files are reread for each new connection, so certificates can be
// rotated without a restart.
type TLSSettings struct {
	CA         string `config:"ca" doc:"PEM file of the certificate authorities to trust. Default: the system's."`
	Cert       string `config:"cert" doc:"PEM file of this client's certificate."`
	Key        string `config:"key" doc:"PEM file of this client's private key."`
	ServerName string `config:"server_name" doc:"Name in the servers' certificates. Default: the server's host name."`
}

func (s *Settings) connect(ctx context.Context, needs transport.Needs) (*natsTransport, error) {
	err := errors.Join(s.Check(), ctx.Err())
	if err != nil {
		return nil, err
	}
	t := &natsTransport{settings: *s, opened: ctx, changed: needs.Changed, log: cmp.Or(needs.Logger, slog.New(slog.DiscardHandler))}
	if needs.ReadOnly {
		t.settings.Create = nil
	}
	t.engine = delivery.New("nats", t.join, t.log)
	servers := strings.Join(s.Servers, ",")
	if t.conn, err = dial(ctx, servers, t.settings.options(t.log, needs.Reload)); err != nil {
		if s.TLS == nil && s.hasSecret() && errors.Is(err, natsgo.ErrSecureConnWanted) {
			err = fmt.Errorf("%w, so the password or token was not sent: enable TLS on the server, or set tls: false to send it in clear text", err)
		}
		return nil, fmt.Errorf("connect to %s: %w", servers, t.reach(err))
	}
	if t.js, err = jetstream.New(t.conn, jetstream.WithDefaultTimeout(callTimeout)); err == nil {
		_, err = ask(ctx, func(ctx context.Context) (any, error) { return nil, t.Ping(ctx) })
		err = t.reach(err)
	}
	if most := t.conn.MaxPayload(); int64(s.MaxMessageBytes) > most {
		err = errors.Join(err, fmt.Errorf("max_message_bytes is %d, but the server's max_payload is %d: lower max_message_bytes or raise max_payload", s.MaxMessageBytes, most))
	}
	if err != nil {
		t.conn.Close()
		return nil, err
	}
	return t, nil
}

// dial returns when ctx ends. The client takes no context, so its attempt goes on until its timeout.
func dial(ctx context.Context, servers string, opts []natsgo.Option) (*natsgo.Conn, error) {
	var conn *natsgo.Conn
	result := make(chan error)
	go func() {
		var err error
		conn, err = natsgo.Connect(servers, opts...)
		select {
		case result <- err:
		case <-ctx.Done():
			conn.Close() // accepts nil
		}
	}()
	select {
	case err := <-result:
		return conn, err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (s *Settings) options(log *slog.Logger, reload func() transport.Settings) []natsgo.Option {
	opts := []natsgo.Option{
		natsgo.Name("seambus"), natsgo.Timeout(callTimeout), natsgo.FlusherTimeout(callTimeout), natsgo.PingInterval(callTimeout),
		natsgo.MaxReconnects(-1), natsgo.ReconnectWait(500 * time.Millisecond), natsgo.NoCallbacksAfterClientClose(),
		natsgo.IgnoreAuthErrorAbort(), // the new password may arrive later
		natsgo.ReconnectBufSize(-1),   // a buffer would send messages long after Publish has failed
		natsgo.DisconnectErrHandler(func(_ *natsgo.Conn, err error) { log.Warn("broker connection lost", "error", err) }),
		natsgo.ReconnectHandler(func(*natsgo.Conn) { log.Info("broker connection restored") }),
		natsgo.ErrorHandler(func(_ *natsgo.Conn, _ *natsgo.Subscription, err error) {
			log.Warn("broker reports an error", "error", err)
		}),
	}
	current := func() *Settings {
		if reload != nil {
			if now, ok := reload().(*Settings); ok {
				return now
			}
		}
		return s
	}
	switch {
	case s.User != "":
		opts = append(opts, natsgo.UserInfoHandler(func() (string, string) {
			now := current()
			return now.User, now.Password.Reveal()
		}))
	case s.Token.Reveal() != "":
		opts = append(opts, natsgo.TokenHandler(func() string { return current().Token.Reveal() }))
	case s.Credentials != "":
		opts = append(opts, natsgo.UserCredentials(s.Credentials))
	}
	if s.hasSecret() && !s.NoTLS {
		opts = append(opts, natsgo.Secure())
	}
	if s.TLS != nil {
		opts = append(opts, natsgo.Secure(&tls.Config{ServerName: s.TLS.ServerName, MinVersion: tls.VersionTLS12}))
		if s.TLS.CA != "" {
			opts = append(opts, natsgo.RootCAs(s.TLS.CA))
		}
		if s.TLS.Cert != "" {
			opts = append(opts, natsgo.ClientCert(s.TLS.Cert, s.TLS.Key))
		}
	}
	return append(opts, s.ClientOptions...)
}

// hasSecret reports whether the login sends a password or token. A credentials file only signs a nonce.
func (s *Settings) hasSecret() bool { return s.Password.Reveal() != "" || s.Token.Reveal() != "" }

// explain replaces the client's error for a lost connection, which speaks of a buffer.
func (t *natsTransport) explain(err error) error {
	if errors.Is(err, natsgo.ErrReconnectBufExceeded) {
		return errors.Join(natsgo.ErrDisconnected, t.conn.LastError())
	}
	return err
}

// reach returns err. It matches [transport.ErrUnreachable] if the server is away or cannot work now.
func (t *natsTransport) reach(err error) error {
	if err == nil || t.refuses() || !unanswered(err) {
		return err
	}
	return unreachableError{err}
}

// refuses reports whether the server has refused the login or a subject. The request itself then gets
// no answer.
func (t *natsTransport) refuses() bool {
	if t.conn == nil {
		return false
	}
	last := t.conn.LastError()
	return errors.Is(last, natsgo.ErrPermissionViolation) || errors.Is(last, natsgo.ErrAuthorization)
}

func unanswered(err error) bool {
	if answer, ok := errors.AsType[*jetstream.APIError](err); ok {
		return answer.ErrorCode == clusterUnavailable
	}
	if op, ok := errors.AsType[*net.OpError](err); ok {
		_, badAddress := errors.AsType[*net.AddrError](err)
		return !badAddress && (op.Timeout() || op.Op != "remote error" && !errors.Is(err, natsgo.ErrTLS))
	}
	silences := []error{
		natsgo.ErrNoServers, natsgo.ErrDisconnected, natsgo.ErrReconnectBufExceeded, natsgo.ErrTimeout,
		natsgo.ErrNoResponders, jetstream.ErrNoStreamResponse, errNoLeader, context.DeadlineExceeded, io.EOF,
	}
	return !errors.Is(err, natsgo.ErrTLS) && slices.ContainsFunc(silences, func(s error) bool { return errors.Is(err, s) })
}

// unreachableError adds [transport.ErrUnreachable] to an error, without changing its text.
type unreachableError struct{ error }

func (e unreachableError) Unwrap() error { return e.error }

func (unreachableError) Is(target error) bool {
	return errors.Is(transport.ErrUnreachable, target) //nolint:staticcheck // it asks whether ErrUnreachable is or wraps target
}
