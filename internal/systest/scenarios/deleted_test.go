package scenarios_test

import (
	"context"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox/pgxinbox"
	"github.com/seambus/seambus/internal/testkit/await"
)

type meterRead struct{ Number int }

func (meterRead) EventType() string    { return "meter.read" }
func (meterRead) PartitionKey() string { return "meter" }

// deletion is a part of a broker that an operator deletes by mistake.
type deletion struct {
	missing  string // what status says after "The broker lacks"
	restored string // what create says
	remove   func(w *world)
	silent   bool // the broker still accepts events, and drops them
}

var deletions = map[string][]deletion{
	"sql":   {{missing: `group "billing"`, restored: "created topic readings", remove: deleteLogTopic}},
	"Kafka": {{missing: "topic", restored: "created topic", remove: deleteKafkaTopic}},
	"NATS":  {{missing: "stream", restored: "created stream", remove: deleteStream}},
	"RabbitMQ": {
		{missing: "the binding", restored: "bound queue", remove: deleteOnRabbitMQ("bindings/%2F/e/PREFIXreadings/q/PREFIXreadings_billing/~"), silent: true},
		{missing: "queue", restored: "created queue", remove: deleteOnRabbitMQ("queues/%2F/PREFIXreadings_billing"), silent: true},
		{missing: "exchange", restored: "created exchange", remove: deleteOnRabbitMQ("exchanges/%2F/PREFIXreadings")},
	},
	"SQS": {{missing: "queue", restored: "created queue", remove: deleteSQSQueue}},
	"SNS": {
		{missing: "the subscription", restored: "subscribed queue", remove: deleteSubscription, silent: true},
		{missing: "SNS topic", restored: "created SNS topic", remove: deleteSNSTopic},
		{missing: "queue", restored: "created queue", remove: deleteSQSQueue},
	},
}

// The test follows "The broker has lost its data" in docs/operations/restore.md.
func TestDeletedPartIsNamedRestoredAndRepaired(t *testing.T) {
	const runbook = "docs/operations/restore.md#the-broker-has-lost-its-data"
	readings := event.NewTopic("readings", meterRead{})
	scenario{
		title: "A topic, queue, binding or subscription is deleted: `status` names it, `create` restores it, and after the repair each event has taken effect once.",
		yaml:  "subscriptions: {readings/billing: {}}",
		slow:  []string{"SQS", "SNS"}, // SQS may give messages to a receive call whose connection has ended
		needs: "a broker that reports losses",
		service: func(s *service) error {
			bus.Handle(s.Bus(), readings, "billing", func(ctx context.Context, e meterRead) error {
				tx, err := pgxinbox.Tx(ctx)
				if err == nil {
					_, err = tx.Exec(ctx, `INSERT INTO billed (number) VALUES ($1)`, e.Number)
				}
				return err
			})
			return nil
		},
		test: func(t *testing.T, w *world) {
			w.create()
			w.exec(`CREATE TABLE billed (place serial, number int)`)
			if w.broker == "RabbitMQ" { // without a second queue, the events would wait in the outbox
				w.manage(http.MethodPut, "queues/%2F/"+w.prefix+"other", `{"durable": true}`)
				w.manage(http.MethodPost, "bindings/%2F/e/"+w.prefix+"readings/q/"+w.prefix+"other", "{}")
			}
			sent := 0
			publish := func() {
				w.record(readings, meterRead{sent + 1}, meterRead{sent + 2})
				sent += 2
				w.await("the events are published", func() bool { return w.count(`SELECT count(*) FROM seambus_outbox WHERE published_at IS NULL`) == 0 })
			}
			publishAndBill := func() {
				publish()
				w.await("all readings are billed", func() bool { return w.count(`SELECT count(DISTINCT number) FROM billed`) == sent })
			}
			says := func(wantCode int, command string, wants ...string) {
				out, code := w.command(command)
				for _, want := range wants {
					if code != wantCode || !strings.Contains(out, want) {
						t.Fatalf("%s: exit code %d, want %d and %q in\n%s", command, code, wantCode, want, out)
					}
				}
			}
			a, b := w.start("a"), w.start("b")
			publishAndBill()
			if w.broker == "NATS" { // the members replace their consumers, and nothing is lost
				deleteNATSConsumers(w)
				publishAndBill()
			}
			for _, d := range deletions[w.broker] {
				w.mustCommand("inbox", "pause", "--group", "billing", "--by", "ada", "--why", "let events wait")
				publish()
				if w.broker == "sql" { // its commands refuse to remove a group that runs
					stop(a, b)
				}
				d.remove(w)
				if d.silent {
					publish()
				}
				says(6, "status", "The broker is missing "+d.missing, runbook)

				for _, p := range []*process{a, b} {
					_ = p.cmd.Process.Signal(syscall.SIGTERM) // on sql it has ended
					p.wait()                                  // it may not be able to store its position in a deleted topic
				}
				w.mustCommand("inbox", "resume", "--group", "billing", "--by", "ada", "--why", "repair")
				if w.scheme == "sqs" { // SQS reserves the name of a deleted queue
					await.Work(awsDelay)
				}
				says(0, "create", d.restored, "seambus verify --repair", runbook)
				w.mustCommand("verify", "--repair", "--by", "ada", "--why", "the broker lost its data")
				a, b = w.start("a"), w.start("b")
				publishAndBill()
			}
			stop(a, b)
			says(0, "verify", "complete")
			if n := w.count(`SELECT count(*) FROM (SELECT number, row_number() OVER (ORDER BY place) AS due FROM billed) b WHERE number <> due`); n > 0 {
				t.Errorf("%d effects are repeated or out of order", n)
			}
		},
	}.run(t)
}

