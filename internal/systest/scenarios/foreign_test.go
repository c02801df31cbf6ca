package scenarios_test

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"syscall"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	awssns "github.com/aws/aws-sdk-go-v2/service/sns"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	natsgo "github.com/nats-io/nats.go"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/transport/sqllog"
)

type parcelScanned struct{ Parcel string }

func (parcelScanned) EventType() string    { return "parcel.scanned" }
func (parcelScanned) PartitionKey() string { return scanner }

// scanner is the key of all scans, so they arrive in order.
const scanner = "scanner-1"

func scanOf(parcel string) []byte { return fmt.Appendf(nil, `{"Parcel":%q}`, parcel) }

func TestForeignMessageWithoutAnIDTakesEffectOnce(t *testing.T) {
	scenario{
		title: "A foreign message without an id arrives twice: it takes effect once, or is a dead letter. Two equal messages count as two. " +
			"A decoder sees the broker's properties.",
		yaml:    "{subscriptions: {scans/depot: {}}, drain_timeout: 1s}",
		needs:   "the broker's properties",
		service: serveScans,
		test: func(t *testing.T, w *world) {
			if w.scheme == "sqs" {
				w.transport["queues"] = settings{"scans/depot": settings{"deduplication_ids": "unique"}}
			}
			w.create()
			w.exec(`CREATE TABLE decoded (process text, payload bytea, metadata jsonb); CREATE TABLE scans (parcel text); CREATE TABLE unacknowledged ()`)
			effects := func(parcel string) int { return w.count(`SELECT count(*) FROM scans WHERE parcel = $1`, parcel) }
			letters := func(parcel string) int {
				return w.count(`SELECT count(*) FROM seambus_parked WHERE state = 'dead' AND payload = $1`, scanOf(parcel))
			}
			a := w.start("a")
			publish, properties := foreignClient(t, w)
			send := func(parcels ...string) {
				for _, parcel := range parcels {
					must(t, publish(scanOf(parcel)))
				}
			}

			// Process a commits the first "again", and stops without an ack. The second one waits behind it.
			send("twin", "twin", "again", "again")
			w.await("process a withholds an ack", func() bool { return w.count(`SELECT count(*) FROM unacknowledged`) > 0 })
			must(t, a.cmd.Process.Signal(syscall.SIGTERM))
			a.wait()
			w.start("b")
			send("last")
			w.await("the last message is finished", func() bool { return effects("last")+letters("last") > 0 })

			if n := w.count(`SELECT count(*) FROM decoded WHERE process = 'b' AND payload = $1`, scanOf("again")); n < 2 {
				t.Fatalf("process b has got %d of the two unacknowledged messages", n)
			}
			if done, dead := effects("twin"), letters("twin"); done+dead != 2 {
				t.Errorf("two equal messages have %d effects and %d dead letters", done, dead)
			}
			done, dead := effects("again"), letters("again")
			if done > 2 || done+dead < 2 {
				t.Errorf("two messages, of which one has arrived twice, have %d effects and %d dead letters", done, dead)
			}
			for name, pattern := range properties {
				if n := w.count(`SELECT count(*) FROM decoded WHERE coalesce(metadata->>$1::text, '') !~ $2`, name, "^"+pattern+"$"); n > 0 {
					t.Errorf("%d times the decoder has not seen %s = %s", n, name, pattern)
				}
			}

			if dead == 0 {
				return
			}
			// An operator may decide that the letters are not copies. On sql they still have no id, and die again.
			w.exec(`CREATE TABLE redriven AS SELECT event_id FROM seambus_parked`)
			w.mustCommand("deadletter", "redrive", "--all", "--out-of-order", "--by", "ann", "--why", "not copies")
			w.await("the redrive ends", func() bool { return w.count(`SELECT count(*) FROM seambus_parked WHERE state <> 'dead'`) == 0 })
			if now, left := effects("again"), letters("again"); now+left != done+dead || left > 0 && w.broker != "sql" {
				t.Errorf("after the redrive of %d dead letters, there are %d more effects and %d dead letters", dead, now-done, left)
			}
			if n := w.count(`SELECT count(*) FROM seambus_parked WHERE event_id NOT IN (SELECT event_id FROM redriven)`); n > 0 {
				t.Errorf("the redrive has changed the ids of %d dead letters", n)
			}
		},
	}.run(t)
}

