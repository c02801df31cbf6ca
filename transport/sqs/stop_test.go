package sqs_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/transport/sqs"
)

// deaf does not notice that a caller has cancelled a long poll. The poll may still receive
// messages, but no caller gets its answer. AWS does the same.
type deaf struct{ *fakeaws.Broker }

func (d deaf) ReceiveMessage(ctx context.Context, in *awssqs.ReceiveMessageInput, _ ...func(*awssqs.Options)) (*awssqs.ReceiveMessageOutput, error) {
	type answer struct {
		out *awssqs.ReceiveMessageOutput
		err error
	}
	answers := make(chan answer, 1)
	go func() {
		out, err := d.Broker.ReceiveMessage(context.WithoutCancel(ctx), in)
		answers <- answer{out, err}
	}()
	select {
	case a := <-answers:
		return a.out, a.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// The broker may give messages to a member that is stopping. Other members must get them at once,
// not only when the lease has ended.
func TestStoppingMemberHidesNoMessage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := deaf{fakeaws.New()}
		t.Cleanup(func() { await.Virtual(20 * time.Second) }) // until the cancelled polls have ended
		tr := open(t, b)
		publish(t, tr, keyed("a", "a0")) // finds the queue
		sub, msgs := join(t, tr, 1)
		expect(t, msgs, "a0").Ack()
		synctest.Wait()
		drained := make(chan error, 1)
		go func() { drained <- sub.Drain(t.Context()) }()
		synctest.Wait()
		publish(t, tr, keyed("a", "a1"))
		_, others := join(t, open(t, b), 1)
		m := receive(others, time.Second)
		if m == nil {
			t.Fatal("a message that arrived during the stop is invisible to other members")
		}
		m.Ack()
		if err := <-drained; err != nil {
			t.Error(err)
		}
	})
}

// Drain of an idle member waits for its running poll, but not longer than its context allows.
func TestDrainWaitsNoLongerThanItsContext(t *testing.T) {
	t.Parallel()
	for patience, want := range map[time.Duration]time.Duration{time.Minute: 20 * time.Second, 5 * time.Second: 5 * time.Second, 0: 0} {
		synctest.Test(t, func(t *testing.T) {
			tr := open(t, fakeaws.New())
			sub, _ := join(t, tr, 1)
			synctest.Wait()
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			begun := time.Now()
			if err := sub.Drain(ctx); err != nil {
				t.Errorf("Drain = %v, though no handler had anything", err)
			}
			if took := time.Since(begun); took != want {
				t.Errorf("with %v to drain it took %v, want %v", patience, took, want)
			}
		})
	}
}

// The log explains why a stop may take 20 s.
func TestStoppingMemberLogsWhatItWaitsFor(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var said strings.Builder
		tr := open(t, fakeaws.New(), sqs.WithLogger(slog.New(slog.NewTextHandler(&said, nil))))
		sub, _ := join(t, tr, 1)
		synctest.Wait()
		if err := sub.Drain(t.Context()); err != nil {
			t.Error(err)
		}
		if !strings.Contains(said.String(), "waiting for the long poll to return") || !strings.Contains(said.String(), "longest=20s") {
			t.Errorf("the log is %q", said.String())
		}
	})
}

// polled reports each call of ReceiveMessage.
type polled struct {
	sqs.Client
	began chan struct{}
}

func (p polled) ReceiveMessage(ctx context.Context, in *awssqs.ReceiveMessageInput, opts ...func(*awssqs.Options)) (*awssqs.ReceiveMessageOutput, error) {
	p.began <- struct{}{}
	return p.Client.ReceiveMessage(ctx, in, opts...)
}

// This is the same test as above, on emulators.
func TestStoppingMemberHidesNoMessageOnEmulators(t *testing.T) {
	onEmulators(t, func(t *testing.T, _ string, cfg aws.Config) {
		client := polled{awssqs.NewFromConfig(cfg), make(chan struct{}, 100)}
		opts := []sqs.Option{sqs.WithLease(5 * time.Minute), sqs.WithLongPoll(3 * time.Second), sqs.WithPrefix(fresh())}
		tr := open(t, client, opts...)
		sub, _ := join(t, tr, 1)
		<-client.began
		publish(t, tr, keyed("a", "a0")) // finds the queue, and reaches no handler
		<-client.began
		drained := make(chan error, 1)
		go func() { drained <- sub.Drain(t.Context()) }()
		publish(t, tr, keyed("b", "b1"), keyed("c", "c1"))
		if err := <-drained; err != nil {
			t.Error(err)
		}
		_, others := join(t, open(t, client.Client, opts...), 1)
		for range 3 {
			m := receive(others, time.Minute)
			if m == nil {
				t.Fatal("a message that arrived during the stop is invisible to other members")
			}
			m.Ack()
		}
	})
}
