package sqs_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/aws/aws-sdk-go-v2/aws"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqs"
)

// statusChanged is an event as a PHP monolith sends it, in the monolith's own format.
type statusChanged struct {
	ID      string `json:"eventId"`
	OrderID int64  `json:"orderId"`
	Status  string `json:"status"`
	Version uint64 `json:"version"`
}

func (statusChanged) EventType() string          { return "order.status_changed" }
func (e statusChanged) EventID() string          { return e.ID }
func (e statusChanged) PartitionKey() string     { return strconv.FormatInt(e.OrderID, 10) }
func (e statusChanged) AggregateVersion() uint64 { return e.Version }

// readStatus is a decoder for bare JSON. It takes the event id and the key from SQS. If the
// body has others, this is a contract break.
func readStatus(msg *message.Message) (*event.Envelope, error) {
	var body statusChanged
	if err := json.Unmarshal(msg.Payload, &body); err != nil {
		return nil, fmt.Errorf("body: %w", err)
	}
	id, key := msg.Metadata[sqs.MetaDedupID], msg.Metadata[sqs.MetaGroupID]
	if body.ID != id || body.PartitionKey() != key {
		return nil, fmt.Errorf("body is event %q of order %d, sent as %q of group %q", body.ID, body.OrderID, id, key)
	}
	return &event.Envelope{
		ID: id, Source: "/monolith", Type: body.EventType(), PartitionKey: key,
		Version: body.Version, HasVersion: true, ContentType: "application/json", Data: msg.Payload,
	}, nil
}

// seam records what the service has handled.
type seam struct {
	mu      sync.Mutex
	applied map[int64][]uint64 // versions by order
	failed  bool
	letters []*event.DeadLetter
	moved   chan struct{}
}

func (s *seam) handle(ctx context.Context, e statusChanged) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e.OrderID == 2 && e.Version == 2 && !s.failed {
		s.failed = true
		return errors.New("the database is unavailable")
	}
	if key := bus.IdempotencyKey(ctx); key != group+":/monolith:"+e.ID {
		return event.Permanent(fmt.Errorf("%q is handled as %q", e.ID, key))
	}
	s.applied[e.OrderID] = append(s.applied[e.OrderID], e.Version)
	s.moved <- struct{}{}
	return nil
}

func (s *seam) Put(_ context.Context, letter *event.DeadLetter) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.letters = append(s.letters, letter)
	s.moved <- struct{}{}
	return nil
}

func TestThePHPSeamOnTheFake(t *testing.T) {
	t.Parallel()
	b := fakeaws.New()
	b.MustCreate(phpQueue, nil)
	playSeam(t, b, urlOf(t, b, phpQueue), phpQueue)
	if calls := b.Calls(); calls["CreateQueue"] != 1 || calls["SetQueueAttributes"] != 0 {
		t.Errorf("calls are %v; only the monolith may create and change its queue", calls)
	}
}

func TestThePHPSeamOnEmulators(t *testing.T) {
	onEmulators(t, func(t *testing.T, name string, cfg aws.Config) {
		queue := fresh() + ".fifo"
		client := awssqs.NewFromConfig(cfg)
		playSeam(t, client, rawQueue(t, client, queue), queue, emulatorOptions()...)
	})
}

// playSeam sends events as the monolith does and handles them in a service. The events of three
// orders must be handled once and in order, though one fails at first. Unreadable bodies must
// become dead letters with their bytes unchanged, and no other event waits for them.
func playSeam(t *testing.T, client sqs.Client, url *string, queue string, opts ...sqs.Option) {
	t.Helper()
	before := attributesAt(t, client, url)
	const broken = "{not JSON \xe2\x82\xac"
	for version := range 4 {
		for order := range 3 {
			id := fmt.Sprintf("php-%d-%d", order, version)
			phpSend(t, client, url, strconv.Itoa(order), id, fmt.Sprintf(`{"eventId":%q,"orderId":%d,"status":"ready","version":%d}`, id, order, version))
		}
		phpSend(t, client, url, "1", fmt.Sprint("broken-", version), broken)
	}
	phpSend(t, client, url, "0", "php-liar", `{"eventId":"php-other","orderId":0,"status":"ready","version":9}`)
	phpSend(t, client, url, "0", "php-liar", `{"eventId":"php-other","orderId":0,"status":"ready","version":9}`) // dropped by SQS

	s := &seam{applied: make(map[int64][]uint64), moved: make(chan struct{}, 100)}
	stop := serveSeam(t, client, queue, s, opts...)
	for range 12 + 5 {
		await.Receive(t, "the next event is handled or given up", s.moved)
	}
	stop()
	for order := range int64(3) {
		if got := s.applied[order]; !slices.Equal(got, []uint64{0, 1, 2, 3}) {
			t.Errorf("order %d: applied versions %v", order, got)
		}
	}
	for _, letter := range s.letters {
		order := transport.Key(letter.Message)
		if letter.Class != event.ClassContract || letter.Attempts > 1 || (order == "1") != (string(letter.Message.Payload) == broken) {
			t.Errorf("dead letter %+v", letter)
		}
	}
	if after := attributesAt(t, client, url); !maps.Equal(before, after) {
		t.Errorf("the monolith's queue has %v, had %v", after, before)
	}
}

func serveSeam(t *testing.T, client sqs.Client, queue string, s *seam, opts ...sqs.Option) (stop func()) {
	t.Helper()
	tr, err := sqs.New(client, append(opts, sqs.WithCreate(), sqs.WithAlter(), sqs.WithLongPoll(time.Second), sqs.WithQueue(topic, group, sqs.Queue{Name: queue, External: true}))...)
	if err != nil {
		t.Fatal(err)
	}
	b, err := bus.New(tr)
	if err != nil {
		t.Fatal(err)
	}
	bus.Handle(b, event.NewTopic(topic, statusChanged{}), group, s.handle,
		bus.WithDecoder(readStatus), bus.WithDeadLetters(s), bus.WithRetry(middleware.RetryPolicy{InitialDelay: time.Second, MaxDelay: time.Second}))
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- b.Run(ctx) }()
	return func() {
		cancel()
		if err := errors.Join(<-ended, tr.Close()); err != nil {
			t.Error(err)
		}
	}
}

// attributesAt returns the attributes of a queue except those that change by themselves.
func attributesAt(t *testing.T, client sqs.Client, url *string) map[string]string {
	t.Helper()
	out, err := client.GetQueueAttributes(t.Context(), &awssqs.GetQueueAttributesInput{QueueUrl: url, AttributeNames: []sqstypes.QueueAttributeName{"All"}})
	if err != nil {
		t.Fatal(err)
	}
	maps.DeleteFunc(out.Attributes, func(name, _ string) bool {
		return len(name) > 11 && name[:11] == "Approximate" || name == "LastModifiedTimestamp"
	})
	return out.Attributes
}
