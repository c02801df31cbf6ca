package fakeaws

import (
	"context"
	"path"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

// SendMessageBatch accepts entries one by one.
func (b *Broker) SendMessageBatch(ctx context.Context, in *sqs.SendMessageBatchInput, _ ...func(*sqs.Options)) (*sqs.SendMessageBatchOutput, error) {
	return call(ctx, b, "SendMessageBatch", func() (*sqs.SendMessageBatchOutput, error) {
		entries, err := b.send("SendMessageBatch", in.QueueUrl, in.Entries...)
		out := &sqs.SendMessageBatchOutput{}
		for _, e := range entries {
			if e.code != "" {
				out.Failed = append(out.Failed, e.failure())
				continue
			}
			out.Successful = append(out.Successful, sqstypes.SendMessageBatchResultEntry{
				Id: e.id, MessageId: &e.ids.id, SequenceNumber: &e.ids.sequence, MD5OfMessageBody: new(checksum(e.message.body)),
			})
		}
		return out, err
	})
}

// SendMessage sends one message.
func (b *Broker) SendMessage(ctx context.Context, in *sqs.SendMessageInput, _ ...func(*sqs.Options)) (*sqs.SendMessageOutput, error) {
	return call(ctx, b, "SendMessage", func() (*sqs.SendMessageOutput, error) {
		e, err := only(b.send("SendMessage", in.QueueUrl, sqstypes.SendMessageBatchRequestEntry{
			Id: new("0"), MessageBody: in.MessageBody, MessageAttributes: in.MessageAttributes, DelaySeconds: in.DelaySeconds,
			MessageGroupId: in.MessageGroupId, MessageDeduplicationId: in.MessageDeduplicationId,
		}))
		return &sqs.SendMessageOutput{MessageId: &e.ids.id, SequenceNumber: &e.ids.sequence, MD5OfMessageBody: new(checksum(aws.ToString(in.MessageBody)))}, err
	})
}

func (b *Broker) send(op string, url *string, in ...sqstypes.SendMessageBatchRequestEntry) ([]entry, error) {
	q, err := b.byURL(url)
	if deleted := b.gone[path.Base(aws.ToString(url))]; err != nil && deleted != nil && time.Now().Before(deleted.lingers) {
		q, err = deleted, nil
	}
	if err != nil {
		return nil, err
	}
	entries, total := make([]entry, len(in)), 0
	for i, e := range in {
		m := &message{
			body: aws.ToString(e.MessageBody), attrs: e.MessageAttributes, group: aws.ToString(e.MessageGroupId), dedup: aws.ToString(e.MessageDeduplicationId),
		}
		m.dedupByContent(q.attrs.now())
		if q.standard() && m.dedup != "" {
			return nil, Error("InvalidParameterValue", "a standard queue takes no deduplication id")
		}
		m.standard = q.standard()
		entries[i], total = entry{id: e.Id, message: m}, total+m.size()
	}
	if total > maxTotal {
		return nil, Error("AWS.SimpleQueueService.BatchRequestTooLong", "%d bytes in all", total)
	}
	if err := b.admit(q, op, entries); err != nil {
		return nil, err
	}
	return b.each(op, entries, func(i int, e *entry) string {
		if in[i].DelaySeconds != 0 { // only the queue may have a delay
			return "InvalidParameterValue"
		}
		code := q.refuses(e.message)
		if code == "" {
			e.ids = b.put(q, e.message, 0)
		}
		return code
	}), nil
}

func (m *message) size() int {
	n := len(m.body)
	for name, a := range m.attrs {
		n += len(name) + len(aws.ToString(a.DataType)) + len(aws.ToString(a.StringValue)) + len(a.BinaryValue)
	}
	return n
}

// refuses returns the error code if the queue would refuse a message, else nothing.
func (q *queue) refuses(m *message) string {
	if most, _ := strconv.Atoi(q.attrs.now()["MaximumMessageSize"]); len(m.attrs) > maxAttribute || m.size() > most {
		return "InvalidParameterValue"
	}
	return m.invalid()
}

var (
	attributeName = regexp.MustCompile(`^[\w-]+(\.[\w-]+)*$`)
	reservedName  = regexp.MustCompile(`(?i)^(aws|amazon)\.`)
)

// invalid returns the error code if no queue or topic would accept a message, else nothing.
func (m *message) invalid() string {
	switch {
	case !m.standard && (m.group == "" || m.dedup == ""):
		return "MissingParameter"
	case m.body == "" || !xmlText(m.body):
		return "InvalidMessageContents"
	case !isToken(m.group) || !isToken(m.dedup):
		return "InvalidParameterValue"
	}
	for name, a := range m.attrs {
		text := aws.ToString(a.StringValue)
		validName := len(name) <= maxAttributeName && attributeName.MatchString(name) && !reservedName.MatchString(name)
		if !validName || text == "" && len(a.BinaryValue) == 0 || !xmlText(text) {
			return "InvalidParameterValue"
		}
	}
	return ""
}

// isToken reports whether s may be the id of a group, for deduplication, or of an attempt.
func isToken(s string) bool {
	return len(s) <= maxToken && !strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || r > '~' })
}

func xmlText(s string) bool {
	return strings.ToValidUTF8(s, "") == s && !strings.ContainsFunc(s, func(r rune) bool {
		return r < 0x20 && r != '\t' && r != '\n' && r != '\r' || r == 0xFFFE || r == 0xFFFF
	})
}
