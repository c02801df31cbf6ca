package watermillsqs_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill"
	wmsqs "github.com/ThreeDotsLabs/watermill-aws/sqs"
	"github.com/ThreeDotsLabs/watermill/message"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/wmtest"
)

// framed is a team's own format: the body begins with a version.
type framed struct {
	wmsqs.DefaultMarshalerUnmarshaler
}

func (f framed) Marshal(msg *message.Message) (*types.Message, error) {
	m, err := f.DefaultMarshalerUnmarshaler.Marshal(msg)
	m.Body = new("v1:" + *m.Body)
	return m, err
}

func (f framed) Unmarshal(m *types.Message) (*message.Message, error) {
	if !strings.HasPrefix(*m.Body, "v1:") {
		return nil, errors.New("no version")
	}
	msg, err := f.DefaultMarshalerUnmarshaler.Unmarshal(m)
	msg.Payload = msg.Payload[3:]
	return msg, err
}

func TestPlainWatermillIsOnTheOtherSide(t *testing.T) {
	t.Parallel()
	for _, own := range []bool{false, true} {
		cfg := emulator(t, new(wmtest.Network))
		s := settings(cfg)
		if own {
			s.Marshaler = framed{}
		}
		in, out := s.Prefix+"Shop_Orders.fifo", s.Prefix+"invoices.fifo"
		s.Topics = map[string]string{wmtest.Topic: in}
		tr := wmtest.Open(t, s, transport.Needs{})
		wmtest.Must(t, tr.Publisher().Publish("invoices", wmtest.Event("a1")))
		old, err := wmsqs.NewSubscriber(wmsqs.SubscriberConfig{AWSConfig: cfg, Unmarshaler: s.Marshaler}, nil)
		wmtest.Must(t, err)
		messages, err := old.Subscribe(t.Context(), out)
		wmtest.Must(t, err)
		if got := wmtest.Next(t, messages, "a1"); !got.Equals(wmtest.Event("a1")) {
			t.Errorf("Watermill got %v", got)
		}
		wmtest.Must(t, old.Close())

		_, messages = wmtest.Join(t, tr)
		pub, err := wmsqs.NewPublisher(wmsqs.PublisherConfig{
			AWSConfig: cfg, Marshaler: s.Marshaler,
			GenerateSendMessageInput: func(ctx context.Context, url wmsqs.QueueURL, m *types.Message) (*awssqs.SendMessageInput, error) {
				input, err := wmsqs.GenerateSendMessageInputDefault(ctx, url, m)
				input.MessageGroupId, input.MessageDeduplicationId = new("customer-7"), new("1")
				return input, err
			},
		}, watermill.NopLogger{})
		wmtest.Must(t, err)
		wmtest.Must(t, pub.Publish(in, message.NewMessage("old", []byte("plain"))))
		if got := wmtest.Next(t, messages, "old"); string(got.Payload) != "plain" || transport.Key(got) != "customer-7" {
			t.Errorf("got %v", got)
		}
	}
}

func TestMessageOfAnotherProgramHasOnlyTheChosenID(t *testing.T) {
	t.Parallel()
	const dedup = "9b1deb4d-3b7d-4bad-9bdd-2b0d7b3dcb6d"
	for _, own := range []bool{false, true} {
		for ids, want := range map[string]string{"": "", "unique": dedup} {
			synctest.Test(t, func(t *testing.T) {
				s := settingsOn(newFakeSQS().answer)
				if s.DeduplicationIDs = ids; own {
					s.Marshaler = framed{}
				}
				_, err := s.Client.SendMessage(t.Context(), &awssqs.SendMessageInput{
					QueueUrl: new("orders.fifo"), MessageBody: new("v1:{}"), MessageGroupId: new("41"), MessageDeduplicationId: new(dedup),
				})
				wmtest.Must(t, err)
				_, messages := wmtest.Join(t, wmtest.Open(t, s, transport.Needs{}))
				got := wmtest.Next(t, messages, want)
				if want == "" {
					_, err := event.FromMessage(got)
					wmtest.Says(t, err, "deduplication_ids")
					s.DeduplicationIDs = "unique"
					if name := s.Capabilities().Group(wmtest.Topic, "any").IDHeader; got.Metadata[name] != dedup {
						t.Errorf("a redrive takes the id from %q of %v", name, got.Metadata)
					}
				}
				got.Ack()
			})
		}
	}
}

func TestWhatAMarshalerCannotConvertDoesNotStopTheQueue(t *testing.T) {
	t.Parallel()
	s := settings(emulator(t, new(wmtest.Network)))
	wmtest.Must(t, wmtest.Open(t, s, transport.Needs{}).Publisher().Publish(wmtest.Topic, wmtest.Event("a1")))
	s.Marshaler = framed{}
	tr := wmtest.Open(t, s, transport.Needs{})
	_, messages := wmtest.Join(t, tr)
	_, err := event.FromMessage(wmtest.Next(t, messages, "a1"))
	wmtest.Says(t, err, "unreadable")
	wide := wmtest.Event("b1")
	for i := range 10 {
		wide.Metadata[fmt.Sprint("h", i)] = "x"
	}
	if err := tr.Publisher().Publish(wmtest.Topic, wide); !transport.Permanent(err) {
		t.Errorf("more than ten attributes gave %v", err)
	}
}

func TestLeaseThatCannotBeRenewedCancelsTheHandler(t *testing.T) {
	t.Parallel()
	network := new(wmtest.Network)
	cfg := emulator(t, network)
	cfg.RetryMaxAttempts = 1
	s := settings(cfg)
	s.Lease = 2 * time.Second
	tr := wmtest.Open(t, s, transport.Needs{})
	wmtest.Must(t, tr.Publisher().Publish(wmtest.Topic, wmtest.Event("a1"), wmtest.Event("a2")))
	_, messages := wmtest.Join(t, tr)
	running := wmtest.Next(t, messages, "a1")
	network.Cut()
	if err := tr.Publisher().Publish(wmtest.Topic, wmtest.Event("a3")); !errors.Is(err, transport.ErrUnavailable) {
		t.Errorf("publish without a network gave %v", err)
	}
	await.That(t, "the handler loses its lease", func() bool { return errors.Is(context.Cause(running.Context()), transport.ErrLeaseLost) })
	network.Restore()
	running.Ack()
	wmtest.Next(t, messages, "a1")
}

func TestShutdownDoesNotLeaveAMessageInvisible(t *testing.T) {
	t.Parallel()
	s := settings(emulator(t, new(wmtest.Network)))
	s.Lease, s.Receivers = time.Hour, 1
	tr := wmtest.Open(t, s, transport.Needs{})
	wmtest.Must(t, tr.Publisher().Publish(wmtest.Topic, wmtest.Event("a1")))
	for range 2 {
		sub, messages := wmtest.Join(t, tr)
		wmtest.Next(t, messages, "a1")
		wmtest.Must(t, sub.Close())
	}
}

func TestMissingAndStandardQueuesAreNamed(t *testing.T) {
	t.Parallel()
	s, needs := settings(emulator(t, new(wmtest.Network))), transport.Needs{Publishes: []string{wmtest.Topic}}
	wmtest.Must(t, s.Examine(t.Context(), needs))
	s.Create = false
	wmtest.Says(t, s.Examine(t.Context(), needs), s.Prefix+"orders.fifo", "set create")
	s.Topics = map[string]string{wmtest.Topic: "standard"}
	wmtest.Says(t, s.Check(), "topics.orders", "fifo")
}
