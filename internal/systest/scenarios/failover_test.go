package scenarios_test

import (
	"context"
	"fmt"
	"maps"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/pgxbus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport/nats"
)

// Each topic has a group of its own, so that each group has a member without a partition. Only labels have a
// long call, and the handler of tags has batches.
var (
	tags           = event.NewTopic("tags", labelAsked{})
	failoverTopics = []*event.Topic{labels, stickers, tags}
)

const slowCarrierVariable = "TEST_SLOW_CARRIER"

func TestFailoverRepeatsNoCall(t *testing.T) {
	const parcels = 4 // in each topic
	scenario{
		title: "A failover: three processes with two partitions lose the database twice, for longer than a handover needs. No call is repeated, also in a batch. " +
			"A long call keeps running, and other keys go on beside it.",
		yaml: `
defaults: {concurrency: 8, timeout: 1h, retry: {max_attempts: 1}}
subscriptions: {labels/labels: {}, stickers/stickers: {}, tags/tags: {}}`,
		slow:    []string{"sql", "Kafka", "NATS", "RabbitMQ", "SQS", "SNS", pubSub},
		service: serveFailover,
		test: func(t *testing.T, w *world) {
			maps.Copy(w.transport, withPartitions(2)[w.broker])
			w.create()
			s, slow := newShipping(w, failoverTopics), &carrier{begun: map[string]int{}, answered: make(chan struct{})}
			server := httptest.NewServer(slow)
			t.Cleanup(server.Close)
			w.env = append(w.env, slowCarrierVariable+"="+server.URL)
			all := []*process{w.startWithOwnRoute("a"), w.startWithOwnRoute("b"), w.startWithOwnRoute("c")}
			if w.broker == "NATS" {
				// Two processes may already share the partitions before they notice the third, within a lease.
				// That rebalance would end the long call after drain_timeout.
				await.Work(nats.Defaults().Lease)
			}

			for round := range 2 {
				s.awaitShares()
				long := fmt.Sprint("long-", round)
				w.record(labels, labelAsked{long})
				ordered := s.order(parcels)
				w.await("the broker has the events, and calls run", func() bool {
					return w.count(`SELECT count(*) FROM seambus_outbox WHERE published_at IS NULL`) == 0 && slow.open() == 1 && s.carrier.open() > 2*parcels
				})
				for _, p := range all {
					p.database.Cut()
				}
				s.carrier.answer()
				for _, p := range all {
					w.await("process "+p.name+" is on standby", func() bool { return strings.Count(p.logs(), onStandby) > round })
				}
				await.Work(handOverAfter + 35*time.Second) // the default drain_timeout would end the long call
				for _, p := range all {
					p.database.Restore()
					await.Work(3 * time.Second) // as with caches of DNS
				}
				if repeated := s.finish(ordered) + s.finish(s.order(parcels)); repeated > 0 {
					t.Errorf("failover %d has repeated %d calls", round+1, repeated)
				}
				if slow.open() != 1 || slow.calls(long) != 1 {
					t.Fatalf("after failover %d, %d long calls have begun, and %d run", round+1, slow.calls(long), slow.open())
				}
				slow.answer()
				s.ordered++
				s.finish(nil)
			}

			for _, p := range all {
				p.kill() // so that the count is final
			}
			wantLabels(w, s.ordered)
		},
	}.run(t)
}

func serveFailover(s *service) error {
	buy := func(ctx context.Context, e labelAsked) (string, error) {
		if strings.HasPrefix(e.Parcel, "long") {
			return buyLabelAt(ctx, os.Getenv(slowCarrierVariable), e)
		}
		return buyLabel(ctx, e)
	}
	for _, topic := range []*event.Topic{labels, stickers} {
		bus.Subscribe(s.Bus(), topic, topic.Name(), bus.Call(buy, s.storeWithShipper(topic)))
	}
	bus.Subscribe(s.Bus(), tags, tags.Name(), pgxbus.Writes(func(ctx context.Context, e labelAsked, q *pgx.Batch) error {
		label, err := buyLabel(ctx, e)
		q.Queue(`INSERT INTO shippers VALUES ($1, $2)`, s.name, tags.Name())
		q.Queue(`INSERT INTO labels VALUES ($1, $2)`, e.Parcel, label)
		return err
	}))
	return nil
}
