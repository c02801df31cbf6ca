// Command exchange is a program for the last release. A test builds it with that release's source
// and lets it exchange events with the current version.
//
// `exchange CONFIGURATION TOPIC` prints "ready" and then each event that it handles. It publishes
// an event for each line on its standard input.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/sqs"
)

// OrderPlaced is the event before it got a schema version.
type OrderPlaced struct {
	OrderID string `json:"orderId"`
	Euros   int64  `json:"euros"`
}

func (OrderPlaced) EventType() string      { return "order.placed" }
func (e OrderPlaced) PartitionKey() string { return e.OrderID }

func main() {
	ctx, stop := context.WithCancel(context.Background())
	orders := event.NewTopic(os.Args[2], OrderPlaced{})
	cfg, err := config.Load(os.Args[1], config.WithDrivers(kafka.Driver, sqs.Driver))
	if err != nil {
		log.Fatal(err)
	}
	stack, err := config.Open(ctx, cfg)
	if err != nil {
		log.Fatal(err)
	}
	bus.Handle(stack.Bus(), orders, "old", func(_ context.Context, e OrderPlaced) error {
		fmt.Printf("%s costs %d euros\n", e.OrderID, e.Euros)
		return nil
	})
	go func() {
		defer stop()
		<-stack.Bus().Ready()
		fmt.Println("ready")
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			if err := stack.Bus().Publish(ctx, orders, OrderPlaced{OrderID: lines.Text(), Euros: 5}); err != nil {
				log.Print(err)
			}
		}
	}()
	if err := stack.Run(ctx); err != nil {
		log.Fatal(err)
	}
}
