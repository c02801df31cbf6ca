package fakeaws

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

// poll is a receive call, with the defaults of its queue.
type poll struct {
	most         int
	visibility   time.Duration
	attempt      string
	began, until time.Time
}

func seconds(n int32) time.Duration { return time.Duration(n) * time.Second }

// ReceiveMessage waits for messages.
func (b *Broker) ReceiveMessage(ctx context.Context, in *sqs.ReceiveMessageInput, _ ...func(*sqs.Options)) (*sqs.ReceiveMessageOutput, error) {
	return onQueue(ctx, b, "ReceiveMessage", in.QueueUrl, func(q *queue) (*sqs.ReceiveMessageOutput, error) {
		p := poll{
			most: cmp.Or(int(in.MaxNumberOfMessages), 1), attempt: aws.ToString(in.ReceiveRequestAttemptId), began: time.Now(),
			visibility: cmp.Or(seconds(in.VisibilityTimeout), q.seconds("VisibilityTimeout")),
		}
		p.until = p.began.Add(cmp.Or(seconds(in.WaitTimeSeconds), q.seconds("ReceiveMessageWaitTimeSeconds")))
		if p.most < 1 || p.most > maxEntries || in.WaitTimeSeconds > maxLongPoll || p.visibility > maxVisible || !isToken(p.attempt) {
			return nil, Error("InvalidParameterValue", "%d messages for %s, wait %d s, attempt %q", p.most, p.visibility, in.WaitTimeSeconds, p.attempt)
		}
		if q.standard() && p.attempt != "" {
			return nil, Error("InvalidParameterValue", "a standard queue takes no attempt id")
		}
		if b.throttlesQueue(q, "ReceiveMessage") {
			return nil, Error(throttled, "queue %s", q.name)
		}
		got, err := b.await(ctx, q, p)
		out := &sqs.ReceiveMessageOutput{}
		for _, m := range got {
			out.Messages = append(out.Messages, m.received(in))
		}
		return out, err
	})
}

// await returns the answer of a poll. It releases the lock while it waits.
func (b *Broker) await(ctx context.Context, q *queue, p poll) ([]*message, error) {
	if got := q.again(p); got != nil {
		return got, nil
	}
	isShort := !p.until.After(p.began)
	if isShort && b.choose.oneIn(2) || b.choose.oneIn(failureRate) && b.nextGroup(q) != nil {
		return nil, nil
	}
	for {
		b.answerAbandoned(q)
		if got := b.answer(q, p); got != nil || !p.until.After(time.Now()) {
			return got, nil
		}
		changed, timer := q.changed, time.NewTimer(time.Until(q.nextVisible(p.until)))
		b.mu.Unlock()
		select {
		case <-changed:
		case <-timer.C:
		case <-ctx.Done():
		}
		timer.Stop()
		b.mu.Lock()
		if ctx.Err() != nil {
			if b.choose.oneIn(2) {
				q.abandoned = append(q.abandoned, p)
			}
			return nil, ctx.Err()
		}
		if !q.deleted.IsZero() {
			return nil, &sqstypes.QueueDoesNotExist{Message: aws.String("no queue " + q.url)}
		}
		b.advance(q)
	}
}

// again returns the messages of an earlier call with the same attempt id, if none of them has
// changed since.
func (q *queue) again(p poll) []*message {
	same := q.attempts[p.attempt]
	if same == nil || time.Since(same[0].current) >= dedupWindow {
		return nil
	}
	for _, m := range same {
		m.visible = time.Now().Add(p.visibility)
	}
	return same
}

// answerAbandoned gives messages to polls whose callers have gone. They stay hidden until their
// visibility timeout ends.
func (b *Broker) answerAbandoned(q *queue) {
	q.abandoned = slices.DeleteFunc(q.abandoned, func(p poll) bool { return !p.until.After(time.Now()) || b.answer(q, p) != nil })
}

// answer receives the messages that a poll gets now.
func (b *Broker) answer(q *queue, p poll) []*message {
	if b.choose.oneIn(4) {
		p.most -= b.choose.below(p.most)
	}
	got := b.collect(q, p.most, p.visibility)
	for _, m := range got {
		if m.attempt = p.attempt; b.choose.seeded() {
			m.current = p.began
		}
	}
	if got != nil && p.attempt != "" {
		q.attempts[p.attempt] = got
	}
	return got
}

func (m *message) received(in *sqs.ReceiveMessageInput) sqstypes.Message {
	asked := slices.Clone(in.MessageSystemAttributeNames)
	for _, name := range in.AttributeNames { //nolint:staticcheck // other programs still use it
		asked = append(asked, sqstypes.MessageSystemAttributeName(name))
	}
	system := map[string]string{
		"ApproximateReceiveCount": strconv.Itoa(m.receives), "SentTimestamp": strconv.FormatInt(m.sent.UnixMilli(), 10),
		"ApproximateFirstReceiveTimestamp": strconv.FormatInt(m.first.UnixMilli(), 10),
	}
	if !m.standard {
		system["MessageGroupId"], system["MessageDeduplicationId"], system["SequenceNumber"] = m.group, m.dedup, m.sequence()
	}
	return sqstypes.Message{
		MessageId: new(m.id), ReceiptHandle: new(m.receipt), Body: new(m.body), MD5OfBody: new(m.md5),
		MessageAttributes: named(maps.Clone(m.attrs), in.MessageAttributeNames),
		Attributes:        named(system, asked),
	}
}

