package broker_test

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
)

type sketch struct{ broker.Sketch }

func (sketch) Capabilities() transport.Capabilities { return transport.Capabilities{Name: "far"} }

var discard = slog.New(slog.DiscardHandler)

func TestSilentBrokerDelaysTheStartByFiveSecondsAndTheStopNotAtAll(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		s := broker.StartLate(t.Context(), sketch{}, discard, func(ctx context.Context, _ func()) (transport.Transport, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		})
		if err := s.Await(t.Context(), began); !errors.Is(err, transport.ErrUnreachable) {
			t.Errorf("got %v, want ErrUnreachable", err)
		}
		if err := s.Close(); err != nil || time.Since(began) != 5*time.Second {
			t.Errorf("closed after %v with %v, want 5s and no error", time.Since(began), err)
		}
		if err := s.Publisher().Publish("orders"); !errors.Is(err, transport.ErrClosed) {
			t.Errorf("got %v after Close, want ErrClosed", err)
		}
	})
}

func TestStartWaitsForTheChecksOfABrokerThatAnswers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := broker.StartLate(t.Context(), sketch{}, discard, func(_ context.Context, answered func()) (transport.Transport, error) {
			answered()
			await.Work(time.Minute)
			return nil, transport.ErrRefused
		})
		defer s.Close()
		if err := s.Await(t.Context(), time.Now()); !errors.Is(err, transport.ErrRefused) {
			t.Errorf("got %v, want the refusal", err)
		}
		if err := s.Publisher().Publish("orders"); !errors.Is(err, transport.ErrUnavailable) || transport.Permanent(err) {
			t.Errorf("got %v, want an error after which a relay keeps its rows", err)
		}
	})
}
