package claimcheck_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/claimcheck"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/payload"
	"github.com/seambus/seambus/transport"
)

const (
	limit = 2000
	day   = 24 * time.Hour
)

// fakeBroker declares one limit and enforces another one, as a Kafka topic can.
type fakeBroker struct {
	transport.Transport
	caps         transport.Capabilities
	enforced     int
	retention    time.Duration
	retentionErr error
	sent         []*message.Message
}

func newBroker() *fakeBroker {
	return &fakeBroker{caps: transport.Capabilities{Durable: true, Limits: transport.Limits{MessageBytes: limit}}, enforced: limit}
}

func (b *fakeBroker) Capabilities() transport.Capabilities { return b.caps }

func (b *fakeBroker) Retention(context.Context, string) (time.Duration, error) {
	return b.retention, b.retentionErr
}

func (b *fakeBroker) Publish(topic string, msgs ...*message.Message) error {
	failed, blocked := &transport.PublishError{Topic: topic}, make(map[string]bool)
	for i, msg := range msgs {
		err := transport.Limits{MessageBytes: b.enforced}.Check(msg)
		if blocked[transport.Key(msg)] {
			err = transport.ErrSkipped
		}
		if err == nil {
			b.sent = append(b.sent, msg)
			continue
		}
		blocked[transport.Key(msg)] = true
		failed.Failures = append(failed.Failures, transport.Failure{Index: i, Err: err})
	}
	if failed.Failures == nil {
		return nil
	}
	return failed
}

// list returns the IDs of the sent messages, with a star for each reference.
func (b *fakeBroker) list() string {
	var ids []string
	for _, msg := range b.sent {
		ids = append(ids, msg.UUID+map[bool]string{true: "*"}[claimcheck.IsReference(msg)])
	}
	return strings.Join(ids, " ")
}

// faultyBucket hangs while it is down.
type faultyBucket struct {
	claimcheck.Memory
	down     atomic.Bool
	readable bool // only uploads hang
}

func (b *faultyBucket) Put(ctx context.Context, name string, data []byte) error {
	if b.down.Load() {
		<-ctx.Done()
		return ctx.Err()
	}
	return b.Memory.Put(ctx, name, data)
}

