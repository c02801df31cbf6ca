package config_test

import (
	"context"
	"database/sql"
	"fmt"
	"strconv"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/transport/memory"
)

type orderPlaced struct {
	OrderID int64 `json:"orderId"`
}

func (orderPlaced) EventType() string      { return "order.placed" }
func (e orderPlaced) PartitionKey() string { return strconv.FormatInt(e.OrderID, 10) }

// This service uses the broker that its file names. A real program calls
// config.Load("seambus.yaml") and imports the driver of its database.
func ExampleOpen() {
	const file = `
version: 1
service: shop
transport: memory          # kafka://127.0.0.1:9092, or sqs://eu-west-1
databases:
  main: {url: "sqlite://:memory:"}
outboxes:
  default: {retention: 24h}
inbox: {}
subscriptions:
  orders/fulfillment: {concurrency: 8, timeout: 10s}
`
	cfg, err := config.Parse("seambus.yaml", []byte(file))
	if err != nil {
		fmt.Println(err)
		return
	}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	stack, err := config.Open(ctx, cfg, memory.Driver) // add kafka.Driver or sqs.Driver for these brokers
	if err != nil {
		fmt.Println(err)
		return
	}
	topic := event.NewTopic("orders", orderPlaced{})
	bus.Handle(stack.Bus(), topic, "fulfillment", func(_ context.Context, e orderPlaced) error {
		fmt.Println("order", e.OrderID)
		stop()
		return nil
	})
	box := stack.Outbox("default")
	err = box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, topic, orderPlaced{OrderID: 7}) })
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(stack.Run(ctx)) // drains, and closes everything
	// Output:
	// order 7
	// <nil>
}

// Parse reports all problems together.
func ExampleParse() {
	const file = `
version: 1
transport: memory
databases:
  main: {url: "postgres://shop:secret@127.0.0.1/shop"}
outboxes:
  default: {database: mian, retention: 24}
`
	_, err := config.Parse("seambus.yaml", []byte(file))
	fmt.Println(err)
	// Output:
	// config: 3 problems
	//   seambus.yaml:5: databases.main.url: contains a password in plain text: write ${env:NAME} or ${file:/path} instead
	//   seambus.yaml:7: outboxes.default.retention: "24" is not a duration: write a number with its unit, as in 30s, 168h or 7d
	//   seambus.yaml:7: outboxes.default.database: "mian" is not a database of this configuration: did you mean "main"?
}
