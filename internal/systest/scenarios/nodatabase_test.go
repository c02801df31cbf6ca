package scenarios_test

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox/pgxinbox"
	"github.com/seambus/seambus/internal/testkit/await"
)

// onStandby is what a process logs after 15 seconds without its database.
const onStandby = "process on standby"

// A process on standby hands its events over when another one has worked for this time.
const handOverAfter = 25 * time.Second

// The subscription to stickers counts its attempts in the database, and that to labels in memory.
var (
	stickers       = event.NewTopic("stickers", labelAsked{})
	shippingTopics = []*event.Topic{labels, stickers}
)

func TestOutageOfTheDatabaseForAllProcessesCostsNothing(t *testing.T) {
	const (
		parcels = 24 // in each topic and outage; most of them wait for a place
		// Each of two processes may return an event to a queue once. A process that returned it again and
		// again would reach any limit in a longer outage.
		deliveries = 3
	)
	scenario{
		title: "All processes lose the database while calls run and events wait. In a short outage the calls keep their results. A long one outlasts the time " +
			"for a handover, and then work resumes. No attempt is used, also with `durable_attempts`, and a limit of three deliveries on RabbitMQ and SQS drops no event. " +
			"The figure is the calls that the long outage repeats.",
		yaml: `
defaults: {concurrency: 4, timeout: 1h, retry: {max_attempts: 1}}
subscriptions: {labels/shipping: {}, stickers/shipping: {durable_attempts: true}}`,
		slow:    []string{"RabbitMQ", "SQS", "SNS"},
		service: serveShipping,
		test: func(t *testing.T, w *world) {
			maps.Copy(w.transport, withPartitions(2)[w.broker])
			w.create()
			limited := limitDeliveries(w, deliveries, "labels_shipping", "stickers_shipping")
			s := newShipping(w, shippingTopics)
			all := []*process{w.startWithOwnRoute("a"), w.startWithOwnRoute("b")}
			s.awaitShares()

			// outage lasts until each process has logged the line, and then for some more time.
			outage := func(line string, more time.Duration) (repeatedCalls int) {
				ordered := s.order(parcels)
				w.await("the broker has the events, and calls run", func() bool {
					return w.count(`SELECT count(*) FROM seambus_outbox WHERE published_at IS NULL`) == 0 && s.carrier.open() >= 8
				})
				for _, p := range all {
					p.database.Cut()
				}
				s.carrier.answer()
				for _, p := range all {
					w.awaitLog(p, line)
				}
				await.Work(more)
				for _, p := range all {
					p.database.Restore()
				}
				return s.finish(ordered)
			}

			if repeated := outage("database unavailable", 0); repeated > 0 {
				t.Errorf("a short outage has repeated %d calls", repeated)
			}
			more := handOverAfter + 3*time.Second
			if limited { // time for several handovers
				more *= 4
			}
			repeated := outage(onStandby, more)
			if repeated > 0 {
				t.Errorf("a long outage has repeated %d calls", repeated)
			}

			for _, p := range all {
				p.kill() // so that the count is final
			}
			wantLabels(w, s.ordered)
			w.figures = fmt.Sprintf("%d of %d calls", repeated, 2*parcels)
			t.Log(w.figures)
		},
	}.run(t)
}

func serveShipping(s *service) error {
	for _, topic := range shippingTopics {
		bus.Subscribe(s.Bus(), topic, "shipping", bus.Call(buyLabel, s.storeWithShipper(topic)))
	}
	return nil
}

// storeWithShipper returns a second step that also notes which process has handled the event.
func (s *service) storeWithShipper(topic *event.Topic) func(context.Context, labelAsked, string) error {
	return func(ctx context.Context, e labelAsked, label string) error {
		tx, err := pgxinbox.Tx(ctx)
		if err != nil {
			return err
		}
		if _, err := tx.Exec(ctx, `INSERT INTO shippers VALUES ($1, $2)`, s.name, topic.Name()); err != nil {
			return err
		}
		return storeLabel(ctx, e, label)
	}
}

