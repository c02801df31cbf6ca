package rabbitmq

import (
	"context"
	"database/sql"
	"fmt"
	"path/filepath"
	"testing"

	_ "modernc.org/sqlite"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/saga"
)

type (
	placed  struct{ Order string }
	paid    struct{ Order string }
	decided struct{ Order, Action string }
)

func (placed) EventType() string       { return "order.placed" }
func (e placed) PartitionKey() string  { return e.Order }
func (paid) EventType() string         { return "order.paid" }
func (e paid) PartitionKey() string    { return e.Order }
func (decided) EventType() string      { return "order.decided" }
func (e decided) PartitionKey() string { return e.Order }

// Another process holds the payment of order 1, and the management API has not counted it yet when the
// deadlines are due. Order 2 has no payment.
func TestSagasDeadlineWaitsForAnAnswerThatAnotherProcessHolds(t *testing.T) {
	t.Parallel()
	orders, payments, decisions := event.NewTopic("placed", placed{}), event.NewTopic("orders", paid{}), event.NewTopic("decisions", decided{})
	s := settings(t)
	other := join(t, open(t, s))
	text := fmt.Sprintf(`{version: 1, service: shop, databases: {main: {url: %q}}, inbox: {database: main}, outboxes: {default: {database: main}},
transport: {rabbitmq: {servers: [%q], user: %q, password: "${env:MQ}", tls: false, vhost: %q, prefix: %q, create: true, management: %q}}}`,
		"sqlite://"+filepath.Join(t.TempDir(), "shop.db"), s.Servers[0], s.User, s.VHost, s.Prefix, s.Management)
	cfg, err := config.Parse("seambus.yaml", []byte(text), config.WithDrivers(Driver), config.WithEnvironment([]string{"MQ=" + s.Password.Reveal()}))
	must(t, err)
	stack, err := config.Open(t.Context(), cfg)
	must(t, err)
	defer stack.Close()

	type order = saga.Instance[struct{}]
	decide := func(ctx context.Context, o *order, action string) error {
		o.Finish()
		return o.Record(ctx, decisions, decided{o.ID(), action})
	}
	box, got := stack.Outbox(""), make(chan decided, 2)
	checkout := saga.Saga[struct{}]{Name: "billing", Steps: []saga.Step[struct{}]{
		saga.Start(orders, placed.PartitionKey, func(_ context.Context, o *order, _ placed) error {
			o.SetDeadline("payment", o.Time())
			return nil
		}),
		saga.On(payments, paid.PartitionKey, func(ctx context.Context, o *order, _ paid) error { return decide(ctx, o, "ship") }),
		saga.OnDeadline("payment", func(ctx context.Context, o *order) error { return decide(ctx, o, "cancel") }),
	}}
	must(t, checkout.Register(stack.Bus(), box))
	bus.Handle(stack.Bus(), decisions, "warehouse", func(_ context.Context, e decided) error {
		got <- e
		return nil
	})
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- stack.Run(ctx) }()
	defer func() {
		stop()
		must(t, await.Receive(t, "the end of Run", ended))
	}()
	await.Receive(t, "the start", stack.Bus().Ready())

	must(t, box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, payments, paid{"1"}) }))
	must(t, box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, orders, placed{"1"}, placed{"2"}) }))
	other.next("")
	await.That(t, "a deadline is tried", func() bool {
		_, asked := stack.Transport().(*rabbitTransport).samples.Load(s.queue("orders", "billing"))
		return asked || len(got) > 0
	})
	must(t, other.Close())
	wants := []decided{{"1", "ship"}, {"2", "cancel"}}
	for _, want := range wants[:testlevel.Size(1, 1, 2)] { // a deadline runs only after countDelay
		if e := await.Receive(t, "a decision", got); e != want {
			t.Fatalf("got %v, want %v", e, want)
		}
	}
}
