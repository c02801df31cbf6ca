package sqs_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/fakeaws"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport/sqs"
)

type reportDue struct{ Day string }

func (reportDue) EventType() string      { return "report.due" }
func (e reportDue) PartitionKey() string { return e.Day }

type letterChannel chan *event.DeadLetter

func (c letterChannel) Put(_ context.Context, letter *event.DeadLetter) error {
	c <- letter
	return nil
}

func TestHandlerThatNeedsMoreThanTwelveHoursUsesUpItsAttempts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		reports, letters := event.NewTopic(topic, reportDue{}), make(letterChannel, 1)
		b, err := bus.New(open(t, fakeaws.New(), sqs.WithLease(time.Hour)))
		if err != nil {
			t.Fatal(err)
		}
		var calls atomic.Int64
		bus.Handle(b, reports, group, func(ctx context.Context, _ reportDue) error {
			calls.Add(1)
			<-ctx.Done()
			return ctx.Err()
		}, bus.WithTimeout(0), bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 2}), bus.WithDeadLetters(letters))
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- b.Run(await.RarePolls(ctx)) }()
		<-b.Ready()
		err = b.Publish(ctx, reports, reportDue{"monday"})
		select {
		case letter := <-letters:
			if calls.Load() != 2 || letter.Class != event.ClassTimeout || !strings.Contains(letter.Reason, "taken the message back after 12h") {
				t.Errorf("after %d calls the letter has class %s and reason %q", calls.Load(), letter.Class, letter.Reason)
			}
		case <-time.After(50 * time.Hour):
			t.Errorf("no dead letter after %d calls", calls.Load())
		}
		stop()
		if err := errors.Join(err, <-ended); err != nil {
			t.Error(err)
		}
	})
}

func TestCallOfAnHourKeepsItsMessage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		reports := event.NewTopic(topic, reportDue{})
		b, err := bus.New(open(t, fakeaws.New()))
		if err != nil {
			t.Fatal(err)
		}
		var calls, stored atomic.Int64
		bus.Subscribe(b, reports, group, bus.Call(func(ctx context.Context, _ reportDue) (string, error) {
			calls.Add(1)
			select {
			case <-time.After(time.Hour):
				return "report", nil
			case <-ctx.Done():
				return "", ctx.Err()
			}
		}, func(context.Context, reportDue, string) error {
			stored.Add(1)
			return nil
		}), bus.WithTimeout(2*time.Hour))
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- b.Run(await.RarePolls(ctx)) }()
		<-b.Ready()
		err = b.Publish(ctx, reports, reportDue{"monday"})
		await.Virtual(time.Hour + 5*time.Minute)
		if calls.Load() != 1 || stored.Load() != 1 {
			t.Errorf("%d calls and %d effects, want one of each", calls.Load(), stored.Load())
		}
		stop()
		if err := errors.Join(err, <-ended); err != nil {
			t.Error(err)
		}
	})
}