func (b *faultyBucket) Get(ctx context.Context, name string, limit int) ([]byte, error) {
	if b.down.Load() && !b.readable {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return b.Memory.Get(ctx, name, limit)
}

// newMessage uses the first letter of id as the key.
func newMessage(id string, size int) *message.Message {
	env := event.Envelope{ID: id, Type: "t", PartitionKey: id[:1], ContentType: "application/json", Data: bytes.Repeat([]byte(id[:1]), size)}
	return env.Message()
}

func newClient(t *testing.T, s payload.Store) *claimcheck.Client {
	c, err := claimcheck.New(s)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func publish(t *testing.T, c *claimcheck.Client, b *fakeBroker, msgs ...*message.Message) {
	t.Helper()
	if err := c.Publisher(b, broker.Of(b)).Publish("orders", msgs...); err != nil {
		t.Fatal(err)
	}
}

func TestOnlyLargePayloadsAreUploadedAndLoadRestoresTheMessage(t *testing.T) {
	c, b := newClient(t, payload.Store{Bucket: new(claimcheck.Memory)}), newBroker()
	large := newMessage("a2", 3*limit)
	publish(t, c, b, newMessage("a1", limit/2), large, newMessage("a3", 1))
	if got := b.list(); got != "a1 a2* a3" || claimcheck.IsReference(large) {
		t.Fatalf("sent %s, and the caller's message has the headers %v", got, large.Metadata)
	}
	ref, shared := b.sent[1], b.sent[1].Metadata
	if json.Valid(ref.Payload) || ref.Payload[0]&7 < 6 {
		t.Errorf("a decoder could take %q for JSON or protobuf", ref.Payload)
	}
	if err := c.Load(t.Context(), ref); err != nil || !ref.Equals(large) || maps.Equal(shared, ref.Metadata) {
		t.Errorf("Load returned %v, with the headers %v; the transport's headers are %v", err, ref.Metadata, shared)
	}
}

func TestPayloadThatTheBrokerRejectsIsUploadedInOrder(t *testing.T) {
	c, b := newClient(t, payload.Store{Bucket: new(claimcheck.Memory)}), newBroker()
	b.enforced = 800
	publish(t, c, b, newMessage("a1", 1), newMessage("a2", 900), newMessage("b1", 1), newMessage("a3", 1), newMessage("a4", 900))
	if got := b.list(); got != "a1 b1 a2* a3 a4*" {
		t.Errorf("sent %s", got)
	}
}

func TestHangingStoreFailsOnlyTheKeysOfLargePayloadsAndOnlyOneCallerWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bucket, b := new(faultyBucket), newBroker()
		c := newClient(t, payload.Store{Bucket: bucket})
		publish(t, c, b, newMessage("z1", limit))
		bucket.down.Store(true)
		failed := transport.Failed(c.Publisher(b, broker.Of(b)).Publish("orders",
			newMessage("a1", 1), newMessage("a2", limit), newMessage("a3", 1), newMessage("b1", 1)), 4)
		if got := b.list(); got != "z1* a1 b1" || len(failed) != 2 || !claimcheck.IsOutage(failed[1]) || failed[2] != transport.ErrSkipped {
			t.Fatalf("sent %s, failed %v", got, failed)
		}
		if errors.Is(failed[1], transport.ErrUnavailable) || transport.Permanent(failed[1]) {
			t.Errorf("a relay would blame the broker or the event for %v", failed[1])
		}
		await.Virtual(2 * time.Second) // until the next probe
		results := make(chan error, 10)
		for range cap(results) {
			go func() { results <- c.Load(t.Context(), b.sent[0].Copy()) }()
		}
		if synctest.Wait(); len(results) != cap(results)-1 {
			t.Errorf("%d of %d downloads have failed at once, want all but one", len(results), cap(results))
		}
		for range cap(results) {
			if err := <-results; !errors.Is(err, event.ErrUnavailable) {
				t.Errorf("Load returned %v", err)
			}
		}
		bucket.down.Store(false)
		await.Virtual(2 * time.Second)
		if err := c.Load(t.Context(), b.sent[0]); err != nil {
			t.Errorf("after the outage: %v", err)
		}
	})
}

func TestSmallEventWaitsForOneTimeoutBehindManyLargeOnes(t *testing.T) {
	for name, readable := range map[string]bool{"all requests hang": false, "only uploads hang": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				bucket := &faultyBucket{readable: readable}
				bucket.down.Store(true)
				c := newClient(t, payload.Store{Bucket: bucket})
				for range 2 { // the first call detects the outage, and the second one probes
					var msgs []*message.Message
					for _, key := range "abcdefghijklmnopqrst" {
						msgs = append(msgs, newMessage(string(key), limit))
					}
					b, began := newBroker(), time.Now()
					c.Publisher(b, broker.Of(b)).Publish("orders", append(msgs, newMessage("z", 1))...)
					if took := time.Since(began); b.list() != "z" || took > 10*time.Second {
						t.Errorf("sent %q after %v, want z within 10s", b.list(), took)
					}
					await.Virtual(5 * time.Second)
				}
			})
		})
	}
}

func TestLoadNeverReturnsAnotherPayload(t *testing.T) {
	ctx := t.Context()
	for want, damage := range map[string]func(b *claimcheck.Memory, name string, ref *message.Message){
		"is missing":   func(b *claimcheck.Memory, name string, _ *message.Message) { b.Delete(ctx, name) },
		"wrong digest": func(b *claimcheck.Memory, name string, _ *message.Message) { b.Put(ctx, name, make([]byte, limit)) },
		"was changed": func(b *claimcheck.Memory, name string, _ *message.Message) {
			b.Put(ctx, name, newMessage("a1", limit+1).Payload)
		},
		"is invalid": func(b *claimcheck.Memory, name string, ref *message.Message) {
			b.Put(ctx, "invoices/1", newMessage("a1", limit).Payload)
			ref.Payload = bytes.Replace(ref.Payload, []byte(name), []byte("invoices/1"), 1)
		},
	} {
		bucket, b := new(claimcheck.Memory), newBroker()
		c := newClient(t, payload.Store{Bucket: bucket})
		publish(t, c, b, newMessage("a1", limit))
		damage(bucket, bucket.Names()[0], b.sent[0])
		if err := c.Load(ctx, b.sent[0]); !errors.Is(err, event.ErrPermanent) || !strings.Contains(err.Error(), want) || !claimcheck.IsReference(b.sent[0]) {
			t.Errorf("Load returned %v, want a permanent error that says %q", err, want)
		}
	}
}

