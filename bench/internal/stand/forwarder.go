package stand

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	wsql "github.com/ThreeDotsLabs/watermill-sql/v3/pkg/sql"
	"github.com/ThreeDotsLabs/watermill/components/forwarder"
	"github.com/ThreeDotsLabs/watermill/message"
)

// Forwarder is Watermill's forwarder on watermill-sql and PostgreSQL. Zero fields mean its defaults.
type Forwarder struct {
	Batch int
	Poll  time.Duration
	// Number distinguishes the tables of several forwarders.
	Number int
}

func (f Forwarder) topic() string { return fmt.Sprint("events", f.Number) }

// BestForwarder returns the best settings. A sweep over many settings found them.
func BestForwarder() Forwarder { return Forwarder{Batch: 1000, Poll: 10 * time.Millisecond} }

func (f Forwarder) schema() wsql.SchemaAdapter {
	return wsql.DefaultPostgreSQLSchema{SubscribeBatchSize: f.Batch}
}

// Publisher returns a publisher that records messages for the forwarder in a transaction.
func (f Forwarder) Publisher(tx wsql.ContextExecutor) (message.Publisher, error) {
	pub, err := wsql.NewPublisher(tx, wsql.PublisherConfig{SchemaAdapter: f.schema()}, nil)
	if err != nil {
		return nil, err
	}
	return forwarder.NewPublisher(pub, forwarder.PublisherConfig{ForwarderTopic: f.topic()}), nil
}

// Tables creates watermill-sql's tables.
func (f Forwarder) Tables(db *sql.DB) error {
	sub, err := f.subscriber(db)
	if err != nil {
		return err
	}
	return errors.Join(sub.SubscribeInitialize(f.topic()), sub.Close())
}

func (f Forwarder) subscriber(db *sql.DB) (*wsql.Subscriber, error) {
	return wsql.NewSubscriber(db, wsql.SubscriberConfig{
		SchemaAdapter: f.schema(), OffsetsAdapter: wsql.DefaultPostgreSQLOffsetsAdapter{}, InitializeSchema: true, PollInterval: f.Poll,
	}, nil)
}

// Start runs the forwarder in the background until it is stopped.
func (f Forwarder) Start(ctx context.Context, db *sql.DB, to message.Publisher) (*Running, error) {
	if err := checkOpenTransactions(ctx, db); err != nil {
		return nil, err
	}
	sub, err := f.subscriber(db)
	if err != nil {
		return nil, err
	}
	fwd, err := forwarder.NewForwarder(sub, to, nil, forwarder.Config{ForwarderTopic: f.topic()})
	if err != nil {
		return nil, err
	}
	return Start(ctx, func(ctx context.Context) error {
		done := make(chan error, 1)
		go func() { done <- fwd.Run(background) }()
		select {
		case err := <-done:
			return err
		case <-ctx.Done():
			<-fwd.Running()
			return errors.Join(fwd.Close(), <-done)
		}
	}), nil
}

// checkOpenTransactions returns an error if the forwarder could not publish anything. On
// PostgreSQL, the forwarder ignores rows that are newer than the oldest writing transaction on the
// server.
func checkOpenTransactions(ctx context.Context, db *sql.DB) error {
	var pid, age int
	err := db.QueryRowContext(ctx, `SELECT pid, CAST(extract(epoch FROM now() - xact_start) AS int) FROM pg_stat_activity
WHERE backend_xid IS NOT NULL AND now() - xact_start > interval '10 s' ORDER BY 2 DESC LIMIT 1`).Scan(&pid, &age)
	if errors.Is(err, sql.ErrNoRows) {
		return nil
	}
	return errors.Join(err, fmt.Errorf("process %d of PostgreSQL has had a transaction open for %d s, which stops Watermill's forwarder: end it", pid, age))
}
