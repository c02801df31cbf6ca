package fakeaws

import (
	"context"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

// byURL finds a queue by its URL or name.
func (b *Broker) byURL(url *string) (*queue, error) {
	name := aws.ToString(url)
	if q := b.queues[path.Base(name)]; q != nil && time.Since(q.created) >= max(b.faults.Unknown, min(b.choose.late, time.Second)) {
		b.advance(q)
		return q, nil
	}
	return nil, &sqstypes.QueueDoesNotExist{Message: aws.String("no queue " + name)}
}

func (b *Broker) byARN(arn string) *queue {
	if q := b.queues[arn[strings.LastIndexByte(arn, ':')+1:]]; q != nil && q.arn == arn {
		b.advance(q)
		return q
	}
	return nil
}

// onQueue is like call for an operation on one queue.
func onQueue[Out any](ctx context.Context, b *Broker, op string, url *string, fn func(*queue) (*Out, error)) (*Out, error) {
	return call(ctx, b, op, func() (*Out, error) {
		q, err := b.byURL(url)
		if err != nil {
			return nil, err
		}
		return fn(q)
	})
}

// GetQueueUrl finds a queue by name.
func (b *Broker) GetQueueUrl(ctx context.Context, in *sqs.GetQueueUrlInput, _ ...func(*sqs.Options)) (*sqs.GetQueueUrlOutput, error) {
	return onQueue(ctx, b, "GetQueueUrl", in.QueueName, func(q *queue) (*sqs.GetQueueUrlOutput, error) {
		return &sqs.GetQueueUrlOutput{QueueUrl: &q.url}, nil
	})
}

// ListQueues returns all queues with a prefix on one page.
func (b *Broker) ListQueues(ctx context.Context, in *sqs.ListQueuesInput, _ ...func(*sqs.Options)) (*sqs.ListQueuesOutput, error) {
	return call(ctx, b, "ListQueues", func() (*sqs.ListQueuesOutput, error) {
		out := &sqs.ListQueuesOutput{}
		for _, name := range slices.Sorted(maps.Keys(b.queues)) {
			if strings.HasPrefix(name, aws.ToString(in.QueueNamePrefix)) {
				out.QueueUrls = append(out.QueueUrls, b.queues[name].url)
			}
		}
		return out, nil
	})
}

// CreateQueue creates a queue, or returns the existing one if it has the same attributes.
func (b *Broker) CreateQueue(ctx context.Context, in *sqs.CreateQueueInput, _ ...func(*sqs.Options)) (*sqs.CreateQueueOutput, error) {
	return call(ctx, b, "CreateQueue", func() (*sqs.CreateQueueOutput, error) {
		name := aws.ToString(in.QueueName)
		if (in.Attributes["FifoQueue"] == "true") != strings.HasSuffix(name, ".fifo") || len(name) > maxName {
			return nil, Error("InvalidParameterValue", "a name has up to 80 characters, and ends in .fifo exactly if the queue is FIFO")
		}
		if q := b.queues[name]; q != nil {
			if k := differs(q.attrs.now(), in.Attributes); k != "" {
				return nil, Error("QueueNameExists", "queue %s exists with another %s", name, k)
			}
			return &sqs.CreateQueueOutput{QueueUrl: &q.url}, nil
		}
		if q := b.gone[name]; q != nil && time.Since(q.deleted) < b.reserved {
			return nil, &sqstypes.QueueDeletedRecently{Message: aws.String("wait 60 seconds after deleting a queue before creating another with the same name")}
		}
		b.queues[name] = newQueue(name, in.Attributes)
		return &sqs.CreateQueueOutput{QueueUrl: &b.queues[name].url}, nil
	})
}

// differs returns the name of an attribute that has not the wanted value, or nothing.
func differs(attrs, wanted map[string]string) string {
	for name, value := range wanted {
		if attrs[name] != value {
			return name
		}
	}
	return ""
}

func newQueue(name string, given map[string]string) *queue {
	q := &queue{
		created: time.Now(), name: name, url: "https://sqs." + Region + ".amazonaws.com/" + account + "/" + name, arn: "arn:aws:sqs:" + Region + ":" + account + ":" + name,
		groups: make(map[string]*group), inFlight: make(map[string]*message), attempts: make(map[string][]*message),
		dedup: make(dedup), changed: make(chan struct{}),
	}
	q.attrs.inEffect = map[string]string{
		"DeduplicationScope": "queue", "FifoThroughputLimit": "perQueue", "MaximumMessageSize": "1048576",
		"MessageRetentionPeriod": "345600", "VisibilityTimeout": "30", "QueueArn": q.arn, "CreatedTimestamp": strconv.FormatInt(q.created.Unix(), 10),
	}
	if q.standard() {
		delete(q.attrs.inEffect, "DeduplicationScope")
		delete(q.attrs.inEffect, "FifoThroughputLimit")
	}
	maps.Copy(q.attrs.inEffect, given)
	return q
}

// DeleteQueue deletes a queue with its messages.
func (b *Broker) DeleteQueue(ctx context.Context, in *sqs.DeleteQueueInput, _ ...func(*sqs.Options)) (*sqs.DeleteQueueOutput, error) {
	return onQueue(ctx, b, "DeleteQueue", in.QueueUrl, func(q *queue) (*sqs.DeleteQueueOutput, error) {
		b.deleteQueue(q)
		return &sqs.DeleteQueueOutput{}, nil
	})
}

func (b *Broker) deleteQueue(q *queue) {
	q.deleted = time.Now()
	q.lingers = q.deleted.Add(b.choose.upTo(b.choose.late))
	delete(b.queues, q.name)
	b.gone[q.name] = q
}

// GetQueueAttributes returns the attributes that the call names.
func (b *Broker) GetQueueAttributes(ctx context.Context, in *sqs.GetQueueAttributesInput, _ ...func(*sqs.Options)) (*sqs.GetQueueAttributesOutput, error) {
	return onQueue(ctx, b, "GetQueueAttributes", in.QueueUrl, func(q *queue) (*sqs.GetQueueAttributesOutput, error) {
		attrs := b.counts(q)
		maps.Copy(attrs, q.attrs.now())
		return &sqs.GetQueueAttributesOutput{Attributes: named(attrs, in.AttributeNames)}, nil
	})
}

// named removes the attributes that a call has not asked for.
func named[V any, Name ~string](attrs map[string]V, names []Name) map[string]V {
	maps.DeleteFunc(attrs, func(name string, _ V) bool {
		return !slices.ContainsFunc(names, func(asked Name) bool {
			prefix, isPattern := strings.CutSuffix(string(asked), ".*")
			return asked == "All" || string(asked) == name || isPattern && strings.HasPrefix(name, prefix)
		})
	})
	return attrs
}

// SetQueueAttributes changes attributes.
func (b *Broker) SetQueueAttributes(ctx context.Context, in *sqs.SetQueueAttributesInput, _ ...func(*sqs.Options)) (*sqs.SetQueueAttributesOutput, error) {
	return onQueue(ctx, b, "SetQueueAttributes", in.QueueUrl, func(q *queue) (*sqs.SetQueueAttributesOutput, error) {
		after := b.choose.upTo(b.choose.late)
		for name, value := range in.Attributes {
			q.attrs.set(name, value, after)
		}
		return &sqs.SetQueueAttributesOutput{}, nil
	})
}
