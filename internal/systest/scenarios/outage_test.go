package scenarios_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/pgxbus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox/pgxinbox"
)

type parcelSent struct{ Parcel string }

func (parcelSent) EventType() string      { return "parcel.sent" }
func (e parcelSent) PartitionKey() string { return e.Parcel }

// parcelWeighed has a handler that queues its statement.
type parcelWeighed struct{ parcelSent }

func (parcelWeighed) EventType() string { return "parcel.weighed" }

// The other scenarios rely on cut. This one shows that it leaves no path to the broker.
func TestEventsWaitWhileTheBrokerIsUnreachable(t *testing.T) {
	parcels := event.NewTopic("parcels", parcelSent{}, parcelWeighed{})
	scenario{
		title: "The broker is unreachable: events wait in the outbox, and then take effect once.",
		yaml:  "subscriptions: {parcels/tracking: {}}",
		slow:  []string{"SQS", "SNS"}, // SQS may give messages to a receive call whose connection has ended
		service: func(s *service) error {
			bus.Subscribe(s.Bus(), parcels, "tracking",
				bus.On(func(ctx context.Context, e parcelSent) error {
					tx, err := pgxinbox.Tx(ctx)
					if err == nil {
						_, err = tx.Exec(ctx, `INSERT INTO tracked VALUES ($1)`, e.Parcel)
					}
					return err
				}),
				pgxbus.Writes(func(_ context.Context, e parcelWeighed, q *pgx.Batch) error {
					q.Queue(`INSERT INTO tracked VALUES ($1)`, e.Parcel+" weighed")
					return nil
				}))
			return nil
		},
		test: func(t *testing.T, w *world) {
			const sent = 16
			w.create()
			w.exec(`CREATE TABLE tracked (parcel text)`)
			a, b := w.start("a"), w.start("b")
			a.cut()
			b.cut()
			for n := range sent / 2 {
				e := parcelSent{fmt.Sprint(n)}
				w.record(parcels, e, parcelWeighed{e})
			}
			w.await("both processes try again", func() bool { return a.proxies[0].Refused() > 1 && b.proxies[0].Refused() > 1 })
			if n := w.count(`SELECT count(*) FROM tracked`); n > 0 {
				t.Errorf("%d events have passed the cut", n)
			}
			a.restore()
			b.restore()
			w.await("all parcels are tracked", func() bool { return w.count(`SELECT count(DISTINCT parcel) FROM tracked`) == sent })
			a.kill() // so that the count is final
			b.kill()
			if n := w.count(`SELECT count(*) FROM tracked`); n != sent {
				t.Errorf("%d effects, want %d", n, sent)
			}
		},
	}.run(t)
}
