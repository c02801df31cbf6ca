package watermillsql

import (
	"context"
	"database/sql"
	"fmt"
	"regexp"
	"time"

	wmsql "github.com/ThreeDotsLabs/watermill-sql/v3/pkg/sql"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/google/uuid"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/dialect"
	"github.com/seambus/seambus/transport"
)

const (
	// uuidLength is the size of the column uuid.
	uuidLength = 36
	// insertWithin ends an insert on a silent connection.
	insertWithin = time.Minute
)

type publisher struct{ database *database }

func (p publisher) Publish(topic string, msgs ...*message.Message) error {
	d := p.database
	ctx, cancel := context.WithTimeout(msgs[0].Context(), insertWithin)
	defer cancel()
	if err := d.create(ctx, topic); err != nil {
		return classified(err)
	}
	for _, msg := range msgs {
		if len(msg.UUID) > uuidLength && msg.Metadata[event.MetaID] != "" { // the event's id stays in the metadata
			msg.UUID = uuid.NewSHA1(uuid.Nil, []byte(msg.UUID)).String()
		}
	}
	pub, err := wmsql.NewPublisher(executor{d.db, ctx, d, topic}, wmsql.PublisherConfig{SchemaAdapter: d.settings.Schema}, nil)
	if err != nil {
		return err
	}
	return classified(dialect.RetryDeadlocks(ctx, func() error { return pub.Publish(topic, msgs...) }))
}

func (publisher) Close() error { return nil }

// executor gives Watermill's insert the context of the messages.
type executor struct {
	*sql.DB
	ctx      context.Context
	database *database
	topic    string
}

func (e executor) ExecContext(_ context.Context, query string, args ...any) (sql.Result, error) {
	if e.database.kind == dialect.MySQL {
		return e.database.insertOnMySQL(e.ctx, e.topic, query, args)
	}
	return e.DB.ExecContext(e.ctx, query, args...)
}

// badValue matches errors for a value that does not fit its column: invalid JSON or text, or too long.
var badValue = regexp.MustCompile(`SQLSTATE 22(P02|021|001)|Error (1366|1406|3140|3144|4025)`)

// classified tells an outbox what an error means. It tries others again, without stopping other keys.
func classified(err error) error {
	switch trouble := dialect.TroubleOf(err); {
	case err == nil, trouble.HidesTable(), trouble == dialect.Locked:
		return err
	case trouble != dialect.NoTrouble:
		return fmt.Errorf("%w: %w", transport.ErrUnavailable, err)
	case badValue.MatchString(err.Error()):
		return fmt.Errorf("%w: %w", transport.ErrRefused, err)
	default:
		return err
	}
}
