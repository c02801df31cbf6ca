package erase_test

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/erase"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/events/fate"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/ops/trail"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/verify"
)

// backfillSearch starts the group search with a backfill.
func (s *scene) backfillSearch(history inbox.History) {
	start := sync.OnceFunc(func() { s.consume("search") })
	s.did(s.in.Backfill(s.Context(), inbox.Backfill{
		Group: "search", Topic: "customers", History: history, Progress: func(inbox.BackfillStatus) { start() },
	}))
}

// wantSkipped waits until search has stored the IDs in all, and checks which of them had no effect.
func (s *scene) wantSkipped(all, skipped string) {
	s.Helper()
	s.awaitRows(s.billing, `SELECT event_id FROM seambus_inbox WHERE grp = 'search'`, all)
	for id := range strings.FieldsSeq(all) {
		var stale bool
		s.must(s.billing.QueryRow(`SELECT stale = 1 FROM seambus_inbox WHERE grp = 'search' AND event_id = '` + id + `'`).Scan(&stale))
		if want := strings.Contains(skipped, id); stale != want {
			s.Fatalf("%s is skipped: %t, want %t", id, stale, want)
		}
	}
}

func TestBrokersCopyOfAnErasedEventDoesNotFollowABackfill(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		s := newScene(t, d)
		s.start(s.box.Run)
		s.consume("billing")
		s.record("a9 a8 b9 c1") // the versions do not stop a copy of a9, and no past event follows b9 or c1
		s.awaitHandled("billing", "a9 b9 c1")
		s.erase(erase.Order{IDs: []string{"a9", "b9", "c1"}}, "a9 b9 c1", "")
		s.backfillSearch(func(ctx context.Context, after string, add func(*message.Message, string) error) error {
			s.sendAgain("c1") // this copy is parked behind the backfill
			s.awaitRows(s.billing, `SELECT event_id FROM seambus_parked WHERE grp = 'search' AND event_id = 'c1'`, "c1")
			return s.op.History("customers", time.Time{})(ctx, after, add)
		})
		s.record("b8")
		s.sendAgain("a9 b9")
		s.wantSkipped("a8 a9 b8 b9 c1", "a9 b9 c1")
		s.awaitHandled("search", "a8 b8")
		s.awaitRows(s.billing, `SELECT event_id FROM seambus_parked WHERE grp = 'search'`, "")
		s.wantNothingIn(s.billing)

		traced, err := trail.ByID(t.Context(), []fleet.Service{fleet.Of("billing", s.in), fleet.Of("shop", nil, s.op)}, "b9", trail.Quick)
		s.must(err)
		e := traced.Events[0]
		if i := slices.IndexFunc(e.Answers, func(a trail.Answer) bool { return a.Group == "search" }); e.Has(trail.Stale) || e.Answers[i].State != fate.Erased {
			t.Errorf("the trace of b9 has the steps %+v and the answers %+v, want it erased and not stale", e.Steps, e.Answers)
		}
		services := []verify.Service{{Outboxes: []verify.Outbox{{DB: s.shop}}, Inbox: s.billing, Transport: s.log}}
		r, err := verify.Compare(t.Context(), services, verify.Options{Groups: []string{"search"}})
		if s.must(err); r.Groups[0].Stale != 0 || r.Groups[0].Discarded != 3 {
			t.Errorf("verify reports %+v, want three discarded events and no stale one", r.Groups[0])
		}
	})
}

func TestABackfillThatReadOnlyErasedEventsLeavesTheGroupNew(t *testing.T) {
	t.Parallel()
	s := newScene(t, dialecttest.SQLite(t))
	s.start(s.box.Run)
	s.consume("billing")
	s.record("a1")
	s.recordAt(time.Now().Add(time.Hour), "b1") // never published, so the broker has no copy
	s.awaitHandled("billing", "a1")
	s.erase(erase.Order{IDs: []string{"a1", "b1"}, Unhandled: true}, "a1 b1", "")
	history := s.op.History("customers", time.Time{})
	s.backfillSearch(history)
	s.wantSkipped("a1", "a1")
	s.did(s.in.Backfill(t.Context(), inbox.Backfill{Group: "search", Topic: "customers", History: history}))
}

func TestAnErasureDoesNotMakeABackfilledGroupSkipEarlierEventsOfTheKey(t *testing.T) {
	t.Parallel()
	s := newScene(t, dialecttest.SQLite(t))
	s.start(s.box.Run)
	s.consume("billing")
	s.record("a8")
	s.awaitHandled("billing", "a8")
	since := time.Now()
	s.record("a9")
	s.awaitHandled("billing", "a8 a9")
	s.erase(erase.Order{IDs: []string{"a9"}}, "a9", "")
	s.backfillSearch(s.op.History("customers", since))
	s.wantSkipped("a8 a9", "a9")
}
