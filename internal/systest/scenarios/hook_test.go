package scenarios_test

import (
	"context"
	"errors"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
)

func TestDeadLetterHookCommitsOnceAndKeepsTheTenantDespiteAKill(t *testing.T) {
	carts, refunds := event.NewTopic("carts", productOrdered{}), event.NewTopic("refunds", productOrdered{})
	const orders = 20
	scenario{
		title: "A process is killed inside a dead-letter hook. Each hook commits once, and its scheduled follow-up event inherits the tenant header.",
		yaml:  "{subscriptions: {carts/packing: {}, refunds/billing: {}}, propagate_headers: [tenant], defaults: {any_order: true}}",
		slow:  []string{"Kafka", "SQS", "SNS", pubSub},
		service: func(s *service) error {
			soldOut := func(context.Context, productOrdered) error { return bus.Permanent(errors.New("sold out")) }
			bus.Handle(s.Bus(), carts, "packing", soldOut, bus.OnDeadLetter(func(ctx context.Context, e productOrdered, _ error) error {
				if err := s.Outbox("default").RecordAt(ctx, inbox.Tx(ctx), refunds, time.Now().Add(time.Second), e); err != nil {
					return err
				}
				if _, err := inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO failed VALUES ($1)`, e.Product); err != nil {
					return err
				}
				if s.name == "doomed" && e.Product == "10" {
					return syscall.Kill(syscall.Getpid(), syscall.SIGKILL)
				}
				return nil
			}))
			bus.Handle(s.Bus(), refunds, "billing", func(ctx context.Context, e productOrdered) error {
				_, err := inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO refunds VALUES ($1, $2)`, e.Product, event.Header(ctx, "tenant"))
				return err
			})
			return nil
		},
		test: func(t *testing.T, w *world) {
			w.create()
			w.exec(`CREATE TABLE failed (product text); CREATE TABLE refunds (product text, tenant text)`)
			doomed := w.start("doomed")
			for n := range orders {
				id := strconv.Itoa(n)
				must(t, w.tryRecord(event.WithHeader(t.Context(), "tenant", "tenant-"+id), carts, productOrdered{id, id}))
			}
			doomed.wait()
			w.start("survivor")
			w.await("each order is refunded", func() bool { return w.count(`SELECT count(DISTINCT product) FROM refunds`) == orders })
			for _, query := range []string{
				`SELECT count(*) FROM failed`,
				`SELECT count(*) FROM refunds`,
				`SELECT count(*) FROM refunds WHERE tenant = 'tenant-' || product`,
				`SELECT count(*) FROM seambus_parked WHERE state = 'dead' AND reason = 'sold out'`,
			} {
				if got := w.count(query); got != orders {
					t.Errorf("%s: got %d, want %d", query, got, orders)
				}
			}
		},
	}.run(t)
}
