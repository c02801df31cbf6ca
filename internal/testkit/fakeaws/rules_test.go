package fakeaws_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	snstypes "github.com/aws/aws-sdk-go-v2/service/sns/types"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
)

const name = "q.fifo"

// queue is a queue with high throughput. The first letter of a message's body is its group.
type queue struct {
	*fakeaws.Broker
	t       *testing.T
	handles map[string]*string // the latest of each body
}

func onQueue(t *testing.T, newBroker func() *fakeaws.Broker, test func(q *queue)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		q := &queue{newBroker(), t, map[string]*string{}}
		q.MustCreate(name, map[string]string{"DeduplicationScope": "messageGroup", "FifoThroughputLimit": "perMessageGroupId"})
		await.Virtual(time.Second)
		test(q)
	})
}

func seeded() *fakeaws.Broker { return fakeaws.NewSeeded(1, time.Minute) }

func (q *queue) trySend(bodies ...string) (*sqs.SendMessageBatchOutput, error) {
	in := &sqs.SendMessageBatchInput{QueueUrl: new(name)}
	for i, body := range bodies {
		in.Entries = append(in.Entries, sqstypes.SendMessageBatchRequestEntry{
			Id: new(fmt.Sprint(i)), MessageBody: &body, MessageGroupId: new(body[:1]), MessageDeduplicationId: new(body[1:]),
		})
	}
	return q.SendMessageBatch(q.t.Context(), in)
}

func (q *queue) send(bodies string) {
	for batch := range slices.Chunk(strings.Fields(bodies), 10) {
		for len(must(q.trySend(batch...)).Failed) > 0 {
			continue
		}
	}
}

func (q *queue) receive(in sqs.ReceiveMessageInput) string {
	in.QueueUrl = new(name)
	var bodies []string
	for _, m := range must(q.ReceiveMessage(q.t.Context(), &in)).Messages {
		bodies, q.handles[*m.Body] = append(bodies, *m.Body), m.ReceiptHandle
	}
	return strings.Join(bodies, " ")
}

func (q *queue) expect(most int32, attempt, want string) {
	q.t.Helper()
	if got := q.receive(sqs.ReceiveMessageInput{MaxNumberOfMessages: most, ReceiveRequestAttemptId: &attempt}); got != want {
		q.t.Fatalf("received %q, want %q", got, want)
	}
}

func (q *queue) remove(body string) error {
	_, err := q.DeleteMessage(q.t.Context(), &sqs.DeleteMessageInput{QueueUrl: new(name), ReceiptHandle: q.handles[body]})
	return err
}

func (q *queue) hide(body string, seconds int32) error {
	_, err := q.ChangeMessageVisibility(q.t.Context(), &sqs.ChangeMessageVisibilityInput{QueueUrl: new(name), ReceiptHandle: q.handles[body], VisibilityTimeout: seconds})
	return err
}

func (q *queue) check(ok bool, otherwise string) {
	q.t.Helper()
	if !ok {
		q.t.Fatal(otherwise)
	}
}

// sees fails the test unless try returns exactly these results in 250 calls.
func (q *queue) sees(try func(n int) string, want ...string) {
	q.t.Helper()
	var got []string
	for n := range 250 {
		got = append(got, try(n))
	}
	slices.Sort(got)
	if got = slices.Compact(got); !slices.Equal(got, want) {
		q.t.Errorf("saw %q, want %q", got, want)
	}
}

func TestReceiveTakesWholeGroupsAndLocksThem(t *testing.T) {
	onQueue(t, fakeaws.New, func(q *queue) {
		q.send("a1 b1 c1 a2 b2 a3")
		q.expect(4, "", "a1 a2 a3 b1")
		q.expect(10, "", "c1")
		q.check(q.remove("b1") == nil && q.hide("a1", 0) == nil, "a current handle is refused")
		q.expect(10, "", "b2")
		await.Virtual(30*time.Second - 1)
		q.expect(10, "", "")
		await.Virtual(1)
		q.check(q.remove("c1") != nil && q.hide("c1", 5) != nil, "a stale handle is accepted")
		q.expect(10, "", "a1 a2 a3 c1 b2")
	})
}

