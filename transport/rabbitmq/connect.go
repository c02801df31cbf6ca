package rabbitmq

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/seambus/seambus/transport"
)

const (
	// dialTimeout limits the wait for one server, so that the next one is tried soon.
	dialTimeout = 3 * time.Second
	// callTimeout limits a login or a request.
	callTimeout = 15 * time.Second
	// heartbeat lets both sides notice a silent connection, after about 15 to 20 seconds.
	heartbeat = 10 * time.Second
	// closeTimeout limits the wait for the broker's answer to a close.
	closeTimeout = time.Second
)

// dialer opens connections. It stays with a server until that one fails.
type dialer struct {
	settings *Settings
	reload   func() transport.Settings
	first    atomic.Int64 // index of the server to try first
}

// current returns the settings with the latest credentials.
func (d *dialer) current() *Settings {
	if d.reload != nil {
		if now, ok := d.reload().(*Settings); ok {
			return now
		}
	}
	return d.settings
}

// dial tries each server once. The error matches [transport.ErrUnreachable] unless a server has refused
// this client.
func (d *dialer) dial(ctx context.Context, purpose string) (*connection, error) {
	servers, first := d.settings.Servers, int(d.first.Load())
	var errs []error
	refused := false
	for n := range servers {
		i := (first + n) % len(servers)
		c, err := d.current().dial(ctx, servers[i], purpose)
		if err == nil {
			d.first.Store(int64(i))
			return c, nil
		}
		d.first.Store(int64(i + 1))
		errs = append(errs, fmt.Errorf("connect to %s: %w", servers[i], err))
		refused = refused || !unanswered(err)
		if ctx.Err() != nil {
			break
		}
	}
	if refused {
		return nil, errors.Join(errs...)
	}
	return nil, fmt.Errorf("%w: %w", transport.ErrUnreachable, errors.Join(errs...))
}

func (s *Settings) dial(ctx context.Context, server, purpose string) (*connection, error) {
	secure, err := s.TLS.config()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	socket, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", server)
	if err != nil {
		return nil, err
	}
	c := &connection{socket: socket}
	keep := context.AfterFunc(ctx, c.cut) // the client's calls take no context
	if secure != nil {
		host, _, _ := net.SplitHostPort(server)
		secure.ServerName = cmp.Or(secure.ServerName, host)
		client := tls.Client(socket, secure)
		socket, err = client, client.HandshakeContext(ctx)
	}
	if err == nil {
		watched := &alertWatcher{Conn: socket, reading: &c.reading}
		c.Connection, err = amqp.Open(watched, s.clientConfig(purpose))
		if alert := watched.alert.Load(); alert != nil {
			err = alert
		}
	}
	if !keep() {
		err = ctx.Err()
	}
	if err != nil {
		c.cut()
		return nil, s.explainLogin(err)
	}
	c.watchAlarms()
	return c, nil
}

// alertWatcher keeps the server's TLS alert, which the client would report as a lost connection. With
// TLS 1.3, the refusal of a certificate arrives after the handshake.
type alertWatcher struct {
	net.Conn
	alert   atomic.Pointer[net.OpError]
	reading *sync.RWMutex
}

func (w *alertWatcher) Read(p []byte) (int, error) {
	w.reading.RLock()
	w.reading.RUnlock() //nolint:staticcheck // it only waits; see connection.reading
	n, err := w.Conn.Read(p)
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == tlsAlert {
		w.alert.Store(op)
	}
	return n, err
}

// tlsAlert is the operation in the error that package tls returns for an alert.
const tlsAlert = "remote error"

func (s *Settings) login() (user, password string) {
	return cmp.Or(s.User, "guest"), cmp.Or(s.Password.Reveal(), "guest")
}

func (s *Settings) clientConfig(purpose string) amqp.Config {
	user, password := s.login()
	var login amqp.Authentication = &amqp.PlainAuth{Username: user, Password: password}
	if s.logsInWithCertificate() {
		login = &amqp.ExternalAuth{}
	}
	properties := amqp.NewConnectionProperties()
	properties.SetClientConnectionName("seambus " + purpose)
	return amqp.Config{SASL: []amqp.Authentication{login}, Vhost: s.VHost, Heartbeat: heartbeat, Locale: "en_US", Properties: properties}
}

func (s *Settings) explainLogin(err error) error {
	switch {
	case errors.Is(err, amqp.ErrCredentials):
		return fmt.Errorf("the login was refused: check user and password: %w", err)
	case errors.Is(err, amqp.ErrSASL) && s.logsInWithCertificate():
		return fmt.Errorf("the broker does not support certificate authentication: set user and password, or enable rabbitmq_auth_mechanism_ssl: %w", err)
	case errors.Is(err, amqp.ErrVhost): // the client's name for a connection that ends at this step
		return io.ErrUnexpectedEOF
	}
	return err
}

// config reads the files. It returns nil if s is nil.
func (s *TLSSettings) config() (*tls.Config, error) {
	if s == nil {
		return nil, nil
	}
	c := &tls.Config{ServerName: s.ServerName, MinVersion: tls.VersionTLS12}
	if s.CA != "" {
		pem, err := os.ReadFile(s.CA)
		if err != nil {
			return nil, fmt.Errorf("tls.ca: %w", err)
		}
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("tls.ca: file %q has no PEM certificate", s.CA)
		}
	}
	if s.Cert != "" {
		pair, err := tls.LoadX509KeyPair(s.Cert, s.Key)
		if err != nil {
			return nil, fmt.Errorf("tls.cert and tls.key: %w", err)
		}
		c.Certificates = []tls.Certificate{pair}
	}
	return c, nil
}

