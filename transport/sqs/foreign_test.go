package sqs_test

import (
	"context"
	"crypto/md5"
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqs"
)

// A body may be a structured CloudEvent, or an SNS notification that contains the event. SQS has no
// content type, so the transport must recognize both by the body.
func TestBodyWithAWholeEventIsRead(t *testing.T) {
	t.Parallel()
	b := fakeaws.New()
	tr := open(t, b)
	b.MustCreate(queue, nil)
	const structured = `{"specversion":"1.0","id":"a","source":"/k","type":"order.placed","data":{"n":1}}`
	const notification = `{"Type":"Notification","MessageId":"a","TopicArn":"arn:aws:sns:us-east-1:000000000000:t.fifo","Message":"{\"n\":1}",` +
		`"MessageAttributes":{"ce_type":{"Type":"String","Value":"order.placed"}}}`
	foreign(t, b, "42", "one", structured)
	foreign(t, b, "42", sqs.Hash("two"), notification)
	sub, msgs := join(t, tr, 1)
	defer sub.Close()
	for range 2 {
		got := await.Receive(t, "a message comes", msgs)
		if got == nil {
			t.Fatal("nothing came")
		}
		env, err := event.FromMessage(got)
		if err != nil || env.ID != "a" || env.Type != "order.placed" || env.PartitionKey != "42" || string(env.Data) != `{"n":1}` {
			t.Errorf("%s is read as %+v, %v", got.Payload, env, err)
		}
		got.Ack()
	}
}

func TestOnlyAUniqueDeduplicationIDIsTheEventsID(t *testing.T) {
	t.Parallel()
	idOf := func(dedup, body, eventID string) string {
		m := &sqstypes.Message{MessageId: new("message"), Body: &body, Attributes: map[string]string{"MessageGroupId": "g", "MessageDeduplicationId": dedup}}
		if eventID != "" {
			m.MessageAttributes = map[string]sqstypes.MessageAttributeValue{event.MetaID: {DataType: new("String"), StringValue: &eventID}}
		}
		msg, _ := sqs.Marshaler{}.Unmarshal(m)
		return msg.UUID
	}
	for _, unique := range []string{
		event.NewID(), "3F2504E0-4F89-11D3-9A0C-0305E82C3301", "12345678-1234-4234-9234-123456789012", "9b1deb4d3b7d4bad9bdd2b0d7b3dcb6d",
		"01ARZ3NDEKTSV4RRFFQ69G5FAV", "evt_01h455vb4pex5vsknk084sn02q", "2naeRjTrrHITLh0DyCMxMxcN6Gk", "cv2k8l5a6b7c8d9e0f1g", "order:" + event.NewID() + ":3",
	} {
		if got := idOf(unique, "{}", ""); got != unique {
			t.Errorf("the deduplication id %s gives the id %s", unique, got)
		}
	}
	if got := idOf("7", "{}", "7"); got != "7" {
		t.Errorf("a deduplication id that is the ce_id gives the id %s", got)
	}
	wantMessageID := func(dedup, body string) {
		t.Helper()
		if got := idOf(dedup, body, ""); got != "message" {
			t.Fatalf("the deduplication id %q of the body %s gives the id %s", dedup, body, got)
		}
	}
	for _, repeated := range []string{"", "1", "step-1", "order-42-placed", "customerorderpending", "1767225600000", "01234567890123456789012345", "d41d8cd98f00b204e9800998ecf8427e"} {
		wantMessageID(repeated, "{}")
	}
	for i := range 500 { // some digests have the form of a unique id
		body := strconv.Itoa(i)
		m, s := md5.Sum([]byte(body)), sha1.Sum([]byte(body))
		for _, digest := range []string{
			fmt.Sprintf("%x", m), fmt.Sprintf("%X", m), fmt.Sprintf("%x", s), sqs.Hash(body), sqs.Hash(body)[:32], sqs.Hash("other" + body),
			base64.RawURLEncoding.EncodeToString(s[:]), fmt.Sprintf("%x-%x-%x-%x-%x", m[:4], m[4:6], m[6:8], m[8:10], m[10:]),
		} {
			wantMessageID(digest, body)
		}
	}
}

