package verifytest

import (
	"fmt"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/verify"
)

// LoseAndRepair loses events in several ways, and checks each comparison and repair.
func (s *Scene) LoseAndRepair() {
	s.Start()
	s.Publish("a1 a2! a3 a4! b1 r1 viewed x1 x2 s2 s1")
	s.CaughtUp()
	s.Stop()
	for _, text := range []string{`seambus_inbox WHERE event_id = 'r1'`, `effects WHERE id = 'r1'`} { // as by a restore
		s.Exec(`DELETE FROM ` + text + ` {all}`)
	}
	s.Publish("b2 b3! b4 _1!")
	const rest = " Dead=1 Held=1 Stale=1 Ignored=1"
	const before, ids = "missing Applied=4 OnItsWay=2" + rest + " Missing=5 Overtaken=1", " a2< a4 r1 b3 _1"
	s.Want(before + ids)
	s.wantInInbox(0)
	s.Repair(verify.Order{DryRun: true}, before+" Repaired=3 Refused=2"+ids)
	s.Repair(Signed, before+" Repaired=3 Refused=2"+ids)
	s.Repair(verify.Order{By: "ada", Why: "test", OutOfOrder: true}, "missing Applied=4 OnItsWay=5"+rest+" Missing=2 Overtaken=1 Repaired=2 a2< a4")
	s.Repair(Signed, "waiting Applied=4 OnItsWay=7"+rest)
	s.wantInInbox(6) // b4 is only on the broker
	s.Await(`SELECT event_id FROM seambus_audit WHERE action = 'repair' AND who = 'ada' ORDER BY seq`, "r1 b2 b3 _1 a2 a4")
	s.Start()
	s.CaughtUp()
	s.Applied("a1 a3 a2 a4 b1 b2 b3 b4 r1 s2 _1")
	s.Want("waiting Applied=11" + rest)

	s.Exec(`DELETE FROM seambus_outbox WHERE event_id = 'b4' {all}`)
	s.Want("missing Applied=10" + rest + " Orphans=1")
	s.Exec(`DELETE FROM seambus_inbox WHERE event_id = 'b4' {all}`)
	s.Options.Since = time.Now().Add(-time.Hour)
	s.Publish("c1!")
	s.underLoad(1)
}

func (s *Scene) wantInInbox(want int64) {
	s.Helper()
	if got := s.Compare().Groups[0].InInbox; got != want {
		s.Errorf("%d events wait in the inbox, want %d", got, want)
	}
}

// CaughtUp waits until the group has no lag.
func (s *Scene) CaughtUp() {
	s.Helper()
	await.That(s, "lag is 0", func() bool {
		n, err := broker.Of(s.Broker).Lag(s.Context(), "orders", "billing")
		return err == nil && n == 0
	})
}

// underLoad compares while events keep coming. Only the given number may be missing.
func (s *Scene) underLoad(missing int64) {
	var producing sync.WaitGroup
	more := make(chan struct{}, 8)
	producing.Go(func() {
		n := 0
		for range more {
			n++
			if err := s.Record(Orders, Changed{fmt.Sprint("l", n)}, Changed{fmt.Sprint("m", n)}); err != nil {
				s.Error(err)
			}
		}
	})
	defer producing.Wait()
	defer close(more)
	s.Options.Progress = func(string, string, int64, int64) { more <- struct{}{} }
	for range 6 {
		if g := s.Compare().Groups[0]; g.Missing != missing || g.Orphans != 0 {
			s.Fatalf("want %d missing: %+v", missing, g)
		}
	}
}
