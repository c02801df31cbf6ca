package watermillsql

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync"

	"github.com/ThreeDotsLabs/watermill"
	wmsql "github.com/ThreeDotsLabs/watermill-sql/v3/pkg/sql"
	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/wmdriver"
	"github.com/seambus/seambus/transport/pubsub"
)

// database is the transport.
type database struct {
	*pubsub.Transport
	settings Settings
	db       *sql.DB
	kind     dialect.Name
	created  sync.Map // names of topics

	guessesTypes bool // see the function
}

// Open uses the database returned by needs.Database. A topic's tables are looked up or created on
// first use.
func (s *Settings) Open(ctx context.Context, needs transport.Needs) (transport.Transport, error) {
	return s.driver().Open(ctx, needs)
}

// Examine checks that the database is reachable and that the tables exist; see
// [transport.Examiner].
func (s *Settings) Examine(ctx context.Context, needs transport.Needs) error {
	return s.driver().Examine(ctx, needs)
}

// CreateMissing creates the tables of the topics of needs; see [transport.Creator].
func (s *Settings) CreateMissing(ctx context.Context, needs transport.Needs) error {
	return s.driver().CreateMissing(ctx, needs)
}

// Plan returns what CreateMissing would create; see [transport.Planner].
func (s *Settings) Plan(ctx context.Context, needs transport.Needs) ([]transport.Resource, error) {
	return s.driver().Plan(ctx, needs)
}

func (s *Settings) driver() wmdriver.Driver {
	return wmdriver.Driver{Scheme: scheme, Connect: s.open, Topic: s.topic, What: "the pair of tables of topic %q", New: transport.Resource{Kind: "tables"}, Creates: s.Create}
}

var errSQLite = errors.New("the database is SQLite: use PostgreSQL, MySQL or MariaDB, or the sql transport")

func (s *Settings) open(ctx context.Context, needs transport.Needs) (wmdriver.Broker, error) {
	if needs.Database == nil {
		return nil, errors.New("no database: open the settings with package config, or set Needs.Database")
	}
	db, err := needs.Database(s.Database)
	if err := errors.Join(s.Check(), err); err != nil {
		return nil, err
	}
	if db == nil { // a file that does not exist yet
		return nil, errSQLite
	}
	of, err := dialect.For(db)
	if err != nil {
		return nil, err
	}
	if !of.Shared() {
		return nil, errSQLite
	}
	if err := dialect.Reach(ctx, db); err != nil {
		return nil, err
	}
	d := &database{settings: *s, db: db, kind: of.Name()}
	if d.kind == dialect.Postgres {
		if d.guessesTypes, err = guessesTypes(ctx, db); err != nil {
			return nil, err
		}
	}
	schema, offsets := defaultAdapters(d.kind)
	if s.Schema == nil {
		d.settings.Schema = schema
	}
	if s.Offsets == nil {
		d.settings.Offsets = offsets
	}
	if _, known := d.settings.Offsets.(offsetsTable); !known && d.kind == dialect.MySQL {
		return nil, fmt.Errorf("the table of Offsets (%T) is unknown, so groups could skip events: embed DefaultMySQLOffsetsAdapter", s.Offsets)
	}
	d.Transport, err = pubsub.New(pubsub.Config{
		Name: scheme, Publisher: publisher{d}, Subscriber: d.subscriber, Ordered: true, Atomic: true,
		Limits: s.Capabilities().Limits, Topic: d.settings.topic, Logger: needs.Logger,
	})
	if d.lagQuery("topic") == "" {
		return d, err
	}
	return counted{d}, err
}

func (d *database) Capabilities() transport.Capabilities { return d.settings.Capabilities() }
func (d *database) Ping(ctx context.Context) error       { return d.db.PingContext(ctx) }

func (d *database) Names() (topics, groups map[string]string) { return d.settings.Names() }

type subscriber struct {
	*wmsql.Subscriber
	database *database
	group    string
}

func (d *database) subscriber(group string, log watermill.LoggerAdapter) (message.Subscriber, error) {
	s := &d.settings
	sub, err := wmsql.NewSubscriber(d.db, wmsql.SubscriberConfig{
		ConsumerGroup: s.group(group), SchemaAdapter: s.Schema, OffsetsAdapter: s.Offsets, PollInterval: s.Poll, AckDeadline: &s.AckDeadline,
	}, log)
	return subscriber{sub, d, s.group(group)}, err
}

func (s subscriber) Subscribe(ctx context.Context, topic string) (<-chan *message.Message, error) {
	if err := s.database.prepare(ctx, topic); err != nil {
		return nil, err
	}
	if err := s.database.FindTopic(ctx, topic); err != nil {
		return nil, err
	}
	if s.database.kind == dialect.MySQL {
		if err := s.database.addGroupOnMySQL(ctx, topic, s.group); err != nil {
			return nil, err
		}
	}
	messages, err := s.Subscriber.Subscribe(ctx, topic)
	if err == nil { // the subscriber keeps a transaction open while it has a message
		context.AfterFunc(ctx, dbpool.Of(s.database.db).Connections().Keep())
	}
	return messages, err
}