func TestRepeatedDeduplicationIDIsANewEventButARedeliveryIsNot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := fakeaws.New()
		_, msgs := join(t, open(t, b), 1)
		seen := make(map[string]bool)
		for _, key := range []string{"order-1", "order-2", "order-1"} {
			foreign(t, b, key, "step-1", "{}")
			first := await.Receive(t, "a message comes", msgs)
			if seen[first.UUID] || transport.Key(first) != key {
				t.Errorf("the message of %s has the id %s and the key %s; earlier ids: %v", key, first.UUID, transport.Key(first), seen)
			}
			seen[first.UUID] = true
			first.Nack()
			expect(t, msgs, first.UUID).Ack()
			await.Virtual(3 * time.Minute)
		}
	})
}

func logInto(log *strings.Builder) sqs.Option {
	return sqs.WithLogger(slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn})))
}

// An id of each form that the default tells apart.
const (
	namedID = "order-41-paid"
	uuidID  = "9b1deb4d-3b7d-4bad-9bdd-2b0d7b3dcb6d-updated"
)

func TestQueueSaysWhetherDeduplicationIDsAreUnique(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		ids, dedup       string
		events, warnings int
	}{
		{"", namedID, 2, 1}, {"", uuidID, 1, 1},
		{"unique", namedID, 1, 0}, {"unique", uuidID, 1, 0}, {"unique", sqs.Hash("{}"), 1, 0},
		{"reused", namedID, 2, 0}, {"reused", uuidID, 2, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			var log strings.Builder
			b := fakeaws.New()
			tr := open(t, b, logInto(&log), sqs.WithQueue(topic, group, sqs.Queue{DeduplicationIDs: c.ids}))
			_, msgs := join(t, tr, 1)
			publish(t, tr, keyed("41", "own-1"))
			expect(t, msgs, "own-1").Ack()
			if log.Len() > 0 {
				t.Errorf("an event with its own id causes %s", &log)
			}
			events := make(map[string]bool)
			for range 2 {
				foreign(t, b, "41", c.dedup, "{}")
				msg := await.Receive(t, "a message comes", msgs)
				events[msg.UUID] = true
				msg.Nack()
				expect(t, msgs, msg.UUID).Ack()
				await.Virtual(6 * time.Minute)
			}
			if len(events) != c.events || strings.Count(log.String(), "deduplication_ids") != c.warnings {
				t.Errorf("%+v: got the events %v, and the log %q", c, events, &log)
			}
		})
	}
}

// The group has no setting. The bridge finds both messages in a backlog, so the topic gets them at once.
func TestBridgePassesItsChoiceOfIDsOn(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		ids, dedup       string
		events, warnings int
	}{
		{"", namedID, 1, 1},
		{"unique", namedID, 1, 0}, {"unique", uuidID, 1, 0},
		{"reused", namedID, 2, 0}, {"reused", uuidID, 2, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			var log strings.Builder
			b := fakeaws.New()
			url := phpOwns(t, b, 0, 0)
			for range 2 {
				phpSend(t, b, url, "41", c.dedup, "{}")
				await.Virtual(6 * time.Minute)
			}
			tr := fanned(t, b, logInto(&log))
			msgs := joinAs(t, tr, topic, group)
			ctx, stop := context.WithCancel(t.Context())
			ended := make(chan error)
			go func() {
				_, err := tr.Bridge(ctx, sqs.Queue{Name: phpQueue, DeduplicationIDs: c.ids}, topic)
				ended <- err
			}()
			events := make(map[string]bool)
			for msg := receive(msgs, time.Minute); msg != nil; msg = receive(msgs, time.Minute) {
				events[msg.UUID] = true
				msg.Ack()
			}
			stop()
			err := <-ended
			if err != nil || len(events) != c.events || events[c.dedup] != (c.ids == "unique") || strings.Count(log.String(), "ids are unique") != c.warnings {
				t.Errorf("%+v: got the events %v, the log %q, and %v", c, events, &log, err)
			}
		})
	}
}

func TestUnknownKindOfDeduplicationIDsIsRefused(t *testing.T) {
	t.Parallel()
	b, wrong := fakeaws.New(), sqs.Queue{Name: phpQueue, DeduplicationIDs: "yes"}
	_, err := sqs.New(b, sqs.WithQueue(topic, group, wrong))
	wantError(t, err, `"yes", want unique or reused`)
	_, err = open(t, b).Bridge(t.Context(), wrong, topic)
	wantError(t, err, `"yes", want unique or reused`)
}
