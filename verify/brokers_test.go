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
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/verifytest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/verify"
)

func TestLostEventsAreToldFromWaitingOnesAndRepaired(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) { verifytest.NewScene(t, d, onSQL).LoseAndRepair() })
}

// opaque is a broker that does not show its messages. Its count is always wrong.
type opaque struct{ verifytest.Lossy }

func (opaque) Lag(context.Context, string, string) (int64, error) { return 100, nil }

func opaqueBubble(t *testing.T, fn func(*verifytest.Scene)) {
	bubble(t, func(s *verifytest.Scene) {
		s.Services[0].Transport = opaque{verifytest.Lossy{Transport: s.Broker}}
		fn(s)
	})
}

func TestOnAnOpaqueBrokerOnlyALaterEventProvesALoss(t *testing.T) {
	opaqueBubble(t, func(s *verifytest.Scene) {
		s.Start()
		s.Publish("a1 b1! c1!")
		s.Publish("b2")
		s.Applied("a1 b2")
		const found = "missing Applied=2 Missing=1 Unknown=1 Overtaken=1"
		s.Want(found+" b1<", "does not show which events wait")
		s.Repair(verifytest.Signed, found+" Repaired=1 Refused=1 b1<")
		s.Applied("a1 b2 c1")
	})
}

func TestARepairOnAnOpaqueBrokerIncludesTheLatestEvents(t *testing.T) {
	opaqueBubble(t, func(s *verifytest.Scene) {
		s.Start()
		s.Stop()
		s.Publish("a1! a2 b1")
		s.Repair(verify.Order{DryRun: true}, "unknown Unknown=3 Repaired=3")
		s.Publish("c1!")
		s.Repair(verifytest.Signed, "waiting Unknown=4 Repaired=4")
		s.Publish("a3 c2")
		s.Start()
		s.Applied("a1 a2 a3 b1 c1 c2")
		s.Want("complete Applied=6")
	})
}

func TestAComparisonOnAnOpaqueBrokerEndsCompleteUnderTraffic(t *testing.T) {
	opaqueBubble(t, func(s *verifytest.Scene) {
		s.Start()
		s.Stop()
		s.Publish("a1")
		// After a second the group handles what waits, and a new event waits again.
		later, arrived := time.Now().Add(time.Second), false
		s.Options.Progress = func(string, string, int64, int64) {
			if !arrived && time.Now().After(later) {
				arrived = true
				s.Start()
				s.Applied("a1")
				s.Stop()
				s.Publish("a2")
			}
		}
		s.Want("complete Applied=1")
	})
}

// startGroup runs a further group, which needs the given time for each event.
func startGroup(s *verifytest.Scene, group string, each time.Duration) (stop func()) {
	b, err := bus.New(s.Broker, bus.WithInbox(s.Inbox), bus.WithLogger(verifytest.Quiet))
	s.Must(err)
	slow := bus.Call( // it leaves the only connection to the comparison
		func(context.Context, verifytest.Changed) (bool, error) { await.Work(each); return true, nil },
		func(context.Context, verifytest.Changed, bool) error { return nil })
	bus.Subscribe(b, verifytest.Orders, group, slow, handleViewed)
	stop = s.Background(b.Run)
	await.Receive(s, "the bus is ready", b.Ready())
	s.Await(`SELECT topic FROM seambus_retentions WHERE types IS NOT NULL AND grp = '`+group+`'`, "orders")
	return stop
}

// unknownByGroup compares, and returns the unknown events of each group and the time that it took.
func unknownByGroup(s *verifytest.Scene) (string, time.Duration) {
	began := time.Now()
	var all []string
	for _, g := range s.Compare().Groups {
		all = append(all, fmt.Sprintf("%s=%d", g.Group, g.Unknown))
	}
	return strings.Join(all, " "), time.Since(began)
}

func TestStoppedGroupsOnAnOpaqueBrokerShareOneWait(t *testing.T) {
	opaqueBubble(t, func(s *verifytest.Scene) {
		for _, group := range []string{"billing", "mail", "shipping"} {
			startGroup(s, group, 0)()
		}
		s.Publish("a1")
		const want = "billing=1 mail=1 shipping=1"
		if got, took := unknownByGroup(s); got != want || took.Truncate(time.Second) != 10*time.Second {
			s.Errorf("got %q after %v, want %q after 10s", got, took, want)
		}
	})
}

func TestASlowGroupOnAnOpaqueBrokerIsAwaitedBesideAStoppedOne(t *testing.T) {
	opaqueBubble(t, func(s *verifytest.Scene) {
		startGroup(s, "billing", 0)()
		startGroup(s, "mail", 8*time.Second)
		startGroup(s, "shipping", 0)
		s.Publish("a1 a2 a3 a4")
		const want = "billing=4 mail=0 shipping=0"
		if got, _ := unknownByGroup(s); got != want {
			s.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestARepairOnAnOpaqueBrokerDoesNotOvertakeAnEventFromBeforeTheGroup(t *testing.T) {
	opaqueBubble(t, func(s *verifytest.Scene) {
		s.Publish("a1!") // it could as well wait on the broker
		s.Start()
		s.Stop()
		s.Publish("a2 b1")
		r, err := verify.Repair(s.Context(), s.Services, s.Options, verifytest.Signed)
		s.Must(err)
		s.Check(r, "unknown Unknown=3 Repaired=1 Refused=1")
		const why = "the group is missing an event with this key from before its first start"
		if got := r.Groups[0].RefusedEvents; len(got) != 1 || got[0].ID != "a2" || got[0].Key != "a" || got[0].Refusal != why {
			s.Errorf("refused: %+v", got)
		}
		s.Repair(verify.Order{By: "ada", Why: "test", OutOfOrder: true}, "unknown OnItsWay=1 Unknown=2 Repaired=1")
		s.Start()
		s.Applied("a2 b1")
	})
}

// peeking is a broker that has nothing left after meanwhile has returned.
type peeking struct {
	transport.Transport
	meanwhile func() error
}

func (p peeking) Peek(context.Context, string, string, func(*message.Message)) error {
	return p.meanwhile()
}

func TestAnEventThatArrivesDuringTheComparisonIsNotMissing(t *testing.T) {
	bubble(t, func(s *verifytest.Scene) {
		s.Start()
		s.Stop()
		s.Publish("a1")
		s.Services[0].Transport = nil
		s.Want("unknown Unknown=1", "no connection")
		s.Services[0].Transport = peeking{s.Broker, func() error { return errors.New("refused") }}
		s.Want("unknown Unknown=1", "refused")
		s.Services[0].Transport = peeking{s.Broker, func() error { s.Start(); s.Applied("a1"); return nil }}
		s.Want("complete Applied=1")
	})
}