func TestReplayMakesAnExpiredReferenceReadable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bucket, b := new(claimcheck.Memory), newBroker()
		c := newClient(t, payload.Store{Bucket: bucket})
		publish(t, c, b, newMessage("a1", limit))
		bucket.Delete(t.Context(), bucket.Names()[0])
		await.Virtual(40 * day)
		publish(t, c, b, newMessage("a1", limit), newMessage("a1", limit+1))
		if err := c.Load(t.Context(), b.sent[0]); err != nil || len(b.sent[0].Payload) != limit {
			t.Errorf("Load returned %v and %d bytes", err, len(b.sent[0].Payload))
		}
	})
}

func TestCheckNamesTheLimit(t *testing.T) {
	c, limits := newClient(t, payload.Store{Bucket: new(claimcheck.Memory)}), newBroker().caps.Limits
	largest, headers := &message.Message{Payload: make([]byte, payload.MaxBytes+1)}, newMessage("a1", limit)
	headers.Metadata["note"] = strings.Repeat("x", limit)
	for want, err := range map[string]error{
		"payloads setting": (*claimcheck.Client)(nil).Check(limits, "orders", newMessage("a1", limit)),
		"is 67108864":      c.Check(limits, "orders", largest),
		"is 2000":          c.Check(limits, "orders", headers),
	} {
		if !errors.Is(err, transport.ErrTooLarge) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error that says %q", err, want)
		}
	}
	largest.Payload = largest.Payload[1:]
	if err := c.Check(limits, "orders", largest); err != nil {
		t.Error(err)
	}
}

func TestObjectsOutlastTheBrokersRetention(t *testing.T) {
	const never = 0
	for name, c := range map[string]struct {
		broker     func(*fakeBroker)
		set, after time.Duration
	}{
		"short retention":   {func(b *fakeBroker) { b.retention = 7 * day }, 0, 30 * day},
		"long retention":    {func(b *fakeBroker) { b.retention = 90 * day }, day, 97 * day},
		"no limit":          {func(b *fakeBroker) { b.retention = -1 }, day, never},
		"unknown":           {func(b *fakeBroker) { b.retentionErr = transport.ErrUnreachable }, day, never},
		"SQS":               {func(b *fakeBroker) { b.retentionErr, b.caps.LongestRedelivery = errors.ErrUnsupported, 14*day }, day, 21 * day},
		"RabbitMQ":          {func(b *fakeBroker) { b.retentionErr = errors.ErrUnsupported }, 0, never},
		"RabbitMQ, limited": {func(b *fakeBroker) { b.retentionErr = errors.ErrUnsupported }, 5 * day, 5 * day},
	} {
		t.Run(name, func(t *testing.T) {
			bucket, b, now := new(claimcheck.Memory), newBroker(), time.Now()
			c.broker(b)
			publish(t, newClient(t, payload.Store{Bucket: bucket, Service: "other"}), b, newMessage("a1", limit))
			bucket.Put(t.Context(), "seambus/notes", nil)
			foreign := bucket.Names()
			own := newClient(t, payload.Store{Bucket: bucket, Service: "shop", Retention: c.set})
			publish(t, own, b, newMessage("a1", limit))
			before := now.Add(c.after - time.Second)
			if c.after == never {
				before = now.AddDate(50, 0, 0)
			}
			if own.Sweep(t.Context(), broker.Of(b), before); len(bucket.Names()) != 3 {
				t.Fatalf("deleted too early: %v", bucket.Names())
			}
			if own.Sweep(t.Context(), broker.Of(b), time.Now().Add(c.after+day)); c.after != never && !slices.Equal(bucket.Names(), foreign) {
				t.Errorf("the bucket contains %v, want %v", bucket.Names(), foreign)
			}
		})
	}
}
