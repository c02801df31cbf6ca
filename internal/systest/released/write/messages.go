package main

import (
	"context"
	"errors"
	"maps"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/sqs"
)

// record is a Kafka record as the broker stores it.
type record struct {
	Key, Value []byte
	Headers    []kgo.RecordHeader
}

// examples are events that use every attribute, a payload that is not text, no payload, and a dead letter.
func examples() []*event.Envelope {
	at := time.Date(2026, 2, 3, 4, 5, 6, 789000, time.UTC)
	full := event.Envelope{
		ID: "a-7", Source: "/shop", Type: "order.step", Subject: "order a", Time: at, ContentType: "application/json", SchemaVersion: "2",
		PartitionKey: "a", CorrelationID: "a-1", CausationID: "a-6", Version: 7, HasVersion: true, Data: []byte(`{"key":"a","n":7}`),
		Metadata: map[string]string{
			header.TraceParent: "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", header.TraceState: "shop=1", "tenant": "größte",
		},
	}
	dead := full
	dead.Metadata = maps.Clone(full.Metadata)
	maps.Copy(dead.Metadata, map[string]string{
		header.DeadReason: "no such account", header.DeadClass: event.ClassPermanent, header.DeadAttempts: "3",
		event.MetaDeadTopic: "orders", header.DeadGroup: "billing", header.DeadHandler: "order.step",
		header.DeadTime: "2026-02-03T05:05:06Z", header.Generation: "dead/billing",
	})
	return []*event.Envelope{&full, {
		ID: "b/ü", Source: "/shop", Type: "order.step", Time: at, ContentType: "application/octet-stream", PartitionKey: "b ü", Data: []byte{0, 255, 1},
	}, {
		ID: "c", Source: "/shop", Type: "order.step", Time: at, HasVersion: true,
	}, &dead}
}

func writeMessages(ctx context.Context, name string) error {
	records, err := kafkaRecords(ctx)
	if err != nil {
		return err
	}
	entries, err := sqsEntries()
	if err != nil {
		return err
	}
	return writeJSON(name, map[string]any{"events": examples(), "kafka": records, "sqs": entries})
}

func send(t transport.Transport) error {
	for _, e := range examples() {
		if err := t.Publisher().Publish("orders", e.Message()); err != nil {
			return errors.Join(err, t.Close())
		}
	}
	return t.Close()
}

func kafkaRecords(ctx context.Context) (all []record, err error) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"))
	if err != nil {
		return nil, err
	}
	defer cluster.Close()
	settings := kafka.Driver().(*kafka.Settings)
	settings.Brokers = cluster.ListenAddrs()
	t, err := settings.Open(ctx, transport.Needs{})
	if err != nil {
		return nil, err
	}
	if err := send(t); err != nil {
		return nil, err
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.ConsumeTopics("orders"))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	for len(all) < len(examples()) {
		fetched := client.PollFetches(ctx)
		if err := fetched.Err(); err != nil {
			return nil, err
		}
		fetched.EachRecord(func(r *kgo.Record) { all = append(all, record{r.Key, r.Value, r.Headers}) })
	}
	return all, nil
}

// queue is an SQS client that stores the sent messages. It has only the methods that a publisher
// needs.
type queue struct {
	sqs.Client
	sent []sqstypes.SendMessageBatchRequestEntry
}

func (*queue) GetQueueUrl(context.Context, *awssqs.GetQueueUrlInput, ...func(*awssqs.Options)) (*awssqs.GetQueueUrlOutput, error) {
	return &awssqs.GetQueueUrlOutput{QueueUrl: aws.String("orders")}, nil
}

func (*queue) GetQueueAttributes(context.Context, *awssqs.GetQueueAttributesInput, ...func(*awssqs.Options)) (*awssqs.GetQueueAttributesOutput, error) {
	return &awssqs.GetQueueAttributesOutput{Attributes: map[string]string{"FifoQueue": "true"}}, nil
}

func (q *queue) SendMessageBatch(_ context.Context, in *awssqs.SendMessageBatchInput, _ ...func(*awssqs.Options)) (*awssqs.SendMessageBatchOutput, error) {
	out := new(awssqs.SendMessageBatchOutput)
	for _, e := range in.Entries {
		q.sent = append(q.sent, e)
		out.Successful = append(out.Successful, sqstypes.SendMessageBatchResultEntry{Id: e.Id})
	}
	return out, nil
}

func sqsEntries() ([]sqstypes.SendMessageBatchRequestEntry, error) {
	q := new(queue)
	t, err := sqs.New(q, sqs.WithSoleGroup("billing"))
	if err != nil {
		return nil, err
	}
	err = send(t)
	return q.sent, err
}
