package sqs

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strconv"
	"strings"

	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"

	"github.com/seambus/seambus/internal/events/topicnames"
	"github.com/seambus/seambus/transport/internal/sqsapi"
)

// requireFirstQueue returns an error unless the group's queue is older than all others of a topic without SNS.
// Its producer sends to only one queue, so a later group would get nothing. A queue that the settings name is
// never refused, because the user then says where the messages are.
func (t *Transport) requireFirstQueue(ctx context.Context, tg topicGroup) error {
	if settings := t.cfg.queues[tg]; settings.Name != "" || settings.External {
		return nil
	}
	others, err := t.otherQueues(ctx, tg)
	if errors.Is(err, errors.ErrUnsupported) || sqsapi.Denied(err) { // the right is optional
		t.cfg.warn(fmt.Sprintf("it is unknown whether topic %q goes to the queue of another group: allow sqs:ListQueues", tg.topic))
		return nil
	}
	if err != nil || len(others) == 0 {
		return sqsapi.OfCall(err)
	}
	own, err := t.look(ctx, tg)
	missing := sqsapi.NotFound(err)
	if err != nil && !missing {
		return err
	}
	for _, url := range others {
		other, err := t.find(ctx, path.Base(url), Queue{Name: url}, false)
		switch {
		case sqsapi.NotFound(err): // SQS lists a deleted queue for a minute
		case err != nil && !sqsapi.Denied(err):
			return err
		case missing || other.mayPrecede(own) && !strings.Contains(own.attrs["RedrivePolicy"], other.arn):
			name, _ := t.cfg.queueName(tg.topic, tg.group) // look has checked it
			return fmt.Errorf("topic %q has the queue %q already, and without SNS its messages go to only one queue, so group %q would get none: "+
				"set fanout: sns in all services of the topic; if its producers do send to this group, delete the other queue, or set queues: {%s/%s: {name: %s}}",
				tg.topic, other.name, tg.group, tg.topic, tg.group, name)
		}
	}
	return nil
}

// otherQueues returns the URLs of the queues that have the default name for another group of a topic.
func (t *Transport) otherQueues(ctx context.Context, tg topicGroup) (urls []string, err error) {
	prefix := t.cfg.Prefix + tg.topic + "_"
	out, err := listQueues(ctx, t.client, &awssqs.ListQueuesInput{QueueNamePrefix: &prefix})
	if err != nil {
		return nil, fmt.Errorf("list the queues of topic %q: %w", tg.topic, err)
	}
	for _, url := range out.QueueUrls {
		group, isFIFO := strings.CutSuffix(strings.TrimPrefix(path.Base(url), prefix), ".fifo")
		isGroup := topicnames.Check("group", group) == nil && group != deadGroup // queues of dead letters have a further underscore
		if isFIFO && isGroup && group != tg.group {
			urls = append(urls, url)
		}
	}
	return urls, nil
}

// listQueues returns errors.ErrUnsupported for a program's own client that has only the methods of Client.
func listQueues(ctx context.Context, client Client, in *awssqs.ListQueuesInput) (*awssqs.ListQueuesOutput, error) {
	if lister, ok := client.(awssqs.ListQueuesAPIClient); ok {
		return lister.ListQueues(ctx, in)
	}
	return nil, errors.ErrUnsupported
}

// mayPrecede reports whether q is at least as old as other; SQS counts in seconds. It returns false if an
// age is unknown.
func (q *queue) mayPrecede(other *queue) bool {
	a, errA := strconv.Atoi(q.attrs["CreatedTimestamp"])
	b, errB := strconv.Atoi(other.attrs["CreatedTimestamp"])
	return errA == nil && errB == nil && a <= b
}
