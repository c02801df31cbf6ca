package config

import (
	"context"
	"database/sql"
	"errors"
	"slices"

	"github.com/seambus/seambus/config/internal/file"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/newgroup"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/swap"
	"github.com/seambus/seambus/transport"
)

// newGroups warns of each subscription whose first start would fail without begin_with. It is only a
// warning, because the program may pass bus.WithBeginning. incomplete is true if the examination has
// reported a missing topic, which explains an unknown backlog.
func (x *examination) newGroups(ctx context.Context, b namedTransport, needs transport.Needs, incomplete bool) {
	c := x.config
	subs := slices.DeleteFunc(slices.Clone(needs.Subscriptions), func(s transport.Subscription) bool {
		return c.Subscriptions[s.Topic+"/"+s.Group].BeginWith != "" || c.watches(s.Topic, s.Group)
	})
	if len(subs) == 0 || c.Inbox == nil || !newgroup.Applies(broker.Of(b.settings())) {
		return
	}
	subs, err := x.neverStarted(ctx, subs)
	if err != nil || len(subs) == 0 { // the examination of the inbox reports the error
		return
	}
	t, err := x.openToRead(ctx, b, needs)
	if errors.Is(err, errNoLog) || errors.Is(err, errLogNotReady) {
		return
	} else if err != nil {
		x.unknown("the backlog of new groups is unknown: "+err.Error(), "run the check again", b.path...)
		return
	}
	defer t.Close() //nolint:errcheck // nothing was written
	for _, s := range subs {
		remedy, path := newgroup.Remedy(s.Topic, s.Group), []string{"subscriptions", s.Topic + "/" + s.Group}
		switch backlog, err := newgroup.Inspect(ctx, t, s.Topic, s.Group); {
		case backlog.TooOld():
			x.warn("will not start, unless its code passes bus.WithBeginning: "+backlog.String(), remedy, path...)
		case err != nil && !incomplete:
			x.unknown("the group is new, and its backlog is unknown: "+err.Error(), remedy, path...)
		}
	}
}

// neverStarted returns those of subs that have never run on the inbox.
func (x *examination) neverStarted(ctx context.Context, subs []transport.Subscription) ([]transport.Subscription, error) {
	err := x.withDatabase(ctx, x.config.database(x.config.Inbox.Database), func(d dialect.Dialect, db *sql.DB) error {
		if version, err := dbschema.Of(d).Applied(ctx, db, dialect.SetInbox, dialect.DefaultPrefix); err != nil || version == 0 {
			return err
		}
		routes := inboxstore.NewRoutes(db, d)
		started, err := routes.Brokers(ctx)
		subs = slices.DeleteFunc(subs, func(s transport.Subscription) bool {
			_, ran := started[s]
			if !ran && err == nil {
				ran, _ = routes.HasHandled(ctx, s) // after an error the group counts as new, as at startup
			}
			return ran
		})
		return err
	})
	return subs, err
}

// usedBroker is a broker whose ID is stored in the outbox or inbox at path.
type usedBroker struct {
	swap.Broker
	path []string
}

// replacedBroker warns if the only transport leads to another broker of the same kind than the
// relay or a group has used.
func (x *examination) replacedBroker(ctx context.Context, b namedTransport, needs transport.Needs) {
	if x.databases.Wait(); len(x.usedBrokers) == 0 {
		return
	}
	current := swap.Broker{Kind: x.usedBrokers[0].Kind, ID: "new"}
	switch t, err := x.openToRead(ctx, b, needs); {
	case err == nil:
		current = swap.BrokerOf(t, "")
		_ = t.Close() // nothing was written
	case errors.Is(err, errLogNotReady):
		return
	case !errors.Is(err, errNoLog):
		x.unknown("the broker's ID is unknown: "+err.Error(), "run the check again", b.path...)
		return
	}
	var warned [][]string
	for _, used := range x.usedBrokers {
		if current.Replaces(used.Broker) && !slices.ContainsFunc(warned, func(p []string) bool { return slices.Equal(p, used.path) }) {
			warned = append(warned, used.path)
			x.warn("has used "+file.Printable(used.NameBeside(current))+", so its events will wait", swap.ReplacedRemedy(used.Broker, broker.Of(b.settings()), "TOPIC"), used.path...)
		}
	}
}

// withDatabase calls fn with a database, unless that is a SQLite file that does not exist yet.
func (x *examination) withDatabase(ctx context.Context, name string, fn func(dialect.Dialect, *sql.DB) error) error {
	db, opened, err := x.open(ctx, name)
	if db == nil {
		return err
	}
	if opened {
		defer db.Close() //nolint:errcheck // nothing was written
	}
	d, err := dialect.For(db)
	if err != nil {
		return err
	}
	return fn(d, db)
}

var (
	errNoLog       = errors.New("the tables of the sql transport do not exist")
	errLogNotReady = errors.New("the tables of the sql transport are not ready") // their examination reports why
)

// openToRead opens a transport without creating or migrating anything.
func (x *examination) openToRead(ctx context.Context, b namedTransport, needs transport.Needs) (broker.Transport, error) {
	if _, isLog := b.Settings.(logSettings); isLog {
		database, prefix, _ := x.config.TransportTables()
		state := errNoLog
		err := x.withDatabase(ctx, database, func(d dialect.Dialect, db *sql.DB) error {
			missing, err := dbschema.Of(d).Missing(ctx, db, dialect.SetLog, prefix)
			if len(missing) == 0 {
				state = nil
			} else if missing[0].Version > 1 {
				state = errLogNotReady
			}
			return err
		})
		if err != nil {
			state = errLogNotReady
		}
		if state != nil {
			return broker.Transport{}, state
		}
	}
	t, err := b.Settings.Open(ctx, transport.Needs{ReadOnly: true, Logger: needs.Logger, Database: needs.Database})
	return broker.Of(t), err
}