func TestBacklogOfOneGroupHidesLaterGroups(t *testing.T) {
	onQueue(t, fakeaws.New, func(q *queue) {
		var bodies strings.Builder
		for n := range 120_000 {
			fmt.Fprint(&bodies, "a", n, " ")
		}
		q.send(bodies.String() + "b1")
		q.expect(2, "", "a0 a1")
		q.expect(1, "", "")
		q.check(q.remove("a0") == nil, "a current handle is refused")
		q.expect(1, "", "b1")
	})
}

func TestAttemptIsRepeatedUntilAMessageChanges(t *testing.T) {
	onQueue(t, fakeaws.New, func(q *queue) {
		q.send("a1 a2")
		q.expect(10, "x", "a1 a2")
		await.Virtual(20 * time.Second)
		q.expect(10, "x", "a1 a2")
		q.check(q.Invisible(name, "a1") == 30*time.Second && q.hide("a2", 60) == nil, "the timeout has not begun again")
		q.expect(10, "x", "")
	})
}

func TestVisibilityEndsTwelveHoursAfterTheReceive(t *testing.T) {
	onQueue(t, fakeaws.New, func(q *queue) {
		q.send("a1")
		q.expect(1, "", "a1")
		await.Virtual(10 * time.Second)
		q.check(q.hide("a1", 43191) != nil && q.hide("a1", 43190) == nil, "the limit is not 12 hours")
	})
}

func TestIDIsUsedForFiveMinutesInItsScope(t *testing.T) {
	onQueue(t, fakeaws.New, func(q *queue) {
		q.send("a1 b1")
		await.Virtual(5*time.Minute - 1)
		q.send("a1")
		await.Virtual(1)
		q.send("b1")
		q.SetAttribute(name, "DeduplicationScope", "queue")
		q.send("a2 b2")
		q.expect(10, "", "a1 a2 b1 b1")
	})
}

func TestRetentionAndRedrivePolicyRemoveMessages(t *testing.T) {
	onQueue(t, fakeaws.New, func(q *queue) {
		q.MustCreate("dead.fifo", nil)
		q.SetAttribute(name, "RedrivePolicy", `{"maxReceiveCount": 1, "deadLetterTargetArn": "`+q.Attributes("dead.fifo")["QueueArn"]+`"}`)
		q.send("a1 a2")
		q.expect(1, "", "a1")
		await.Virtual(4 * 24 * time.Hour)
		q.expect(1, "", "a2")
		await.Virtual(1)
		q.check(len(q.Left(name)) == 0 && slices.Equal(q.Left("dead.fifo"), []string{"a1"}), "a1 is not moved, or a2 is kept")
	})
}

func TestTopicDeduplicatesBeforeItDelivers(t *testing.T) {
	onQueue(t, fakeaws.New, func(q *queue) {
		ctx, topics, arn := q.t.Context(), fakeaws.SNS{Broker: q.Broker}, "arn:t.fifo"
		q.AddTopic(arn, nil)
		publish := func(body string) {
			must(topics.PublishBatch(ctx, &sns.PublishBatchInput{TopicArn: &arn, PublishBatchRequestEntries: []snstypes.PublishBatchRequestEntry{
				{Id: new("0"), Message: &body, MessageGroupId: new(body[:1]), MessageDeduplicationId: new(body[1:])},
			}}))
		}
		must(topics.Subscribe(ctx, &sns.SubscribeInput{TopicArn: &arn, Endpoint: new(q.Attributes(name)["QueueArn"]), Attributes: map[string]string{"RawMessageDelivery": "true"}}))
		publish("a1") // the queue has no policy yet
		q.SetAttribute(name, "Policy", arn)
		publish("b1")
		publish("b2")
		q.expect(10, "", "b2")
	})
}

