package swapstatus

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/swap"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/verify"
)

// passed returns the facts of a change whose only group has passed its gate.
func passed() *facts {
	both, change := broker.Route{Transport: "b", From: "a"}, swap.Change{From: "a", To: "b", Began: 2, Follows: true}
	services := []fleet.Service{{Routes: map[string]broker.Route{"": {Transport: "a"}, "orders": both}}}
	return &facts{
		topic: "orders", services: services, plans: []plan{{swap.Plan{Route: both, Change: change}, &services[0]}},
		groups: []*group{{
			Group: verify.Group{Status: verify.Complete}, service: &services[0],
			progress: &swap.Progress{Route: both, Since: 1, Entered: 2, Passed: 3, Open: []swap.Change{change}},
		}},
	}
}

func TestComparisonEndsSoonAfterTheChangeHasBegun(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, began := passed(), time.Now()
		f.plans[0].Change.Began = began.UnixMicro()
		want := func(after time.Duration) {
			t.Helper()
			if until, err := f.horizon(t.Context()); err != nil || until.Sub(began) != after {
				t.Errorf("after %v the comparison ends at %v, want %v (%v)", time.Since(began), until.Sub(began), after, err)
			}
		}
		await.Virtual(10 * time.Second)
		want(5 * time.Second)
		await.Virtual(time.Hour - 10*time.Second)
		want(time.Minute)
		f.options.Since = began.Add(time.Second) // an empty period would let each group look finished
		want(time.Hour)
		f.options.Since = began.Add(-time.Second)
		want(time.Minute)
		f.plans[0].Interrupted = true // any event may be only on the old broker
		want(time.Hour)
	})
}

func TestOnlyWhatWasSeenToBeFinishedIsReady(t *testing.T) {
	t.Parallel()
	day := time.Date(2026, 1, 31, 0, 0, 0, 0, time.UTC)
	const unseen = "not compared: events from before 2026-01-31"
	for name, c := range map[string]struct {
		change      func(*facts, *group)
		state, text string
	}{
		"all is finished":         {func(*facts, *group) {}, Ready, "reads b"},
		"the outbox was swept":    {func(_ *facts, g *group) { g.KeptFrom = day }, Ready, unseen},
		"older events are cut":    {func(f *facts, _ *group) { f.options.Since = day }, Ready, unseen},
		"the gate is not open":    {func(_ *facts, g *group) { g.progress.Open, g.KeptFrom = nil, day }, Waiting, "--record (" + unseen},
		"no event was published":  {func(_ *facts, g *group) { g.progress.Open, g.progress.Passed = nil, 0 }, Waiting, "if the topic is idle, repeat"},
		"the gate is closed":      {func(_ *facts, g *group) { g.progress.Open, g.progress.Closed = nil, g.progress.Open }, Waiting, "wait, or repeat"},
		"an event is unfinished":  {func(_ *facts, g *group) { g.Status, g.Missing = verify.Missing, 1 }, Waiting, "has not finished 1"},
		"a retry is in the inbox": {func(_ *facts, g *group) { g.Status, g.OnItsWay, g.InInbox = verify.Waiting, 1, 1 }, Ready, "reads b"},
		"a row is unpublished":    {func(_ *facts, g *group) { g.Status, g.OnItsWay, g.InInbox = verify.Waiting, 2, 1 }, Waiting, "has not finished 1"},
		"the comparison doubts":   {func(_ *facts, g *group) { g.Doubts = []string{"no answer"} }, Unknown, "no answer"},
		"a producer is not named": {func(_ *facts, g *group) { g.Orphans = 1 }, Unknown, "that are in no outbox"},
		"the group has no inbox":  {func(_ *facts, g *group) { g.progress = nil }, Unknown, "has no inbox"},
	} {
		f := passed()
		c.change(f, f.groups[0])
		if got := f.judge(); got.State != c.state || !strings.Contains(got.Parts[1].Text, c.text) {
			t.Errorf("%s: got %+v, want %s and %q", name, got, c.state, c.text)
		}
	}
}

// The consumer is deployed an hour after the producer. On a broker that cannot count, only --record ends its wait.
func TestRecordOpensTheGateOfAGroupThatWasDeployedLater(t *testing.T) {
	t.Parallel()
	f, db := passed(), dialecttest.SQLite(t).Migrated(t, dialect.SetInbox)
	f.services[0].Inbox, f.options.Record = &fleet.Inbox{At: fleet.Tables{DB: db}}, true
	f.plans[0].Change.Began = time.Now().Add(-2 * time.Hour).UnixMicro()
	g := f.groups[0]
	g.Topic, g.Group.Group = "orders", "billing"
	d, err := dialect.For(db)
	if err != nil {
		t.Fatal(err)
	}
	_, err = swap.NewInbox(inboxstore.NewRoutes(db, d)).Update(t.Context(), g.subscription(), func(p *swap.Progress) {
		p.Route, p.Entered = g.progress.Route, time.Now().Add(-time.Hour).UnixMicro()
	})
	if err != nil {
		t.Fatal(err)
	}
	until, err := f.horizon(t.Context())
	if err == nil {
		err = f.readProgress(t.Context(), g, until)
	}
	if got := f.judge(); err != nil || got.State != Ready {
		t.Errorf("got %+v and %v, want ready", got, err)
	}
}
