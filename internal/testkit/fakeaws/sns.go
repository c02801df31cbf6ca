package fakeaws

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	snstypes "github.com/aws/aws-sdk-go-v2/service/sns/types"
)

type topic struct {
	arn           string
	attrs         map[string]string
	subscriptions []*subscription
	dedup         dedup
	quota         quota
}

type subscription struct {
	arn      string
	endpoint string
	attrs    attributes
}

// SNS is the SNS API of a broker. The [Broker] itself has the methods of SQS.
type SNS struct{ *Broker }

// CreateTopic creates a FIFO topic, or returns the existing one.
func (s SNS) CreateTopic(ctx context.Context, in *sns.CreateTopicInput, _ ...func(*sns.Options)) (*sns.CreateTopicOutput, error) {
	return call(ctx, s.Broker, "CreateTopic", func() (*sns.CreateTopicOutput, error) {
		if in.Attributes["FifoTopic"] != "true" || !strings.HasSuffix(aws.ToString(in.Name), ".fifo") {
			return nil, Error("InvalidParameter", "only FIFO topics here")
		}
		arn := "arn:aws:sns:" + Region + ":" + account + ":" + aws.ToString(in.Name)
		if s.topics[arn] == nil {
			s.topics[arn] = &topic{arn: arn, attrs: maps.Clone(in.Attributes), dedup: make(dedup)}
		}
		if name := differs(s.topics[arn].attrs, in.Attributes); name != "" {
			return nil, Error("InvalidParameter", "topic %s exists with another %s", arn, name)
		}
		return &sns.CreateTopicOutput{TopicArn: &arn}, nil
	})
}

// DeleteTopic deletes a topic with its subscriptions.
func (s SNS) DeleteTopic(ctx context.Context, in *sns.DeleteTopicInput, _ ...func(*sns.Options)) (*sns.DeleteTopicOutput, error) {
	return call(ctx, s.Broker, "DeleteTopic", func() (*sns.DeleteTopicOutput, error) {
		delete(s.topics, aws.ToString(in.TopicArn))
		return &sns.DeleteTopicOutput{}, nil
	})
}

// AddTopic creates a topic in any account and region.
func (b *Broker) AddTopic(arn string, attrs map[string]string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.topics[arn] = &topic{arn: arn, attrs: attrs, dedup: make(dedup)}
}

// GetTopicAttributes returns the attributes that were set.
func (s SNS) GetTopicAttributes(ctx context.Context, in *sns.GetTopicAttributesInput, _ ...func(*sns.Options)) (*sns.GetTopicAttributesOutput, error) {
	return call(ctx, s.Broker, "GetTopicAttributes", func() (*sns.GetTopicAttributesOutput, error) {
		t, err := s.topic(in.TopicArn)
		if err != nil {
			return nil, err
		}
		return &sns.GetTopicAttributesOutput{Attributes: maps.Clone(t.attrs)}, nil
	})
}

// ListTopics returns the topics of this account and region, two to a page.
func (s SNS) ListTopics(ctx context.Context, in *sns.ListTopicsInput, _ ...func(*sns.Options)) (*sns.ListTopicsOutput, error) {
	return call(ctx, s.Broker, "ListTopics", func() (*sns.ListTopicsOutput, error) {
		out := &sns.ListTopicsOutput{}
		after := aws.ToString(in.NextToken)
		for _, arn := range slices.Sorted(maps.Keys(s.topics)) {
			if arn <= after || !strings.Contains(arn, Region+":"+account) {
				continue
			}
			if len(out.Topics) == 2 {
				out.NextToken = out.Topics[1].TopicArn
				break
			}
			out.Topics = append(out.Topics, snstypes.Topic{TopicArn: aws.String(arn)})
		}
		return out, nil
	})
}

func (s SNS) topic(arn *string) (*topic, error) {
	if t := s.topics[aws.ToString(arn)]; t != nil {
		return t, nil
	}
	return nil, &snstypes.NotFoundException{Message: aws.String("no topic " + aws.ToString(arn))}
}

