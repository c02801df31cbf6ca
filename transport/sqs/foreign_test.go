package sqs_test

import (
	"context"
	"database/sql"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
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

func TestOnlyAKnownIDIsTheEventsID(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ ids, dedup, attribute, want string }{
		{"", uuidID, "", ""}, {"", event.NewID(), "", ""}, {"", "01ARZ3NDEKTSV4RRFFQ69G5FAV", "", ""}, {"", "7", "MessageId", ""},
		{"", "", "", "message"}, {"reused", uuidID, "MessageId", "message"}, {"unique", "7", "", "7"},
		{"", "7", event.MetaID, "own"}, {"unique", "7", event.MetaID, "own"}, {"reused", "7", sqs.AttrUUID, "own"},
		{"", "7", "seambus_message_id", "own"}, {"reused", "7", "seambus_message_id", "own"},
	} {
		m := &sqstypes.Message{MessageId: new("message"), Body: new("{}"), Attributes: map[string]string{"MessageGroupId": "g", "MessageDeduplicationId": c.dedup}}
		if c.attribute != "" {
			m.MessageAttributes = map[string]sqstypes.MessageAttributeValue{c.attribute: {DataType: new("String"), StringValue: new("own")}}
		}
		msg, _ := sqs.Marshaler{DeduplicationIDs: c.ids}.Unmarshal(m)
		if msg.UUID != c.want {
			t.Errorf("%+v: the id is %q", c, msg.UUID)
		}
		if c.want != "" {
			continue
		}
		_, err := event.FromMessage(msg)
		wantError(t, err, "deduplication_ids")
		// The letter may go through a queue, which gives it two new ids.
		letter, _ := sqs.Marshaler{}.Marshal(msg)
		letter.MessageId = new("letter")
		for ids, want := range map[string]string{"unique": c.dedup, "reused": "message"} {
			if again, _ := (sqs.Marshaler{DeduplicationIDs: ids}).Unmarshal(letter); again.UUID != want {
				t.Errorf("%+v: with %s the letter has the id %q", c, ids, again.UUID)
			}
		}
	}
}

// plainShipped is the decoder of the guide for plain messages.
func plainShipped(msg *message.Message) (*event.Envelope, error) {
	return &event.Envelope{ID: msg.UUID, Type: shipped{}.EventType(), PartitionKey: transport.Key(msg), ContentType: "application/json", Data: msg.Payload}, nil
}

// running starts a bus with an inbox in db. It returns when the bus is ready, or with the error of its start.
func running(t *testing.T, db *sql.DB, tr *sqs.Transport, register func(*bus.Bus)) (in *inbox.Inbox, stop func(), err error) {
	t.Helper()
	if in, err = inbox.New(db); err != nil {
		t.Fatal(err)
	}
	b, err := bus.New(tr, bus.WithInbox(in), bus.WithLogger(slog.New(slog.DiscardHandler)))
	if err != nil {
		t.Fatal(err)
	}
	register(b)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- b.Run(ctx) }()
	select {
	case <-b.Ready():
	case err := <-ended:
		cancel()
		return nil, nil, err
	}
	stop = sync.OnceFunc(func() { cancel(); <-ended })
	t.Cleanup(stop)
	return in, stop, nil
}

func deadLetters(t *testing.T, in *inbox.Inbox) []inbox.Parked {
	t.Helper()
	letters, err := in.Parked(t.Context(), inbox.Filter{State: inbox.StateDead})
	if err != nil {
		t.Fatal(err)
	}
	return letters
}

func redriveAll(t *testing.T, in *inbox.Inbox) {
	t.Helper()
	if _, err := in.Redrive(t.Context(), inbox.Order{Filter: inbox.Filter{Group: group}, By: "ada", Why: "the cause is gone"}); err != nil {
		t.Fatal(err)
	}
}