func TestSeededAnswersAreShortEmptyOrOfAnotherGroup(t *testing.T) {
	onQueue(t, seeded, func(q *queue) {
		q.send("a1 a2 b1 b2")
		q.sees(func(int) string {
			await.Virtual(time.Minute)
			return q.receive(sqs.ReceiveMessageInput{MaxNumberOfMessages: 2, WaitTimeSeconds: 1})
		}, "", "a1", "a1 a2", "b1", "b1 b2")
	})
}

func TestSeededEntryFailsWithOrWithoutAnEffect(t *testing.T) {
	onQueue(t, seeded, func(q *queue) {
		q.sees(func(n int) string {
			bodies := []string{fmt.Sprint("a", n), fmt.Sprint("b", n), fmt.Sprint("c", n), fmt.Sprint("d", n)}
			for _, e := range must(q.trySend(bodies...)).Failed {
				return fmt.Sprint(*e.Code, ", stored: ", slices.Contains(q.Left(name), bodies[must(strconv.Atoi(*e.Id))]))
			}
			return ""
		}, "", "InternalError, stored: false", "InternalError, stored: true")
	})
}

func TestSeededGroupIsThrottledAbove300CallsASecond(t *testing.T) {
	onQueue(t, seeded, func(q *queue) {
		throttled := func(bodies ...string) (what string) {
			out, err := q.trySend(bodies...)
			if err != nil {
				return "the call"
			}
			for _, e := range out.Failed {
				if *e.Code == "RequestThrottled" {
					what += "entry " + *e.Id
				}
			}
			return what
		}
		for range 300 {
			q.check(throttled("a1", "a2") == "", "throttled too early")
		}
		q.sees(func(int) string { return throttled("b1", "a1") }, "entry 1", "the call")
		await.Virtual(time.Second)
		q.check(throttled("a1") == "", "throttled for too long")
	})
}

func TestSeededCountsAndAttributesAreUpToAMinuteLate(t *testing.T) {
	onQueue(t, seeded, func(q *queue) {
		get := func(attribute sqstypes.QueueAttributeName) string {
			return must(q.GetQueueAttributes(q.t.Context(), &sqs.GetQueueAttributesInput{QueueUrl: new(name), AttributeNames: []sqstypes.QueueAttributeName{attribute}})).Attributes[string(attribute)]
		}
		count := func(int) string { return get("ApproximateNumberOfMessages") }
		q.send("a1")
		await.Virtual(time.Minute - 1)
		q.sees(count, "0", "1")
		await.Virtual(1)
		q.sees(count, "1")
		q.sees(func(n int) string {
			policy := fmt.Sprint(n)
			must(q.SetQueueAttributes(q.t.Context(), &sqs.SetQueueAttributesInput{QueueUrl: new(name), Attributes: map[string]string{"Policy": policy}}))
			await.Virtual(time.Minute - 1)
			early := get("Policy") == policy
			await.Virtual(1)
			return fmt.Sprint(early, get("Policy") == policy)
		}, "false true", "true true")
	})
}

func TestSeededPollOutlivesItsCaller(t *testing.T) {
	onQueue(t, seeded, func(q *queue) {
		q.sees(func(n int) string {
			ctx, cancel := context.WithTimeout(q.t.Context(), time.Second)
			defer cancel()
			_, err := q.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: new(name), WaitTimeSeconds: 20})
			q.check(err != nil, "the queue is not empty")
			body, began := fmt.Sprint("a", n), time.Now()
			q.send(body)
			for len(q.Left(name)) > 0 {
				q.receive(sqs.ReceiveMessageInput{WaitTimeSeconds: 20})
				for q.Invisible(name, body) > 0 && q.handles[body] != nil {
					_ = q.remove(body) // the loop repeats it
				}
			}
			return time.Since(began).String()
		}, "0s", "30s")
	})
}
