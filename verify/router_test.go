package verify_test

import (
	"errors"
	"testing"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/testkit/verifytest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/verify"
)

// route runs billing as a plain router with an inbox of its own, and returns that inbox.
func route(s *verifytest.Scene, replays bool) *inbox.Inbox {
	in, err := inbox.New(s.DB, inbox.WithLogger(verifytest.Quiet))
	s.Must(err)
	router, err := message.NewRouter(message.RouterConfig{}, watermill.NopLogger{})
	s.Must(err)
	router.AddMiddleware(in.Middleware("billing"))
	serve := func(msg *message.Message) error {
		_, err := s.Runner.Exec(msg.Context(), inbox.Tx(msg.Context()), `INSERT INTO effects (id) VALUES ($1)`, msg.UUID)
		return err
	}
	cfg := transport.SubscriberConfig{Group: "billing"}
	live, err := s.Broker.Subscriber(cfg)
	s.Must(err)
	router.AddConsumerHandler("serve", "orders", live, serve)
	if replays {
		replay, err := in.Replay(cfg)
		s.Must(err)
		router.AddConsumerHandler("serve-parked", "orders", replay, serve)
	}
	s.Background(router.Run)
	<-router.Running()
	return in
}

func TestNothingIsParkedForARouterThatDoesNotReplay(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		s.Background(route(s, false).Run)
		s.Publish("a1 a2!")
		s.Applied("a1")
		wantRefusals(s)
		s.Publish("a4")
		s.Applied("a1 a4")
	})
}

// A bus without rights on the retentions stores nothing either.
func TestARouterThatReplaysAndStoresNothingIsRepairedAndRedriven(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		route(s, true)
		s.Publish("a1 a2!")
		s.Applied("a1")
		s.Repair(verifytest.Signed, "missing Applied=1 Missing=1 Repaired=1 a2")
		s.Applied("a1 a2")
		msg := (&event.Envelope{ID: "a3", Source: "shop", Type: "changed", PartitionKey: "a"}).Message()
		s.Must(s.Inbox.Put(s.Context(), &event.DeadLetter{Message: msg, Group: "billing", Topic: "orders", Source: "shop", ID: "a3", Key: "a", Handler: "serve"}))
		if out, err := s.Inbox.Redrive(s.Context(), inbox.Order{By: "ada", Why: "test"}); err != nil || out.Done != 1 {
			s.Fatalf("the redrive is refused: %+v, %v", out, err)
		}
		s.Applied("a1 a2 a3")
	})
}

func wantRefusals(s *verifytest.Scene) {
	_, repair := verify.Repair(s.Context(), s.Services, s.Options, verifytest.Signed)
	_, dry := verify.Repair(s.Context(), s.Services, s.Options, verify.Order{DryRun: true})
	_, again := again(s, never)
	_, backfill := s.Inbox.Backfill(s.Context(), inbox.Backfill{Group: "billing", Topic: "orders", History: interrupt, OutOfOrder: true})
	for name, err := range map[string]error{"repair": repair, "dry run": dry, "again": again, "backfill": backfill} {
		if !errors.Is(err, inboxstore.ErrNoReplay) {
			s.Errorf("%s is not refused: %v", name, err)
		}
	}
	letter := &event.DeadLetter{Message: message.NewMessage("a3", nil), Group: "billing", Topic: "orders", Key: "a", Handler: "serve"}
	s.Must(s.Inbox.Put(s.Context(), letter))
	out, err := s.Inbox.Redrive(s.Context(), inbox.Order{By: "ada", Why: "test"})
	if err != nil || len(out.Refused) != 1 || out.Refused[0].Reason != inboxstore.ErrNoReplay.Error() {
		s.Errorf("the redrive is not refused: %+v, %v", out, err)
	}
}

func TestARouterThatReplaysIsRepaired(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		s.Background(route(s, true).Run)
		s.Publish("a1 a2!")
		s.Applied("a1")
		s.Repair(verifytest.Signed, "missing Applied=1 Missing=1 Repaired=1 a2")
		s.Publish("a3")
		s.Applied("a1 a2 a3")
	})
}
