package sqs

import (
	"context"
	"maps"
	"path"
	"strings"
	"sync"

	"github.com/aws/aws-sdk-go-v2/aws"
	awssns "github.com/aws/aws-sdk-go-v2/service/sns"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"

	"github.com/seambus/seambus/transport"
)

var _ transport.Planner = (*Settings)(nil)

// Plan runs CreateMissing with clients that record changes instead of making them. The ARN of a new
// queue or SNS topic contains the placeholders REGION and ACCOUNT. See [transport.Planner].
func (s *Settings) Plan(ctx context.Context, needs transport.Needs) ([]transport.Resource, error) {
	settings := *s
	if err := settings.connect(ctx); err != nil {
		return nil, err
	}
	p := &planner{Client: settings.Client, TopicClient: settings.TopicClient, planned: make(map[string]transport.Resource)}
	settings.Client, settings.TopicClient = p, p
	needs.Changed, needs.Found = nil, nil
	err := settings.CreateMissing(ctx, needs)
	var all []transport.Resource
	for _, r := range p.planned {
		all = append(all, r)
	}
	return all, err
}

// planner replaces each call of CreateMissing that writes. Its answers include the planned changes.
type planner struct {
	Client
	TopicClient

	mu      sync.Mutex
	planned map[string]transport.Resource // by URL or ARN
}

func plannedARN(service, name string) string { return "arn:aws:" + service + ":REGION:ACCOUNT:" + name }

func nameInARN(arn string) string { return arn[strings.LastIndexByte(arn, ':')+1:] }

// note adds attributes to the resource with this id. r counts only at the first call.
func (p *planner) note(id string, r transport.Resource, attrs map[string]string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.planned[id].Settings == nil {
		r.Settings = make(map[string]any)
		p.planned[id] = r
	}
	for name, value := range attrs {
		p.planned[id].Settings[name] = value
	}
}

// noted returns the planned attributes of a resource.
func (p *planner) noted(id string) (attrs map[string]string, isNew bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r, found := p.planned[id]
	attrs = make(map[string]string)
	for name, value := range r.Settings {
		attrs[name], _ = value.(string) // note stores only strings
	}
	return attrs, found && !r.Exists
}

func (p *planner) CreateQueue(_ context.Context, in *awssqs.CreateQueueInput, _ ...func(*awssqs.Options)) (*awssqs.CreateQueueOutput, error) {
	url := "planned/" + *in.QueueName
	p.note(url, transport.Resource{Kind: "queue", Name: *in.QueueName}, in.Attributes)
	return &awssqs.CreateQueueOutput{QueueUrl: &url}, nil
}

func (p *planner) SetQueueAttributes(_ context.Context, in *awssqs.SetQueueAttributesInput, _ ...func(*awssqs.Options)) (*awssqs.SetQueueAttributesOutput, error) {
	p.note(*in.QueueUrl, transport.Resource{Kind: "queue", Name: path.Base(*in.QueueUrl), Exists: true}, in.Attributes)
	return new(awssqs.SetQueueAttributesOutput), nil
}

func (p *planner) GetQueueAttributes(ctx context.Context, in *awssqs.GetQueueAttributesInput, opts ...func(*awssqs.Options)) (*awssqs.GetQueueAttributesOutput, error) {
	attrs, isNew := p.noted(*in.QueueUrl)
	if isNew {
		attrs["QueueArn"] = plannedARN("sqs", path.Base(*in.QueueUrl))
		return &awssqs.GetQueueAttributesOutput{Attributes: attrs}, nil
	}
	out, err := p.Client.GetQueueAttributes(ctx, in, opts...)
	if err == nil {
		maps.Copy(out.Attributes, attrs)
	}
	return out, err
}

func (p *planner) CreateTopic(_ context.Context, in *awssns.CreateTopicInput, _ ...func(*awssns.Options)) (*awssns.CreateTopicOutput, error) {
	arn := plannedARN("sns", *in.Name)
	p.note(arn, transport.Resource{Kind: "topic", Name: *in.Name}, in.Attributes)
	return &awssns.CreateTopicOutput{TopicArn: &arn}, nil
}

func (p *planner) GetTopicAttributes(ctx context.Context, in *awssns.GetTopicAttributesInput, opts ...func(*awssns.Options)) (*awssns.GetTopicAttributesOutput, error) {
	if attrs, isNew := p.noted(*in.TopicArn); isNew {
		return &awssns.GetTopicAttributesOutput{Attributes: attrs}, nil
	}
	return p.TopicClient.GetTopicAttributes(ctx, in, opts...)
}

func (p *planner) ListSubscriptionsByTopic(ctx context.Context, in *awssns.ListSubscriptionsByTopicInput, opts ...func(*awssns.Options)) (*awssns.ListSubscriptionsByTopicOutput, error) {
	if _, isNew := p.noted(*in.TopicArn); isNew {
		return new(awssns.ListSubscriptionsByTopicOutput), nil
	}
	return p.TopicClient.ListSubscriptionsByTopic(ctx, in, opts...)
}

func (p *planner) Subscribe(_ context.Context, in *awssns.SubscribeInput, _ ...func(*awssns.Options)) (*awssns.SubscribeOutput, error) {
	r := transport.Resource{Kind: "subscription", Name: nameInARN(*in.TopicArn) + "/" + nameInARN(*in.Endpoint)}
	p.note(r.Name, r, in.Attributes)
	p.note(r.Name, r, map[string]string{"TopicArn": *in.TopicArn, "Protocol": *in.Protocol, "Endpoint": *in.Endpoint})
	return &awssns.SubscribeOutput{SubscriptionArn: &r.Name}, nil
}

func (p *planner) SetSubscriptionAttributes(_ context.Context, in *awssns.SetSubscriptionAttributesInput, _ ...func(*awssns.Options)) (*awssns.SetSubscriptionAttributesOutput, error) {
	r := transport.Resource{Kind: "subscription", Name: *in.SubscriptionArn, Exists: true}
	p.note(r.Name, r, map[string]string{*in.AttributeName: aws.ToString(in.AttributeValue)})
	return new(awssns.SetSubscriptionAttributesOutput), nil
}