// shipping orders parcels in several topics.
type shipping struct {
	*world
	topics  []*event.Topic
	carrier *carrier
	ordered int
}

func newShipping(w *world, topics []*event.Topic) *shipping {
	w.t.Helper()
	w.exec(`CREATE TABLE shippers (process text, topic text)`)
	return &shipping{world: w, topics: topics, carrier: newCarrier(w)}
}

// awaitShares waits until the two partitions of each topic are in two processes. The call of a partition
// that moves may be repeated.
func (s *shipping) awaitShares() {
	s.t.Helper()
	if withPartitions(2)[s.broker] == nil {
		return
	}
	s.await("two processes share each topic", func() bool {
		s.exec(`DELETE FROM shippers`)
		s.finish(s.order(8))
		return s.count(`SELECT count(DISTINCT (process, topic)) FROM shippers`) == 2*len(s.topics)
	})
}

// order records n events in each topic, and returns their parcels.
func (s *shipping) order(n int) (parcels []string) {
	s.t.Helper()
	for _, topic := range s.topics {
		var events []event.Event
		for range n {
			parcel := fmt.Sprint(s.ordered)
			parcels, events = append(parcels, parcel), append(events, labelAsked{parcel})
			s.ordered++
		}
		s.record(topic, events...)
	}
	return parcels
}

// finish answers all calls until each event has taken effect. An event has only one attempt, so it is a
// dead letter if an outage has used that.
func (s *shipping) finish(parcels []string) (repeatedCalls int) {
	s.t.Helper()
	s.await("each event has an end", func() bool {
		s.carrier.answer()
		return ends(s.world) >= s.ordered
	})
	s.wantNoDeadLetter()
	for _, parcel := range parcels {
		if calls := s.carrier.calls(parcel); calls > 1 {
			s.t.Logf("parcel %s had %d calls", parcel, calls)
			repeatedCalls += calls - 1
		}
	}
	return repeatedCalls
}

// limitDeliveries makes the broker drop a message from these queues after n deliveries. It returns false
// if the broker has no such limit.
func limitDeliveries(w *world, n int, queues ...string) bool {
	w.t.Helper()
	switch {
	case w.broker == "RabbitMQ":
		policy := "policies/%2F/" + w.prefix
		w.manage(http.MethodPut, policy, fmt.Sprintf(`{"pattern": "^%s", "apply-to": "queues", "definition": {"delivery-limit": %d}}`, w.prefix, n-1))
		w.t.Cleanup(func() { w.manage(http.MethodDelete, policy, "") })
	case w.scheme == "sqs":
		ctx, client := w.t.Context(), sqs.NewFromConfig(awsConfig(w))
		dead, err := client.CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: new(w.prefix + "dead.fifo"), Attributes: map[string]string{"FifoQueue": "true"}})
		must(w.t, err)
		var of *sqs.GetQueueAttributesOutput
		await.Success(w.t, "SQS knows the new queue", func() (err error) {
			of, err = client.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{QueueUrl: dead.QueueUrl, AttributeNames: []types.QueueAttributeName{"QueueArn"}})
			return err
		})
		policy := fmt.Sprintf(`{"deadLetterTargetArn": %q, "maxReceiveCount": %d}`, of.Attributes["QueueArn"], n)
		allowed := settings{}
		for _, name := range queues {
			queue, err := client.GetQueueUrl(ctx, &sqs.GetQueueUrlInput{QueueName: new(w.prefix + name + ".fifo")})
			must(w.t, err)
			_, err = client.SetQueueAttributes(ctx, &sqs.SetQueueAttributesInput{QueueUrl: queue.QueueUrl, Attributes: map[string]string{"RedrivePolicy": policy}})
			must(w.t, err)
			allowed[strings.Replace(name, "_", "/", 1)] = settings{"allow_native_redrive": true}
		}
		w.transport["queues"] = allowed
	default:
		return false
	}
	return true
}