// DeleteMessageBatch deletes what was received and is still in flight.
func (b *Broker) DeleteMessageBatch(ctx context.Context, in *sqs.DeleteMessageBatchInput, _ ...func(*sqs.Options)) (*sqs.DeleteMessageBatchOutput, error) {
	return onQueue(ctx, b, "DeleteMessageBatch", in.QueueUrl, func(q *queue) (*sqs.DeleteMessageBatchOutput, error) {
		entries, err := b.deleteMessages(q, "DeleteMessageBatch", in.Entries...)
		out := &sqs.DeleteMessageBatchOutput{}
		for _, e := range entries {
			if e.code != "" {
				out.Failed = append(out.Failed, e.failure())
			} else {
				out.Successful = append(out.Successful, sqstypes.DeleteMessageBatchResultEntry{Id: e.id})
			}
		}
		return out, err
	})
}

// DeleteMessage deletes one message.
func (b *Broker) DeleteMessage(ctx context.Context, in *sqs.DeleteMessageInput, _ ...func(*sqs.Options)) (*sqs.DeleteMessageOutput, error) {
	return onQueue(ctx, b, "DeleteMessage", in.QueueUrl, func(q *queue) (*sqs.DeleteMessageOutput, error) {
		_, err := only(b.deleteMessages(q, "DeleteMessage", sqstypes.DeleteMessageBatchRequestEntry{Id: new("0"), ReceiptHandle: in.ReceiptHandle}))
		return &sqs.DeleteMessageOutput{}, err
	})
}

func (b *Broker) deleteMessages(q *queue, op string, in ...sqstypes.DeleteMessageBatchRequestEntry) ([]entry, error) {
	entries := make([]entry, len(in))
	for i, e := range in {
		entries[i] = entry{id: e.Id, message: q.inFlight[aws.ToString(e.ReceiptHandle)]}
	}
	if err := b.admit(q, op, entries); err != nil {
		return nil, err
	}
	return b.each(op, entries, func(_ int, e *entry) string {
		switch {
		case e.message != nil && q.standard() && b.choose.oneIn(10): // a server has missed the delete
			q.show(e.message)
		case e.message != nil && e.message.receipt != "":
			q.remove(e.message)
		case !b.choose.oneIn(2):
			return b.staleHandle()
		}
		return ""
	}), nil
}

// staleHandle returns the error code for the receipt handle of a message that is not in flight.
func (b *Broker) staleHandle() string {
	codes := []string{"ReceiptHandleIsInvalid", "InvalidParameterValue", "AWS.SimpleQueueService.MessageNotInflight"}
	return codes[b.choose.below(len(codes))]
}

// ChangeMessageVisibilityBatch sets how long messages in flight stay invisible.
func (b *Broker) ChangeMessageVisibilityBatch(ctx context.Context, in *sqs.ChangeMessageVisibilityBatchInput, _ ...func(*sqs.Options)) (*sqs.ChangeMessageVisibilityBatchOutput, error) {
	return onQueue(ctx, b, "ChangeMessageVisibilityBatch", in.QueueUrl, func(q *queue) (*sqs.ChangeMessageVisibilityBatchOutput, error) {
		entries, err := b.changeVisibility(q, "ChangeMessageVisibilityBatch", in.Entries...)
		out := &sqs.ChangeMessageVisibilityBatchOutput{}
		for _, e := range entries {
			if e.code != "" {
				out.Failed = append(out.Failed, e.failure())
			} else {
				out.Successful = append(out.Successful, sqstypes.ChangeMessageVisibilityBatchResultEntry{Id: e.id})
			}
		}
		return out, err
	})
}

// ChangeMessageVisibility sets how long one message stays invisible.
func (b *Broker) ChangeMessageVisibility(ctx context.Context, in *sqs.ChangeMessageVisibilityInput, _ ...func(*sqs.Options)) (*sqs.ChangeMessageVisibilityOutput, error) {
	return onQueue(ctx, b, "ChangeMessageVisibility", in.QueueUrl, func(q *queue) (*sqs.ChangeMessageVisibilityOutput, error) {
		_, err := only(b.changeVisibility(q, "ChangeMessageVisibility", sqstypes.ChangeMessageVisibilityBatchRequestEntry{
			Id: new("0"), ReceiptHandle: in.ReceiptHandle, VisibilityTimeout: in.VisibilityTimeout,
		}))
		return &sqs.ChangeMessageVisibilityOutput{}, err
	})
}

func (b *Broker) changeVisibility(q *queue, op string, in ...sqstypes.ChangeMessageVisibilityBatchRequestEntry) ([]entry, error) {
	entries := make([]entry, len(in))
	for i, e := range in {
		entries[i] = entry{id: e.Id, message: q.inFlight[aws.ToString(e.ReceiptHandle)]}
	}
	if err := b.admit(q, op, entries); err != nil {
		return nil, err
	}
	return b.each(op, entries, func(i int, e *entry) string {
		m, timeout := e.message, seconds(in[i].VisibilityTimeout)
		switch visible := time.Now().Add(timeout); {
		case m == nil || m.receipt == "":
			return b.staleHandle()
		case timeout < 0 || visible.Sub(m.current) > maxVisible:
			return "InvalidParameterValue"
		case timeout == 0:
			q.show(m)
		default:
			if visible.Before(m.visible) {
				q.wake() // polls must learn the new time
			}
			m.visible = visible
			delete(q.attempts, m.attempt)
		}
		return ""
	}), nil
}
