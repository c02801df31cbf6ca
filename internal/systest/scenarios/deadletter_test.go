package scenarios_test

import (
	"context"
	"database/sql"
	"errors"
	"net/http"
	"strings"
	"testing"

	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/redis/go-redis/v9"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
)

type productOrdered struct{ Cart, Product string }

func (productOrdered) EventType() string      { return "product.ordered" }
func (e productOrdered) PartitionKey() string { return e.Cart }

func TestDeadLetterOfAGroupInCodeStaysOnTheBroker(t *testing.T) {
	carts := event.NewTopic("carts", productOrdered{})
	scenario{
		title: "A group that exists only in code, without an inbox and with `create`, gets a dead letter: its key goes on, and the broker's own tools can read the letter.",
		yaml:  "inbox: none",
		service: func(s *service) error {
			bus.Handle(s.Bus(), carts, "packing", func(ctx context.Context, e productOrdered) error {
				if e.Product == "unicorn" {
					return bus.Permanent(errors.New("unknown product"))
				}
				_, err := s.pool.Exec(ctx, `INSERT INTO packed VALUES ($1)`, e.Product)
				return err
			})
			return nil
		},
		test: func(t *testing.T, w *world) {
			switch w.broker {
			case "sql", pubSub: // they have nothing to create
			case "Kafka", "NATS":
				w.transport["create"] = settings{}
			case "SQS":
				w.transport["create"], w.transport["sole_group"] = true, "packing"
			default:
				w.transport["create"] = true
			}
			w.mustCommand("migrate", "up")
			w.exec(`CREATE TABLE packed (product text)`)
			w.start("a")
			w.start("b")
			w.record(carts, productOrdered{"7", "unicorn"}, productOrdered{"7", "tea"})
			w.await("the key goes on", func() bool { return w.count(`SELECT count(*) FROM packed`) > 0 })
			if letter := w.readWithBrokersClient("carts_packing_dead"); !strings.Contains(letter, "unicorn") {
				t.Errorf("the broker shows %q, want the dead letter", letter)
			}
		},
	}.run(t)
}

// readWithBrokersClient returns a text with the payload of a topic's only message. It uses nothing of Seambus.
func (w *world) readWithBrokersClient(topic string) string {
	t, ctx, name := w.t, w.t.Context(), w.prefix+topic
	t.Helper()
	switch w.broker {
	case "sql":
		db, err := sql.Open("pgx", w.url)
		must(t, err)
		defer db.Close()
		var payload string
		must(t, db.QueryRowContext(ctx, `SELECT payload FROM seambus_log WHERE topic = $1`, topic).Scan(&payload))
		return payload
	case "Kafka":
		client, err := kgo.NewClient(kgo.SeedBrokers(w.url), kgo.ConsumeTopics(name))
		must(t, err)
		defer client.Close()
		var records []*kgo.Record
		w.await("the client gets a record", func() bool {
			records = client.PollFetches(nil).Records() // with nil it does not wait
			return len(records) > 0
		})
		return string(records[0].Value)
	case "NATS":
		conn, err := natsgo.Connect(w.url)
		must(t, err)
		defer conn.Close()
		js, err := jetstream.New(conn)
		must(t, err)
		stream, err := js.Stream(ctx, "seambus_"+name)
		must(t, err)
		msg, err := stream.GetMsg(ctx, 1)
		must(t, err)
		return string(msg.Data)
	case pubSub:
		client := redis.NewClient(&redis.Options{Network: "unix", Addr: w.url})
		defer client.Close()
		var entries []redis.XMessage
		w.await("the stream has an entry", func() bool { // without order, the key's next event may be first
			entries = client.XRange(ctx, topic, "-", "+").Val()
			return len(entries) > 0
		})
		return entries[0].Values["payload"].(string)
	case "RabbitMQ": // "Get messages" of the management UI
		return string(w.manage(http.MethodPost, "queues/%2F/"+name+"/get", `{"count": 1, "ackmode": "ack_requeue_true", "encoding": "auto"}`))
	case "SQS", "SNS":
		client := awssqs.NewFromConfig(awsConfig(w))
		queue, err := client.GetQueueUrl(ctx, &awssqs.GetQueueUrlInput{QueueName: new(name + ".fifo")})
		must(t, err)
		var got *awssqs.ReceiveMessageOutput
		w.await("the queue gives a message", func() bool { // an empty answer does not mean that the queue is empty
			got, err = client.ReceiveMessage(ctx, &awssqs.ReceiveMessageInput{QueueUrl: queue.QueueUrl, WaitTimeSeconds: 20, VisibilityTimeout: 1})
			must(t, err)
			return len(got.Messages) > 0
		})
		return *got.Messages[0].Body
	}
	t.Fatalf("add a client of %s", w.broker)
	return ""
}
