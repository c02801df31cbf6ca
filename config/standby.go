package config

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/transport"
)

// startsWithoutBroker reports whether the service may start while a broker is unreachable.
func (c *Config) startsWithoutBroker() bool { return len(c.Outboxes) > 0 && !c.RequireBroker }

// lateDatabase returns the name of the database that is only the service's broker, if the service may start
// without it. Otherwise it returns "".
func (c *Config) lateDatabase() string {
	name, _, ok := c.TransportTables()
	own := func(s store) bool { return s.set != dialect.SetLog }
	if !ok || !c.startsWithoutBroker() || c.Databases[name].URL.Scheme == sqliteScheme || slices.ContainsFunc(c.stores(name), own) {
		return ""
	}
	return name
}

// startStandIns begins to open the transports without which the service can start. Their settings
// must know the broker's limits, because Record checks them.
func (s *Stack) startStandIns(ctx context.Context) map[string]transport.Transport {
	started := make(map[string]transport.Transport)
	for _, b := range s.config.brokers() {
		_, isLog := b.Settings.(logSettings)
		database := s.config.lateDatabase()
		switch {
		case isLog && database != "":
			s.usage.addTransport(database, b) // now, because the pools are checked before it may be open
		case !b.settings().Promises() || isLog || !broker.HasOwnServer(b.settings().Capabilities()):
			continue
		}
		open := func(ctx context.Context, answered func()) (transport.Transport, error) {
			if isLog {
				return s.attemptLog(ctx, b, database, answered)
			}
			return s.attempt(ctx, b, func(string) { answered() })
		}
		started[b.name] = broker.StartLate(ctx, b.settings(), s.Logger().With("transport", b.name), open)
	}
	return started
}

// attemptLog is like attempt, for a transport in a database that has not answered yet.
func (s *Stack) attemptLog(ctx context.Context, b namedTransport, database string, answered func()) (t transport.Transport, err error) {
	if err = dialect.Reach(ctx, s.databases[database]); err == nil {
		answered()
		t, err = s.attempt(ctx, b, nil)
	} else if link := s.config.Databases[database].URL; link.Scheme != "" {
		err = link.unreached(link.doubt.Hide(err))
	}
	if dialect.TroubleOf(err).IsDown() {
		return nil, fmt.Errorf("%w: %w", transport.ErrUnreachable, err)
	}
	return t, err
}

// attempt opens a transport with new settings, because settings may be opened only once.
func (s *Stack) attempt(ctx context.Context, b namedTransport, found func(string)) (transport.Transport, error) {
	fresh, err := s.config.reread(nil)
	if err != nil { // a file of secrets may be missing while it is replaced
		return nil, fmt.Errorf("%w: %w", transport.ErrUnreachable, err)
	}
	all := fresh.brokers()
	i := slices.IndexFunc(all, func(now namedTransport) bool { return now.name == b.name && now.Name == b.Name })
	if i < 0 {
		return nil, errors.New("the configuration now specifies another transport: restart the program to use it")
	}
	t, err := s.openTransport(ctx, all[i], found)
	if err != nil {
		return nil, scrubbedError{fresh.in().file.Scrub(err.Error()), err}
	}
	return t, nil
}

// scrubbedError has the text of its cause without the secrets of the configuration.
type scrubbedError struct {
	text  string
	cause error
}

func (e scrubbedError) Error() string { return e.text }

func (e scrubbedError) Unwrap() error { return e.cause }

// awaitBroker returns the real transport, or the stand-in if the broker is unreachable.
func (s *Stack) awaitBroker(ctx context.Context, began time.Time, b namedTransport, standIn *broker.Late) (transport.Transport, error) {
	err := standIn.Await(ctx, began)
	switch {
	case err == nil:
		return broker.Of(standIn).Opened().Public(), nil
	case ctx.Err() != nil:
		return nil, errors.Join(ctx.Err(), err)
	case !errors.Is(err, transport.ErrUnreachable):
		return nil, err
	}
	s.Logger().WarnContext(ctx, "broker unreachable, starting without it", "transport", b.name, "error", errtext.Clean(err))
	return standIn, nil
}
