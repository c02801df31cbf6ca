package rpc_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/verify"
)

// backlog is a broker on which messages with these IDs wait for the responder.
type backlog struct {
	transport.Transport

	ids []string
}

func (b backlog) Lag(context.Context, string, string) (int64, error) { return int64(len(b.ids)), nil }

// visibleBacklog is a backlog that can be inspected.
type visibleBacklog struct{ backlog }

func (b visibleBacklog) Peek(_ context.Context, _, _ string, see func(*message.Message)) error {
	for _, id := range b.ids {
		see((&event.Envelope{ID: id}).Message())
	}
	return nil
}

func TestVerifyExpectsNoOutboxForRequests(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ids := make(chan string, 100)
		s := serve(t, bustest.New(t), func(ctx context.Context, a ask) (answer, error) {
			if env, _ := event.FromContext(ctx); a.Text == "fine" {
				ids <- env.ID
				return answer{}, nil
			}
			return answer{}, bus.RetryAfter(context.Canceled, time.Hour)
		})
		want := func(why string, broker transport.Transport, status verify.Status, doubt string) {
			t.Helper()
			await.Virtual(time.Minute) // Settle would wait for the delayed request
			r, err := verify.Compare(t.Context(), []verify.Service{
				{Name: "shop", Inbox: s.DB(), Outboxes: []verify.Outbox{{DB: s.DB()}}, Transport: broker},
			}, verify.Options{})
			must(t, err)
			if got := fmt.Sprintf("%+v", r); r.Status != status || !strings.Contains(got, doubt) {
				t.Errorf("%s: want %s and %q: %s", why, status, doubt, got)
			}
		}
		_, err := s.call(time.Second, ask{Text: "fine"})
		must(t, err)
		want("a handled request", s.Transport(), verify.Complete, "Direct:1")
		if _, err = s.call(time.Second, ask{Text: "later"}); err == nil {
			t.Fatal("the delayed request was answered")
		}
		want("a request that waits in the inbox", s.Transport(), verify.Complete, "")
		if parked, err := s.Inbox().Parked(t.Context(), inbox.Filter{}); err != nil || len(parked) != 1 {
			t.Fatalf("got %d parked events and %v, want the delayed request", len(parked), err)
		}

		id := <-ids
		requests, mixed := backlog{s.Transport(), []string{id}}, backlog{s.Transport(), []string{id, event.NewID()}}
		want("a request on the broker", visibleBacklog{requests}, verify.Complete, "")
		want("another event on the broker", visibleBacklog{mixed}, verify.Unknown, "also name the service")
		want("a broker that hides its messages", requests, verify.Unknown, "does not show whether")

		must(t, s.Bus().Publish(t.Context(), asks, ask{Text: "fine"}))
		want("an event that is not a request", s.Transport(), verify.Unknown, "also name that service")
	})
}
