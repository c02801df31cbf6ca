package sqllog_test

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"path/filepath"

	"github.com/ThreeDotsLabs/watermill/message"
	_ "modernc.org/sqlite"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
)

// Publish and receive a message through a SQLite database. Programs normally pass the transport to
// bus.New and outbox.New.
func ExampleNew() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "sqllog")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	db, err := sql.Open("sqlite", "file:"+filepath.Join(dir, "events.db")+
		"?_pragma=journal_mode(WAL)&_pragma=busy_timeout(10000)&_txlock=immediate")
	if err != nil {
		panic(err)
	}
	defer db.Close()

	broker, err := sqllog.New(ctx, db, sqllog.WithPartitions(4))
	if err != nil {
		panic(err)
	}
	defer broker.Close()
	if err := broker.Publisher().Publish("orders", message.NewMessage("41", []byte("placed"))); err != nil {
		panic(err)
	}

	// A new group starts at the oldest retained message.
	sub, err := broker.Subscriber(transport.SubscriberConfig{Group: "billing"})
	if err != nil {
		panic(err)
	}
	messages, err := sub.Subscribe(ctx, "orders")
	if err != nil {
		panic(err)
	}
	msg := <-messages
	fmt.Println(msg.UUID, string(msg.Payload))
	msg.Ack()
	// Output: 41 placed
}