func TestMessageWithoutAnIDIsADeadLetterUntilTheQueueHasItsSetting(t *testing.T) {
	t.Parallel()
	for ids, want := range map[string][]string{"unique": {"1", "3", "4"}, "reused": {"1", "2", "3", "4"}} {
		synctest.Test(t, func(t *testing.T) {
			b, db := fakeaws.New(), bustest.New(t).NewDB()
			var mu sync.Mutex
			var got []string
			start := func(q sqs.Queue) (*inbox.Inbox, func()) {
				in, stop, err := running(t, db, open(t, b, sqs.WithQueue(topic, group, q)), func(b *bus.Bus) {
					passOn := func(h message.HandlerFunc) message.HandlerFunc { return h }
					bus.Handle(b, event.NewTopic(topic, shipped{}), group, func(ctx context.Context, _ shipped) error {
						env, _ := event.FromContext(ctx)
						mu.Lock()
						defer mu.Unlock()
						got = append(got, strconv.Itoa(len(env.Data)-len("{}")))
						return nil
					}, bus.WithDecoder(plainShipped), bus.WithMiddleware(passOn))
				})
				if err != nil {
					t.Fatal(err)
				}
				return in, stop
			}
			send := func(n int, dedup string) {
				foreign(t, b, "41", dedup, "{}"+strings.Repeat(" ", n))
				await.Virtual(6 * time.Minute)
			}
			_, stop := start(sqs.Queue{})
			send(1, uuidID)
			send(2, uuidID)
			send(3, namedID)
			stop()
			in, _ := start(sqs.Queue{DeduplicationIDs: ids})
			send(4, "later")
			letters := deadLetters(t, in)
			if len(letters) != 3 || got != nil {
				t.Fatalf("%d dead letters, and the handler has %v", len(letters), got)
			}
			for _, l := range letters {
				if md := l.Message.Metadata; !strings.Contains(l.Reason, "deduplication_ids") || md["MessageId"] == "" || md[sqs.MetaDedupID] == "" {
					t.Errorf("the letter says %q, and has %v", l.Reason, md)
				}
			}
			redriveAll(t, in)
			await.Virtual(time.Minute)
			mu.Lock()
			defer mu.Unlock()
			if left := deadLetters(t, in); !slices.Equal(got, want) || len(left) > 0 {
				t.Errorf("%s: the handler has %v, want %v; %d letters are left", ids, got, want, len(left))
			}
		})
	}
}

func TestRepeatedDeduplicationIDIsANewEventButARedeliveryIsNot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := fakeaws.New()
		_, msgs := join(t, open(t, b, sqs.WithQueue(topic, group, sqs.Queue{DeduplicationIDs: "reused"})), 1)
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

// The form of an id says nothing.
const (
	namedID = "order-41-paid"
	uuidID  = "9b1deb4d-3b7d-4bad-9bdd-2b0d7b3dcb6d-updated"
)

func TestQueueSaysWhetherDeduplicationIDsAreUnique(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		ids, dedup string
		events     int
	}{
		{"unique", namedID, 1}, {"unique", uuidID, 1}, {"unique", sqs.Hash("{}"), 1},
		{"reused", namedID, 2}, {"reused", uuidID, 2},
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
			if len(events) != c.events || strings.Contains(log.String(), "deduplication") {
				t.Errorf("%+v: got the events %v, and the log %q", c, events, &log)
			}
		})
	}
}

// The group has no setting. The bridge finds both messages in a backlog, so the topic gets them at once.
func TestBridgePassesItsChoiceOfIDsOn(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		ids, dedup string
		events     int
	}{
		{"unique", namedID, 1}, {"unique", uuidID, 1},
		{"reused", namedID, 2}, {"reused", uuidID, 2},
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
			if err != nil || len(events) != c.events || events[c.dedup] != (c.ids == "unique") || strings.Contains(log.String(), "deduplication") {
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
	_, err = open(t, b).Bridge(t.Context(), sqs.Queue{Name: phpQueue}, topic)
	wantError(t, err, "DeduplicationIDs is empty")
}
