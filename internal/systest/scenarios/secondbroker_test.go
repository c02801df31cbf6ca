package scenarios_test

import (
	"context"
	"fmt"
	"os"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox/pgxinbox"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport/nats"
	"github.com/seambus/seambus/transport/sqllog"
)

func TestOutageOfOneBrokerDoesNotStopAnother(t *testing.T) {
	exports, notices := event.NewTopic("exports", parcelSent{}), event.NewTopic("notices", parcelSent{})
	partner := map[bool]config.Option{true: config.WithDrivers(nats.Driver), false: config.WithDrivers(sqllog.Driver)}
	scenario{
		title: "One of two brokers is unreachable, and its backlog exceeds `in_flight`: events on the other broker are still handled, and the backlog follows when the broker is back.",
		yaml: `
outboxes: {default: {database: main, in_flight: 20, workers: 2}}
transports: {healthy: {sql: {database: main}}}
topics: {notices: {transport: healthy}}
subscriptions: {exports/tracking: {}, notices/tracking: {}}`,
		slow:    []string{"SQS", "SNS"}, // SQS may give messages to a receive call whose connection has ended
		options: []config.Option{partner[os.Getenv(brokerVariable) == "sql"]},
		service: func(s *service) error {
			for _, topic := range []*event.Topic{exports, notices} {
				bus.Handle(s.Bus(), topic, "tracking", func(ctx context.Context, e parcelSent) error {
					tx, err := pgxinbox.Tx(ctx)
					if err == nil {
						_, err = tx.Exec(ctx, `INSERT INTO tracked VALUES ($1, $2)`, topic.Name(), e.Parcel)
					}
					return err
				})
			}
			return nil
		},
		test: func(t *testing.T, w *world) {
			const backlog, others = 60, 5
			if w.broker == "sql" { // a file can have only one such transport
				servers := []string{testlevel.Server(t, "SEAMBUS_NATS_SERVERS")}
				w.file["transports"] = settings{"healthy": settings{"nats": settings{"servers": servers, "prefix": w.prefix}}}
			}
			w.create()
			w.exec(`CREATE TABLE tracked (topic text, parcel text)`)
			tracked := func(topic *event.Topic) int {
				return w.count(`SELECT count(*) FROM tracked WHERE topic = $1`, topic.Name())
			}
			p := w.start("a")
			w.record(exports, parcelSent{"before"})
			w.await("both brokers work", func() bool { return tracked(exports) == 1 })

			p.cut()
			var events []event.Event
			for n := range backlog {
				events = append(events, parcelSent{fmt.Sprint(n)})
			}
			w.record(exports, events...)
			for n := range others {
				w.record(notices, parcelSent{fmt.Sprint(n)})
				w.await("the other broker's event is handled", func() bool { return tracked(notices) == n+1 })
			}
			if n := tracked(exports); n != 1 {
				t.Errorf("%d events have passed the cut", n-1)
			}
			p.restore()
			w.await("the backlog is handled", func() bool { return tracked(exports) >= 1+backlog })
			p.kill() // so that the counts are final
			if tracked(exports) != 1+backlog || tracked(notices) != others {
				t.Errorf("%d and %d effects, want %d and %d", tracked(exports), tracked(notices), 1+backlog, others)
			}
		},
	}.run(t)
}