// unanswered reports whether err may end without a change of the settings.
func unanswered(err error) bool {
	if e, ok := errors.AsType[*amqp.Error](err); ok {
		switch e.Code {
		case amqp.ConnectionForced, amqp.InternalError, amqp.ChannelError, amqp.FrameError: // the last two also stand for a lost connection
			return true
		case amqp.NotFound: // also the answer for a queue whose node is down
			return !isMissing(e)
		}
		return false
	}
	if op, ok := errors.AsType[*net.OpError](err); ok {
		_, badAddress := errors.AsType[*net.AddrError](err)
		return !badAddress && op.Op != tlsAlert
	}
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, context.DeadlineExceeded)
}

// reach adds [transport.ErrUnreachable] to the error of a broker that is away or cannot work now.
func reach(err error) error {
	if unanswered(err) && !errors.Is(err, transport.ErrUnavailable) {
		return fmt.Errorf("%w: %w", transport.ErrUnreachable, err)
	}
	return err
}

// unavailable makes err an outage, unless the caller has ended the call.
func unavailable(err error) error {
	if errors.Is(err, transport.ErrUnavailable) || errors.Is(err, transport.ErrClosed) || errors.Is(err, context.Canceled) {
		return err
	}
	return fmt.Errorf("%w: %w", transport.ErrUnavailable, err)
}

// answered reports whether the broker has answered with this code.
func answered(err error, code int) bool {
	e, ok := errors.AsType[*amqp.Error](err)
	return ok && e.Server && e.Code == code
}

// connection is an open connection and its socket.
type connection struct {
	*amqp.Connection
	socket net.Conn
	flow   atomic.Pointer[context.Context]
	// reading is locked to pause the client, which would buffer any number of deliveries.
	reading sync.RWMutex
}

// unblocked returns a context that ends when an alarm blocks the connection. Its cause names the alarm.
func (c *connection) unblocked() context.Context { return *c.flow.Load() }

func (c *connection) watchAlarms() {
	unblock := func() context.CancelCauseFunc {
		ctx, block := context.WithCancelCause(context.Background())
		c.flow.Store(&ctx)
		return block
	}
	block, alarms := unblock(), c.NotifyBlocked(make(chan amqp.Blocking, 1))
	go func() {
		for alarm := range alarms {
			if alarm.Active {
				block(fmt.Errorf("%w: a memory or disk alarm blocks publishers: %.200q", transport.ErrUnavailable, alarm.Reason))
			} else if c.unblocked().Err() != nil {
				block = unblock()
			}
		}
	}()
}

// cut closes the socket, which ends all calls on the connection.
func (c *connection) cut() { _ = c.socket.Close() }

// close tells the broker, if that answers soon.
func (c *connection) close() {
	defer c.cut()
	defer time.AfterFunc(closeTimeout, c.cut).Stop()
	_ = c.Close() // the connection ends in any case
}

// link is a shared connection. The first call after its end opens a new one.
type link struct {
	dialer  *dialer
	purpose string
	life    context.Context
	end     context.CancelFunc
	turn    chan struct{} // a lock for changes of current; callers can stop waiting for it
	current atomic.Pointer[connection]
}

func newLink(d *dialer, purpose string) *link {
	life, end := context.WithCancel(context.Background())
	return &link{dialer: d, purpose: purpose, life: life, end: end, turn: make(chan struct{}, 1)}
}

func (l *link) get(ctx context.Context) (*connection, error) {
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	case <-ctx.Done():
		return nil, reach(ctx.Err())
	}
	if l.life.Err() != nil {
		return nil, transport.ErrClosed
	}
	if c := l.current.Load(); c != nil && !c.IsClosed() {
		return c, nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(l.life, cancel)()
	c, err := l.dialer.dial(ctx, l.purpose)
	if err == nil {
		l.current.Store(c)
	} else if l.life.Err() != nil {
		err = transport.ErrClosed
	}
	return c, err
}

func (l *link) close() {
	l.end()
	l.turn <- struct{}{}
	defer func() { <-l.turn }()
	if c := l.current.Load(); c != nil {
		c.close()
	}
}

// request calls fn with a new channel, because each refusal of the broker closes its channel. If ctx
// ends first, fn goes on until the broker answers or the connection ends.
func (t *rabbitTransport) request(ctx context.Context, fn func(*amqp.Channel) error) error {
	c, err := t.requests.get(ctx)
	if err != nil {
		return err
	}
	return reach(until(ctx, func() error {
		defer time.AfterFunc(callTimeout, c.cut).Stop()
		ch, err := c.Channel()
		if err != nil {
			return err
		}
		defer ch.Close() //nolint:errcheck // fn has its answer
		return fn(ch)
	}))
}

// until returns the result of fn, or the cause of ctx's end. In the second case fn is still running.
func until(ctx context.Context, fn func() error) error {
	result := make(chan error, 1)
	go func() { result <- fn() }()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