// Subscribe subscribes a queue to a topic, or returns the existing subscription.
func (s SNS) Subscribe(ctx context.Context, in *sns.SubscribeInput, _ ...func(*sns.Options)) (*sns.SubscribeOutput, error) {
	return call(ctx, s.Broker, "Subscribe", func() (*sns.SubscribeOutput, error) {
		t, err := s.topic(in.TopicArn)
		if err != nil {
			return nil, err
		}
		for _, sub := range t.subscriptions {
			if sub.endpoint != aws.ToString(in.Endpoint) {
				continue
			}
			if name := differs(sub.attrs.now(), in.Attributes); name != "" {
				return nil, Error("InvalidParameter", "the subscription exists with another %s", name)
			}
			return &sns.SubscribeOutput{SubscriptionArn: &sub.arn}, nil
		}
		sub := &subscription{arn: t.arn + ":" + s.next(), endpoint: aws.ToString(in.Endpoint)}
		sub.attrs.inEffect = make(map[string]string)
		maps.Copy(sub.attrs.inEffect, in.Attributes)
		t.subscriptions = append(t.subscriptions, sub)
		return &sns.SubscribeOutput{SubscriptionArn: &sub.arn}, nil
	})
}

// Unsubscribe deletes a subscription.
func (s SNS) Unsubscribe(ctx context.Context, in *sns.UnsubscribeInput, _ ...func(*sns.Options)) (*sns.UnsubscribeOutput, error) {
	return call(ctx, s.Broker, "Unsubscribe", func() (*sns.UnsubscribeOutput, error) {
		gone, err := s.subscription(in.SubscriptionArn)
		for _, t := range s.topics {
			t.subscriptions = slices.DeleteFunc(t.subscriptions, func(sub *subscription) bool { return sub == gone })
		}
		return &sns.UnsubscribeOutput{}, err
	})
}

// ListSubscriptionsByTopic returns a topic's subscriptions, two to a page.
func (s SNS) ListSubscriptionsByTopic(ctx context.Context, in *sns.ListSubscriptionsByTopicInput, _ ...func(*sns.Options)) (*sns.ListSubscriptionsByTopicOutput, error) {
	return call(ctx, s.Broker, "ListSubscriptionsByTopic", func() (*sns.ListSubscriptionsByTopicOutput, error) {
		t, err := s.topic(in.TopicArn)
		if err != nil {
			return nil, err
		}
		out := &sns.ListSubscriptionsByTopicOutput{}
		for _, sub := range t.subscriptions {
			if sub.arn <= aws.ToString(in.NextToken) {
				continue
			}
			if len(out.Subscriptions) == 2 {
				out.NextToken = out.Subscriptions[1].SubscriptionArn
				break
			}
			out.Subscriptions = append(out.Subscriptions, snstypes.Subscription{SubscriptionArn: &sub.arn, Endpoint: &sub.endpoint, TopicArn: &t.arn})
		}
		return out, nil
	})
}

func (s SNS) subscription(arn *string) (*subscription, error) {
	for _, t := range s.topics {
		for _, sub := range t.subscriptions {
			if sub.arn == aws.ToString(arn) {
				return sub, nil
			}
		}
	}
	return nil, &snstypes.NotFoundException{Message: aws.String("no subscription " + aws.ToString(arn))}
}

// GetSubscriptionAttributes returns a subscription's attributes.
func (s SNS) GetSubscriptionAttributes(ctx context.Context, in *sns.GetSubscriptionAttributesInput, _ ...func(*sns.Options)) (*sns.GetSubscriptionAttributesOutput, error) {
	return call(ctx, s.Broker, "GetSubscriptionAttributes", func() (*sns.GetSubscriptionAttributesOutput, error) {
		sub, err := s.subscription(in.SubscriptionArn)
		if err != nil {
			return nil, err
		}
		attrs := maps.Clone(sub.attrs.now())
		for _, c := range sub.attrs.changes { // SNS shows a filter before it applies it
			attrs[c.name] = c.value
		}
		return &sns.GetSubscriptionAttributesOutput{Attributes: attrs}, nil
	})
}

// SetSubscriptionAttributes sets one attribute.
func (s SNS) SetSubscriptionAttributes(ctx context.Context, in *sns.SetSubscriptionAttributesInput, _ ...func(*sns.Options)) (*sns.SetSubscriptionAttributesOutput, error) {
	return call(ctx, s.Broker, "SetSubscriptionAttributes", func() (*sns.SetSubscriptionAttributesOutput, error) {
		sub, err := s.subscription(in.SubscriptionArn)
		if err != nil {
			return nil, err
		}
		name, after := aws.ToString(in.AttributeName), time.Duration(0)
		if name == "FilterPolicy" {
			after = s.choose.upTo(15 * s.choose.late)
		}
		sub.attrs.set(name, aws.ToString(in.AttributeValue), after)
		return &sns.SetSubscriptionAttributesOutput{}, nil
	})
}