func serveScans(s *service) error {
	db := s.DB("main")
	decode := func(msg *message.Message) (*event.Envelope, error) {
		metadata, err := json.Marshal(msg.Metadata)
		if err == nil {
			_, err = db.ExecContext(context.Background(), `INSERT INTO decoded VALUES ($1, $2, $3)`, s.name, []byte(msg.Payload), string(metadata))
		}
		return &event.Envelope{ID: msg.UUID, Type: "parcel.scanned", PartitionKey: scanner, Data: msg.Payload}, err
	}
	withholdAck := func(next message.HandlerFunc) message.HandlerFunc {
		return func(msg *message.Message) ([]*message.Message, error) {
			ctx := msg.Context()
			out, err := next(msg)
			if s.name != "a" || string(msg.Payload) != string(scanOf("again")) {
				return out, err
			}
			if _, err := db.ExecContext(ctx, `INSERT INTO unacknowledged DEFAULT VALUES`); err != nil {
				return nil, err
			}
			<-ctx.Done()
			return nil, context.Cause(ctx)
		}
	}
	bus.Handle(s.Bus(), event.NewTopic("scans", parcelScanned{}), "depot", func(ctx context.Context, e parcelScanned) error {
		_, err := inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO scans VALUES ($1)`, e.Parcel)
		return err
	}, bus.WithDecoder(decode), bus.WithMiddleware(withholdAck), bus.WithOnDead(bus.PassKey)) // the test redrives letters that die again
	return nil
}

// foreignClient returns a function that publishes to the topic scans with the broker's own client, and
// patterns for the metadata that a decoder must then see.
func foreignClient(t *testing.T, w *world) (publish func(body []byte) error, properties map[string]string) {
	t.Helper()
	ctx, topic := t.Context(), w.prefix+"scans"
	const number, timestamp = `\d+`, `20.*Z`
	switch w.broker {
	case "sql": // its only client is the transport
		db, err := sql.Open("pgx", w.url)
		must(t, err)
		t.Cleanup(func() { _ = db.Close() })
		log, err := sqllog.New(ctx, db)
		must(t, err)
		t.Cleanup(func() { _ = log.Close() })
		return func(body []byte) error {
			msg := message.NewMessage("", body)
			msg.Metadata = message.Metadata{event.MetaPartitionKey: scanner, "kind": "Scanned"}
			return log.Publisher().Publish("scans", msg)
		}, map[string]string{"kind": "Scanned"}

	case "Kafka":
		client, err := kgo.NewClient(kgo.SeedBrokers(w.url))
		must(t, err)
		t.Cleanup(client.Close)
		properties = map[string]string{
			"kind": "Scanned", event.MetaPartitionKey: scanner, "kafka_partition": number, "kafka_offset": number, "kafka_timestamp": timestamp,
		}
		return func(body []byte) error {
			headers := []kgo.RecordHeader{{Key: "kind", Value: []byte("Scanned")}}
			return client.ProduceSync(ctx, &kgo.Record{Topic: topic, Key: []byte(scanner), Value: body, Headers: headers}).FirstErr()
		}, properties

	case "NATS":
		conn, err := natsgo.Connect(w.url)
		must(t, err)
		t.Cleanup(conn.Close)
		subject := "seambus." + topic + ".0"
		return func(body []byte) error {
			_, err := conn.RequestMsgWithContext(ctx, &natsgo.Msg{Subject: subject, Data: body, Header: natsgo.Header{event.MetaPartitionKey: {scanner}}})
			return err
		}, map[string]string{"nats_subject": subject, "nats_sequence": number, "nats_timestamp": timestamp}

	case "RabbitMQ":
		conn, err := amqp.Dial(w.url)
		must(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		ch, err := conn.Channel()
		must(t, err)
		return func(body []byte) error {
			return ch.PublishWithContext(ctx, topic, "depot.scanned", true, false, amqp.Publishing{
				Type: "Scanned", CorrelationId: "tour-9", Headers: amqp.Table{event.MetaPartitionKey: scanner}, Body: body,
			})
		}, map[string]string{"amqp_routing_key": "depot.scanned", "amqp_type": "Scanned", "amqp_correlation_id": "tour-9"}

	case "SQS", "SNS":
		return awsClient(t, w), map[string]string{"MessageGroupId": scanner, "MessageId": ".+", "SentTimestamp": number}
	}
	t.Fatalf("foreignClient has no client for %s", w.broker)
	return nil, nil
}

// awsClient gives each message a deduplication id, because a FIFO queue or topic accepts none without.
func awsClient(t *testing.T, w *world) func(body []byte) error {
	t.Helper()
	ctx := t.Context()
	cfg := awsConfig(w)
	if w.broker == "SNS" {
		client := awssns.NewFromConfig(cfg)
		return func(body []byte) error {
			_, err := client.Publish(ctx, &awssns.PublishInput{
				TopicArn: snsTopicARN(w, "scans"), Message: new(string(body)), MessageGroupId: new(scanner), MessageDeduplicationId: new(event.NewID()),
			})
			return err
		}
	}
	client := awssqs.NewFromConfig(cfg)
	queue, err := client.GetQueueUrl(ctx, &awssqs.GetQueueUrlInput{QueueName: new(w.prefix + "scans_depot.fifo")})
	must(t, err)
	return func(body []byte) error {
		_, err := client.SendMessage(ctx, &awssqs.SendMessageInput{
			QueueUrl: queue.QueueUrl, MessageBody: new(string(body)), MessageGroupId: new(scanner), MessageDeduplicationId: new(event.NewID()),
		})
		return err
	}
}
