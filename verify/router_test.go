package verify_test

import (
	"errors"
	"testing"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/verify"
)

// route runs billing as a plain router with an inbox of its own, and returns that inbox.
func (s *scene) route(replays bool) *inbox.Inbox {
	in, err := inbox.New(s.db, inbox.WithLogger(quiet))
	s.must(err)
	router, err := message.NewRouter(message.RouterConfig{}, watermill.NopLogger{})
	s.must(err)
	router.AddMiddleware(in.Middleware("billing"))
	serve := func(msg *message.Message) error {
		_, err := s.run.Exec(msg.Context(), inbox.Tx(msg.Context()), `INSERT INTO effects (id) VALUES ($1)`, msg.UUID)
		return err
	}
	cfg := transport.SubscriberConfig{Group: "billing"}
	live, err := s.broker.Subscriber(cfg)
	s.must(err)
	router.AddConsumerHandler("serve", "orders", live, serve)
	if replays {
		replay, err := in.Replay(cfg)
		s.must(err)
		router.AddConsumerHandler("serve-parked", "orders", replay, serve)
	}
	s.background(router.Run)
	<-router.Running()
	return in
}

func TestNothingIsParkedForARouterThatDoesNotReplay(t *testing.T) {
	bubble(t, func(s *scene) {
		s.background(s.route(false).Run)
		s.publish("a1 a2!")
		s.applied("a1")
		s.wantRefusals()
		s.publish("a4")
		s.applied("a1 a4")
	})
}

// A bus of release v0.2.0 stores nothing either, nor does one without rights on the retentions.
func TestARouterThatReplaysAndStoresNothingIsRepairedAndRedriven(t *testing.T) {
	bubble(t, func(s *scene) {
		s.route(true)
		s.publish("a1 a2!")
		s.applied("a1")
		s.repair(signed, "missing Applied=1 Missing=1 Repaired=1 a2")
		s.applied("a1 a2")
		msg := (&event.Envelope{ID: "a3", Source: "shop", Type: "changed", PartitionKey: "a"}).Message()
		s.must(s.in.Put(s.Context(), &event.DeadLetter{Message: msg, Group: "billing", Topic: "orders", Source: "shop", ID: "a3", Key: "a", Handler: "serve"}))
		if out, err := s.in.Redrive(s.Context(), inbox.Order{By: "ada", Why: "test"}); err != nil || out.Done != 1 {
			s.Fatalf("the redrive is refused: %+v, %v", out, err)
		}
		s.applied("a1 a2 a3")
	})
}

func (s *scene) wantRefusals() {
	_, repair := verify.Repair(s.Context(), s.services, s.options, signed)
	_, dry := verify.Repair(s.Context(), s.services, s.options, verify.Order{DryRun: true})
	_, again := s.again(never)
	_, backfill := s.in.Backfill(s.Context(), inbox.Backfill{Group: "billing", Topic: "orders", History: interrupt, OutOfOrder: true})
	for name, err := range map[string]error{"repair": repair, "dry run": dry, "again": again, "backfill": backfill} {
		if !errors.Is(err, inboxstore.ErrNoReplay) {
			s.Errorf("%s is not refused: %v", name, err)
		}
	}
	letter := &event.DeadLetter{Message: message.NewMessage("a3", nil), Group: "billing", Topic: "orders", Key: "a", Handler: "serve"}
	s.must(s.in.Put(s.Context(), letter))
	out, err := s.in.Redrive(s.Context(), inbox.Order{By: "ada", Why: "test"})
	if err != nil || len(out.Refused) != 1 || out.Refused[0].Reason != inboxstore.ErrNoReplay.Error() {
		s.Errorf("the redrive is not refused: %+v, %v", out, err)
	}
}

func TestARouterThatReplaysIsRepaired(t *testing.T) {
	bubble(t, func(s *scene) {
		s.background(s.route(true).Run)
		s.publish("a1 a2!")
		s.applied("a1")
		s.repair(signed, "missing Applied=1 Missing=1 Repaired=1 a2")
		s.publish("a3")
		s.applied("a1 a2 a3")
	})
}