func deleteLogTopic(w *world) {
	w.mustCommand("log", "remove", "--topic", "readings", "--group", "billing", "--discard")
	w.mustCommand("log", "remove-topic", "--topic", "readings", "--discard")
}

func deleteKafkaTopic(w *world) {
	client, err := kgo.NewClient(kgo.SeedBrokers(w.url))
	must(w.t, err)
	defer client.Close()
	_, err = kadm.NewClient(client).DeleteTopic(w.t.Context(), w.prefix+"readings")
	must(w.t, err)
}

func jetStreamOf(w *world) (js jetstream.JetStream, stream string) {
	conn, err := natsgo.Connect(w.url)
	must(w.t, err)
	w.t.Cleanup(conn.Close)
	js, err = jetstream.New(conn)
	must(w.t, err)
	return js, "seambus_" + w.prefix + "readings"
}

func deleteStream(w *world) {
	js, stream := jetStreamOf(w)
	must(w.t, js.DeleteStream(w.t.Context(), stream))
}

func deleteNATSConsumers(w *world) {
	js, name := jetStreamOf(w)
	stream, err := js.Stream(w.t.Context(), name)
	must(w.t, err)
	w.await("a consumer is deleted", func() (deleted bool) {
		for consumer := range stream.ConsumerNames(w.t.Context()).Name() {
			deleted = stream.DeleteConsumer(w.t.Context(), consumer) == nil || deleted // a member may delete it first
		}
		return deleted
	})
}

func deleteOnRabbitMQ(path string) func(*world) {
	return func(w *world) { w.manage(http.MethodDelete, strings.ReplaceAll(path, "PREFIX", w.prefix), "") }
}

func deleteSQSQueue(w *world) {
	client := sqs.NewFromConfig(awsConfig(w))
	queue, err := client.GetQueueUrl(w.t.Context(), &sqs.GetQueueUrlInput{QueueName: new(w.prefix + "readings_billing.fifo")})
	must(w.t, err)
	_, err = client.DeleteQueue(w.t.Context(), &sqs.DeleteQueueInput{QueueUrl: queue.QueueUrl})
	must(w.t, err)
}

func snsTopicOf(w *world) (client *sns.Client, arn *string) {
	return sns.NewFromConfig(awsConfig(w)), snsTopicARN(w, "readings")
}

func deleteSubscription(w *world) {
	client, topic := snsTopicOf(w)
	all, err := client.ListSubscriptionsByTopic(w.t.Context(), &sns.ListSubscriptionsByTopicInput{TopicArn: topic})
	must(w.t, err)
	// Without a second subscription, the events would wait in the outbox once the producer notices.
	other := w.prefix + "other.fifo"
	_, err = sqs.NewFromConfig(awsConfig(w)).CreateQueue(w.t.Context(), &sqs.CreateQueueInput{QueueName: &other, Attributes: map[string]string{"FifoQueue": "true"}})
	must(w.t, err)
	endpoint := strings.NewReplacer(":sns:", ":sqs:", w.prefix+"readings.fifo", other).Replace(*topic)
	_, err = client.Subscribe(w.t.Context(), &sns.SubscribeInput{TopicArn: topic, Protocol: new("sqs"), Endpoint: &endpoint})
	must(w.t, err)
	for _, one := range all.Subscriptions {
		_, err = client.Unsubscribe(w.t.Context(), &sns.UnsubscribeInput{SubscriptionArn: one.SubscriptionArn})
		must(w.t, err)
	}
}

func deleteSNSTopic(w *world) {
	client, topic := snsTopicOf(w)
	_, err := client.DeleteTopic(w.t.Context(), &sns.DeleteTopicInput{TopicArn: topic})
	must(w.t, err)
}
