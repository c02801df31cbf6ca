package scenarios_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport/nats"
	"github.com/seambus/seambus/transport/sqllog"
)

func TestATopicWithFilteredEventsLeavesItsBroker(t *testing.T) {
	carts := event.NewTopic("carts", productOrdered{})
	dropSamples := func(next message.HandlerFunc) message.HandlerFunc {
		return func(msg *message.Message) ([]*message.Message, error) {
			if strings.Contains(string(msg.Payload), "sample") {
				return nil, nil
			}
			return next(msg)
		}
	}
	partner := map[bool]config.Option{true: config.WithDrivers(nats.Driver), false: config.WithDrivers(sqllog.Driver)}
	scenario{
		title:   "A topic moves to another broker, and its group has a filter and its own store for dead letters: no event is tried twice, and `swap status` and `verify` exit with 0.",
		yaml:    "subscriptions: {carts/packing: {}}",
		slow:    []string{"SQS", "SNS"},
		needs:   "order",
		options: []config.Option{partner[os.Getenv(brokerVariable) == "sql"]},
		service: func(s *service) error {
			bus.Handle(s.Bus(), carts, "packing", func(ctx context.Context, e productOrdered) error {
				if _, err := s.pool.Exec(ctx, `INSERT INTO tries VALUES ($1)`, e.Product); err != nil || !strings.HasPrefix(e.Product, "unicorn") {
					return err
				}
				return bus.Permanent(errors.New("unknown product"))
			}, bus.WithMiddleware(dropSamples), bus.WithDeadLetters(forgetLetters{}))
			return nil
		},
		test: func(t *testing.T, w *world) {
			if w.broker == "SQS" { // in step 4 no subscription names a queue there, and the driver asks for one
				w.transport["sole_group"] = "packing"
			}
			first, second := settings{w.scheme: w.transport}, settings{"sql": settings{"database": "main"}}
			if w.broker == "sql" {
				onNATS(w)
				second = settings{"nats": w.transport}
			}
			w.file["transport"] = first
			w.create()
			w.exec(`CREATE TABLE tries (product text)`)
			order := func(step string) {
				var events []event.Event
				for i := range 10 {
					events = append(events, productOrdered{"7", "sample"}, productOrdered{"7", fmt.Sprint("unicorn ", step, i)})
				}
				w.record(carts, append(events, productOrdered{"7", step})...)
				w.await("the key goes on "+step, func() bool { return w.count(`SELECT count(*) FROM tries WHERE product = $1`, step) > 0 })
			}
			succeeds := func(args ...string) {
				await.Success(t, args[0]+" exits with 0", func() error {
					if out, code := w.command(args...); code != 0 {
						return errors.New(out)
					}
					return nil
				})
			}
			p := w.start("before")
			order("before the change")
			stop(p)

			began := time.Now().Format(time.RFC3339Nano)
			w.file["transports"], w.file["topics"] = settings{"second": second}, settings{"carts": settings{"transport": "second", "from": w.scheme}}
			w.create()
			p = w.start("both")
			order("on both")
			succeeds("swap", "status", "--record", "--since", began)
			stop(p)

			w.file["topics"] = settings{"carts": settings{"transport": "second"}}
			w.start("after")
			order("after the change")
			succeeds("swap", "status")
			succeeds("verify", "--since", began)
			if n := w.count(`SELECT count(*) FROM tries`); n != 33 {
				t.Errorf("33 events were tried %d times", n)
			}
		},
	}.run(t)
}

type forgetLetters struct{}

func (forgetLetters) Put(context.Context, *event.DeadLetter) error { return nil }
