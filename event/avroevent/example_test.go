package avroevent_test

import (
	"context"
	"fmt"
	"log"

	"github.com/twmb/franz-go/pkg/sr/srfake"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/event/avroevent"
	"github.com/seambus/seambus/transport/memory"
)

type OrderPlaced struct {
	OrderID string `avro:"order_id"`
	Cents   int64  `avro:"cents"`
}

func (OrderPlaced) EventType() string      { return "order.placed" }
func (e OrderPlaced) PartitionKey() string { return e.OrderID }

// AvroSchema usually returns an embedded .avsc file.
func (OrderPlaced) AvroSchema() string {
	return `{"type": "record", "name": "OrderPlaced", "namespace": "shop", "fields": [
		{"name": "order_id", "type": "string"},
		{"name": "cents", "type": "long"}]}`
}

var Orders = event.NewTopic("orders", OrderPlaced{}).WithCodec(avroevent.Codec{})

func Example() {
	ctx := context.Background()
	registry := srfake.New() // stands in for your schema registry
	cfg, err := config.Parse("seambus.yaml", fmt.Appendf(nil, `
version: 1
transport: memory
schema_registry: {url: %q, topics: [orders]}`, registry.URL()), config.WithDrivers(memory.Driver))
	if err != nil {
		log.Fatal(err)
	}
	stack, err := config.Open(ctx, cfg) // or app.Stack, after seambus.Open
	if err != nil {
		log.Fatal(err)
	}

	orders, err := avroevent.Producer(ctx, stack, Orders)
	if err != nil {
		log.Fatal(err)
	}
	registry.Close() // the schema is now cached

	// Record and Publish encode events like this.
	env, err := orders.Encode(ctx, OrderPlaced{OrderID: "7", Cents: 50})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%s: % x\n", env.ContentType, env.Data)
	if err := stack.Close(); err != nil {
		log.Fatal(err)
	}
	// Output: application/avro: 00 00 00 00 01 02 37 64
}
