package verify_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/private"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/verifytest"
)

var errInterrupted = errors.New("interrupted")

// again lets billing handle the shop's events again. It calls before with the id of each event that it reads.
func again(s *verifytest.Scene, before func(id string) error) (int, error) {
	op, err := s.Outbox.Operator()
	s.Must(err)
	return s.Inbox.HandleAgain(s.Context(), "billing", "orders", func(ctx context.Context, after string, add func(*message.Message, string) error) error {
		return op.History("orders", time.Time{})(ctx, after, func(msg *message.Message, position string) error {
			if err := before(msg.UUID); err != nil {
				return err
			}
			return add(msg, position)
		})
	}, "ada", "bug")
}

func wantAgain(s *verifytest.Scene, want int, before func(id string) error) {
	s.Helper()
	if n, err := again(s, before); err != nil || n != want {
		s.Fatalf("%d events are handled again, want %d: %v", n, want, err)
	}
}

func never(string) error { return nil }

func TestEventsAreHandledAgainOnceAndBeforeNewOnes(t *testing.T) {
	onEachDatabase(t, func(s *verifytest.Scene) {
		s.Start()
		s.Publish("a1 a2 b2 b1 _1")
		s.Applied("a1 a2 b2 _1")
		s.Await(`SELECT event_id FROM seambus_parked`, "b1")
		wantAgain(s, 4, func(id string) error {
			if id == "a1" {
				s.Publish("a3")
				s.Await(`SELECT event_id FROM seambus_parked WHERE state = 'held'`, "a3")
			}
			return nil
		})
		s.Publish("a4")
		s.Applied("a1 a2 a1 a2 a3 a4 b2 b2 _1 _1")
		s.Want("complete Applied=6 Stale=1")
	})
}

func TestEventsThatWaitKeepTheirPlaceAmongThoseThatAreHandledAgain(t *testing.T) {
	onEachDatabase(t, func(s *verifytest.Scene) {
		s.Start()
		s.Publish("a1 a2! a3!")
		s.Applied("a1")
		s.Stop()
		s.Repair(verifytest.Signed, "missing Applied=1 Missing=2 Repaired=2 a2 a3")
		s.Publish("a4")
		wantAgain(s, 1, never)
		s.Start()
		s.Applied("a1 a1 a2 a3 a4")
	})
}

func TestAnInterruptedOrderHandlesEachEventAgainOnlyOnce(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		s.Start()
		var ids []string
		for i := range 120 { // more than one transaction parks
			ids = append(ids, fmt.Sprint("a", i+1))
		}
		all := strings.Join(ids, " ")
		s.Publish(all)
		s.Applied(all)
		_, err := again(s, func(id string) error { return map[string]error{"a110": errInterrupted}[id] })
		if !errors.Is(err, errInterrupted) {
			s.Fatal(err)
		}
		s.Publish("a121")
		await.Virtual(time.Minute)
		s.Applied(all)
		s.Want("unknown Applied=20 OnItsWay=100 Held=1", "repeat it")
		if err := s.Inbox.Repair(s.Context(), "billing", "orders", interrupt, "ada", "test"); !strings.Contains(fmt.Sprint(err), "backfill --again") {
			s.Fatalf("a repair continues the order: %v", err)
		}
		wantAgain(s, 120, never)
		s.Applied(all + " " + all + " a121")
	})
}

func interrupt(context.Context, string, func(*message.Message, string) error) error {
	return errInterrupted
}

func TestHealthNamesInterruptedWorkAndHowToRepeatIt(t *testing.T) {
	t.Parallel()
	for command, begin := range map[string]func(*verifytest.Scene) error{
		"`seambus verify --repair`": func(s *verifytest.Scene) error {
			return s.Inbox.Repair(s.Context(), "billing", "orders", interrupt, "ada", "test")
		},
		"`seambus backfill --again`": func(s *verifytest.Scene) error {
			_, err := s.Inbox.HandleAgain(s.Context(), "billing", "orders", interrupt, "ada", "test")
			return err
		},
		"`seambus backfill`": func(s *verifytest.Scene) error {
			_, err := s.Inbox.Backfill(s.Context(), inbox.Backfill{Group: "billing", Topic: "orders", History: interrupt})
			return err
		},
	} {
		t.Run(command, func(t *testing.T) {
			bubble(t, func(s *verifytest.Scene) { wantAdvice(s, command, begin) })
		})
	}
}

func wantAdvice(s *verifytest.Scene, command string, begin func(*verifytest.Scene) error) {
	b, err := bus.New(s.Broker, bus.WithInbox(s.Inbox), bus.WithLogger(verifytest.Quiet))
	s.Must(err)
	bus.Subscribe(b, verifytest.Orders, "billing", handleViewed, bus.Ignore[verifytest.Changed]())
	s.Background(b.Run)
	<-b.Ready()
	if err := begin(s); !errors.Is(err, errInterrupted) {
		s.Fatal(err)
	}
	found := b.Health(s.Context())
	if len(found) != 1 || found[0].Blocks || found[0].Part != "subscription orders/billing" || !strings.Contains(found[0].Err.Error(), "repeat "+command) {
		s.Fatalf("health: %v", found)
	}
	all, err := s.Inbox.UnfinishedBackfills(s.Context())
	s.Must(err)
	if _, remedy := private.Of((*inbox.Inbox)(nil)).Explain(all[0]); !strings.Contains(remedy, "repeat "+command) {
		s.Fatalf("remedy: %s", remedy)
	}
	_, err = s.Inbox.EndBackfill(s.Context(), "billing", "orders")
	s.Must(err)
	if found := b.Health(s.Context()); len(found) > 0 {
		s.Fatalf("health after the end: %v", found)
	}
}
