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
	"github.com/seambus/seambus/internal/testkit/await"
)

var errInterrupted = errors.New("interrupted")

// again lets billing handle the shop's events again. It calls before with the id of each event that it reads.
func (s *scene) again(before func(id string) error) (int, error) {
	op, err := s.box.Operator()
	s.must(err)
	return s.in.HandleAgain(s.Context(), "billing", "orders", func(ctx context.Context, after string, add func(*message.Message, string) error) error {
		return op.History("orders", time.Time{})(ctx, after, func(msg *message.Message, position string) error {
			if err := before(msg.UUID); err != nil {
				return err
			}
			return add(msg, position)
		})
	}, "ada", "bug")
}

func (s *scene) wantAgain(want int, before func(id string) error) {
	s.Helper()
	if n, err := s.again(before); err != nil || n != want {
		s.Fatalf("%d events are handled again, want %d: %v", n, want, err)
	}
}

func never(string) error { return nil }

func TestEventsAreHandledAgainOnceAndBeforeNewOnes(t *testing.T) {
	onEachDatabase(t, func(s *scene) {
		s.start()
		s.publish("a1 a2 b2 b1 _1")
		s.applied("a1 a2 b2 _1")
		s.await(`SELECT event_id FROM seambus_parked`, "b1")
		s.wantAgain(4, func(id string) error {
			if id == "a1" {
				s.publish("a3")
				s.await(`SELECT event_id FROM seambus_parked WHERE state = 'held'`, "a3")
			}
			return nil
		})
		s.publish("a4")
		s.applied("a1 a2 a1 a2 a3 a4 b2 b2 _1 _1")
		s.want("complete Applied=6 Stale=1")
	})
}

func TestEventsThatWaitKeepTheirPlaceAmongThoseThatAreHandledAgain(t *testing.T) {
	onEachDatabase(t, func(s *scene) {
		s.start()
		s.publish("a1 a2! a3!")
		s.applied("a1")
		s.stop()
		s.repair(signed, "missing Applied=1 Missing=2 Repaired=2 a2 a3")
		s.publish("a4")
		s.wantAgain(1, never)
		s.start()
		s.applied("a1 a1 a2 a3 a4")
	})
}

func TestAnInterruptedOrderHandlesEachEventAgainOnlyOnce(t *testing.T) {
	bubble(t, func(s *scene) {
		s.start()
		var ids []string
		for i := range 120 { // more than one transaction parks
			ids = append(ids, fmt.Sprint("a", i+1))
		}
		all := strings.Join(ids, " ")
		s.publish(all)
		s.applied(all)
		_, err := s.again(func(id string) error { return map[string]error{"a110": errInterrupted}[id] })
		if !errors.Is(err, errInterrupted) {
			s.Fatal(err)
		}
		s.publish("a121")
		await.Virtual(time.Minute)
		s.applied(all)
		s.want("unknown Applied=20 OnItsWay=100 Held=1", "repeat it")
		if err := s.in.Repair(s.Context(), "billing", "orders", interrupt, "ada", "test"); !strings.Contains(fmt.Sprint(err), "backfill --again") {
			s.Fatalf("a repair continues the order: %v", err)
		}
		s.wantAgain(120, never)
		s.applied(all + " " + all + " a121")
	})
}

func interrupt(context.Context, string, func(*message.Message, string) error) error {
	return errInterrupted
}

func TestHealthNamesInterruptedWorkAndHowToRepeatIt(t *testing.T) {
	t.Parallel()
	for command, begin := range map[string]func(*scene) error{
		"`seambus verify --repair`": func(s *scene) error {
			return s.in.Repair(s.Context(), "billing", "orders", interrupt, "ada", "test")
		},
		"`seambus backfill --again`": func(s *scene) error {
			_, err := s.in.HandleAgain(s.Context(), "billing", "orders", interrupt, "ada", "test")
			return err
		},
		"`seambus backfill`": func(s *scene) error {
			_, err := s.in.Backfill(s.Context(), inbox.Backfill{Group: "billing", Topic: "orders", History: interrupt})
			return err
		},
	} {
		t.Run(command, func(t *testing.T) {
			bubble(t, func(s *scene) { s.wantAdvice(command, begin) })
		})
	}
}

func (s *scene) wantAdvice(command string, begin func(*scene) error) {
	b, err := bus.New(s.broker, bus.WithInbox(s.in), bus.WithLogger(quiet))
	s.must(err)
	bus.Subscribe(b, orders, "billing", handleViewed, bus.Ignore[changed]())
	s.background(b.Run)
	<-b.Ready()
	if err := begin(s); !errors.Is(err, errInterrupted) {
		s.Fatal(err)
	}
	found := b.Health(s.Context())
	if len(found) != 1 || found[0].Blocks || found[0].Part != "subscription orders/billing" || !strings.Contains(found[0].Err.Error(), "repeat "+command) {
		s.Fatalf("health: %v", found)
	}
	all, err := s.in.UnfinishedBackfills(s.Context())
	s.must(err)
	if _, remedy := all[0].Explain(); !strings.Contains(remedy, "repeat "+command) {
		s.Fatalf("remedy: %s", remedy)
	}
	_, err = s.in.EndBackfill(s.Context(), "billing", "orders")
	s.must(err)
	if found := b.Health(s.Context()); len(found) > 0 {
		s.Fatalf("health after the end: %v", found)
	}
}
