package bus_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport/memory"
)

type shipped struct {
	Order string `json:"order"`
	City  string `json:"city"`
}

func (shipped) EventType() string      { return "parcel.shipped" }
func (e shipped) PartitionKey() string { return e.Order }

type arrived struct {
	Order string `json:"order"`
}

func (arrived) EventType() string      { return "parcel.arrived" }
func (e arrived) PartitionKey() string { return e.Order }

func publishWhenReady(b *bus.Bus, topic *event.Topic, events ...event.Event) {
	<-b.Ready()
	if err := b.Publish(context.Background(), topic, events...); err != nil {
		fmt.Println(err)
	}
}

// Publish an event and handle it, on the transport that unit tests use.
func Example() {
	parcels := event.NewTopic("parcels", shipped{}, arrived{})
	broker := memory.New()
	defer broker.Close()
	b, err := bus.New(broker)
	if err != nil {
		fmt.Println(err)
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	bus.Subscribe(b, parcels, "tracking",
		bus.On(func(_ context.Context, e shipped) error {
			fmt.Println("shipped to", e.City)
			return nil
		}),
		bus.On(func(_ context.Context, e arrived) error {
			fmt.Println("arrived:", e.Order)
			cancel() // the last event of this example
			return nil
		}))
	go func() {
		<-b.Ready()
		if err := b.Publish(ctx, parcels, shipped{"41", "Porto"}, arrived{"41"}); err != nil {
			fmt.Println(err)
		}
	}()
	fmt.Println("run:", b.Run(ctx))
	// Output:
	// shipped to Porto
	// arrived: 41
	// run: <nil>
}

// A handler gets the events of one type. If it returns an error, the bus calls it again later.
func ExampleHandle() {
	parcels := event.NewTopic("parcels", shipped{})
	broker := memory.New()
	defer broker.Close()
	b, err := bus.New(broker)
	if err != nil {
		fmt.Println(err)
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	bus.Handle(b, parcels, "billing", func(ctx context.Context, e shipped) error {
		fmt.Println("attempt", middleware.Attempt(ctx), "to bill order", e.Order)
		if middleware.Attempt(ctx) == 1 {
			return errors.New("the price list is locked")
		}
		cancel() // the last call of this example
		return nil
	}, bus.WithRetry(middleware.RetryPolicy{InitialDelay: time.Millisecond}))
	go publishWhenReady(b, parcels, shipped{"41", "Porto"})
	fmt.Println("run:", b.Run(ctx))
	// Output:
	// attempt 1 to bill order 41
	// attempt 2 to bill order 41
	// run: <nil>
}

// Each type of a topic must be handled or ignored. Run returns an error if a type is forgotten.
func ExampleHandle_forgottenType() {
	parcels := event.NewTopic("parcels", shipped{}, arrived{})
	broker := memory.New()
	defer broker.Close()
	b, err := bus.New(broker)
	if err != nil {
		fmt.Println(err)
		return
	}
	bus.Handle(b, parcels, "billing", func(context.Context, shipped) error { return nil })
	fmt.Println(b.Run(context.Background()))
	// Output:
	// bus: configuration: subscription parcels/billing: "parcel.arrived" is neither handled nor ignored: add bus.Handle or bus.Ignore for it
}

// A search index takes many documents at once. A document that it refuses does not hold up the others.
func ExampleHandleBatch() {
	parcels := event.NewTopic("parcels", shipped{})
	broker := memory.New()
	defer broker.Close()
	b, err := bus.New(broker)
	if err != nil {
		fmt.Println(err)
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	bus.HandleBatch(b, parcels, "search-index", func(_ context.Context, all []shipped) error {
		refused := make(bus.BatchError)
		for i, e := range all {
			if e.City == "" {
				refused[i] = bus.Permanent(errors.New("no city"))
			}
		}
		if len(refused) > 0 {
			return refused // these become dead letters, and the handler gets the others again
		}
		fmt.Println("indexed", len(all), "parcels")
		cancel()
		return nil
	}, bus.WithBatchSize(4), bus.WithBatchWait(time.Hour))
	go func() {
		<-b.Ready()
		if err := b.Publish(ctx, parcels, shipped{"41", "Porto"}, shipped{"42", ""}, shipped{"43", "Faro"}, shipped{"44", "Braga"}); err != nil {
			fmt.Println(err)
		}
	}()
	fmt.Println("run:", b.Run(ctx))
	// Output:
	// indexed 3 parcels
	// run: <nil>
}

// Subscribe says for each type of a topic what the group does with it.
func ExampleSubscribe() {
	parcels := event.NewTopic("parcels", shipped{}, arrived{})
	broker := memory.New()
	defer broker.Close()
	b, err := bus.New(broker)
	if err != nil {
		fmt.Println(err)
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	bus.Subscribe(b, parcels, "reviews",
		bus.Ignore[shipped](),
		bus.On(func(_ context.Context, e arrived) error {
			fmt.Println("ask for a review of order", e.Order)
			cancel() // the last event of this example
			return nil
		}),
		bus.WithConcurrency(4))
	go publishWhenReady(b, parcels, shipped{"41", "Porto"}, arrived{"41"})
	fmt.Println("run:", b.Run(ctx))
	// Output:
	// ask for a review of order 41
	// run: <nil>
}

// Call waits for another system without a connection. Its second step gets the result; with an inbox
// it runs in the inbox's transaction.
func ExampleCall() {
	parcels := event.NewTopic("parcels", shipped{})
	broker := memory.New()
	defer broker.Close()
	b, err := bus.New(broker)
	if err != nil {
		fmt.Println(err)
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	buy := func(_ context.Context, e shipped) (string, error) {
		fmt.Println("buy a label to", e.City) // send bus.IdempotencyKey with a real request
		return "L-" + e.Order, nil
	}
	store := func(_ context.Context, e shipped, label string) error {
		fmt.Println("order", e.Order, "has the label", label)
		cancel() // the last call of this example
		return nil
	}
	bus.Subscribe(b, parcels, "labels", bus.Call(buy, store), bus.WithConcurrency(500))
	go publishWhenReady(b, parcels, shipped{"41", "Porto"})
	fmt.Println("run:", b.Run(ctx))
	// Output:
	// buy a label to Porto
	// order 41 has the label L-41
	// run: <nil>
}

// Watch gives an event to every process of a service. Here two buses stand for two processes.
func ExampleWatch() {
	parcels := event.NewTopic("parcels", shipped{})
	broker := memory.New()
	defer broker.Close()
	db, err := sql.Open("sqlite", ":memory:") // the service's database
	if err != nil {
		fmt.Println(err)
		return
	}
	defer db.Close()
	db.SetMaxOpenConns(1)
	seen := make(chan string, 2)
	var b *bus.Bus
	for range 2 {
		in, err := inbox.New(db)
		if err == nil {
			b, err = bus.New(broker, bus.WithSource("tracking"), bus.WithInbox(in))
		}
		if err != nil {
			fmt.Println(err)
			return
		}
		bus.Watch(b, parcels, func(_ context.Context, e shipped) { seen <- "forget order " + e.Order },
			bus.OnMissed(func(context.Context) { seen <- "forget all orders" }))
		go b.Run(context.Background())
		defer b.Shutdown(context.Background())
		<-b.Ready()
	}
	publishWhenReady(b, parcels, shipped{"41", "Porto"})
	fmt.Println(<-seen)
	fmt.Println(<-seen)
	// Output:
	// forget order 41
	// forget order 41
}

// Each turns a handler of one event into a batch handler. With an inbox, the calls of a batch share
// one transaction.
func ExampleEach() {
	parcels := event.NewTopic("parcels", shipped{})
	broker := memory.New()
	defer broker.Close()
	b, err := bus.New(broker)
	if err != nil {
		fmt.Println(err)
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	writeInvoice := func(_ context.Context, e shipped) error {
		fmt.Println("invoice for order", e.Order)
		cancel() // Run lets the running batch finish
		return nil
	}
	bus.HandleBatch(b, parcels, "billing", bus.Each(writeInvoice), bus.WithBatchSize(2), bus.WithBatchWait(time.Hour))
	go publishWhenReady(b, parcels, shipped{"41", "Porto"}, shipped{"42", "Faro"})
	fmt.Println("run:", b.Run(ctx))
	// Unordered output:
	// invoice for order 41
	// invoice for order 42
	// run: <nil>
}

// Publish returns when the broker has the events. A bus that only publishes does not have to run.
// If the events belong to a change in a database, record them in an outbox instead.
func ExampleBus_Publish() {
	parcels := event.NewTopic("parcels", shipped{})
	broker := memory.New()
	defer broker.Close()
	b, err := bus.New(broker)
	if err != nil {
		fmt.Println(err)
		return
	}
	ctx := context.Background()
	fmt.Println(b.Publish(ctx, parcels, shipped{"41", "Porto"}, shipped{"42", "Faro"}))

	err = b.Publish(ctx, parcels, arrived{"41"}) // the topic does not list this type
	fmt.Println(errors.Is(err, event.ErrUnknownType))
	// Output:
	// <nil>
	// true
}

// Run blocks until its context ends. Then it lets running handlers finish.
func ExampleBus_Run() {
	parcels := event.NewTopic("parcels", shipped{})
	broker := memory.New()
	defer broker.Close()
	b, err := bus.New(broker)
	if err != nil {
		fmt.Println(err)
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	bus.Handle(b, parcels, "billing", func(ctx context.Context, e shipped) error {
		stop() // as if the signal arrived now
		fmt.Println("billed order", e.Order, "- context error:", ctx.Err())
		return nil
	})
	go publishWhenReady(b, parcels, shipped{"41", "Porto"})
	fmt.Println("run:", b.Run(ctx))
	// Output:
	// billed order 41 - context error: <nil>
	// run: <nil>
}

// Health returns one problem for each part that does not work. Package bus/health serves the
// result over HTTP.
func ExampleBus_Health() {
	parcels := event.NewTopic("parcels", shipped{})
	broker := memory.New()
	defer broker.Close()
	b, err := bus.New(broker)
	if err != nil {
		fmt.Println(err)
		return
	}
	bus.Handle(b, parcels, "billing", func(context.Context, shipped) error { return nil })
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error)
	go func() { ended <- b.Run(ctx) }()
	<-b.Ready()
	fmt.Println("problems:", len(b.Health(ctx)))

	if err := b.Pause(parcels, "billing"); err != nil {
		fmt.Println(err)
	}
	for _, p := range b.Health(ctx) {
		fmt.Printf("%s: %v (blocks: %t)\n", p.Part, p.Err, p.Blocks)
	}
	cancel()
	fmt.Println("run:", <-ended)
	// Output:
	// problems: 0
	// subscription parcels/billing: paused (blocks: false)
	// run: <nil>
}
