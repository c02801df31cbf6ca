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
	"github.com/seambus/seambus/internal/db/dialect"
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
	if err := d.prepare(ctx, topic); err != nil {
		return classified(err)
	}
	for _, msg := range msgs {
		if len(msg.UUID) > uuidLength && msg.Metadata[event.MetaID] != "" { // the event's id stays in the metadata
			msg.UUID = uuid.NewSHA1(uuid.Nil, []byte(msg.UUID)).String()
		}
	}
	err := executor{DB: d.db, ctx: ctx, database: d, topic: topic}.insert(msgs...)
	if !isBadValue(err) {
		return classified(err)
	}
	// The messages are the cause only if the table takes a plain one.
	plain := message.NewMessage(uuid.NewString(), []byte("{}"))
	if trial := (executor{DB: d.db, ctx: ctx, database: d, topic: topic, trial: true}).insert(plain); trial != nil {
		return fmt.Errorf("%w: its table also rejects a minimal message, check its columns: %w", transport.ErrTopicUnavailable, trial)
	}
	return fmt.Errorf("%w: %w", transport.ErrRefused, err)
}

func (publisher) Close() error { return nil }

// executor gives Watermill's insert the context of the messages.
type executor struct {
	*sql.DB
	ctx      context.Context
	database *database
	topic    string
	trial    bool // the insert is rolled back
}

func (e executor) insert(msgs ...*message.Message) error {
	pub, err := wmsql.NewPublisher(e, wmsql.PublisherConfig{SchemaAdapter: e.database.settings.Schema}, nil)
	if err != nil {
		return err
	}
	return dialect.RetryDeadlocks(e.ctx, func() error { return pub.Publish(e.topic, msgs...) })
}

func (e executor) ExecContext(_ context.Context, query string, args ...any) (sql.Result, error) {
	switch {
	case e.database.kind == dialect.MySQL:
		return e.insertOnMySQL(query, args)
	case e.database.guessesTypes:
		return e.inTx(nil, func(tx *sql.Tx) (sql.Result, error) { return execPrepared(e.ctx, tx, query, args) })
	case e.trial:
		return e.inTx(nil, func(tx *sql.Tx) (sql.Result, error) { return tx.ExecContext(e.ctx, query, args...) })
	default:
		return e.DB.ExecContext(e.ctx, query, args...)
	}
}

func (e executor) inTx(opts *sql.TxOptions, insert func(*sql.Tx) (sql.Result, error)) (sql.Result, error) {
	tx, err := e.BeginTx(e.ctx, opts)
	if err != nil {
		return nil, err
	}
	defer func() { _ = tx.Rollback() }()
	result, err := insert(tx)
	if err != nil || e.trial {
		return result, err
	}
	return result, tx.Commit()
}

// badValue matches errors for a value that does not fit its column: invalid JSON or text, or too long.
var badValue = regexp.MustCompile(`SQLSTATE 22(P02|021|001)|Error (1366|1406|3140|3144|4025)`)

func isBadValue(err error) bool {
	return err != nil && dialect.TroubleOf(err) == dialect.NoTrouble && badValue.MatchString(err.Error())
}

// classified tells an outbox what an error means. It tries others again, without stopping other keys.
func classified(err error) error {
	if trouble := dialect.TroubleOf(err); err == nil || trouble == dialect.NoTrouble || trouble.HidesTable() || trouble == dialect.Locked {
		return err
	}
	return fmt.Errorf("%w: %w", transport.ErrUnavailable, err)
}
