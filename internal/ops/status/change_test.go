package status

import (
	"context"
	"testing"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/swap"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

// fixed is a durable broker that always gives one answer.
type fixed struct {
	transport.Transport

	state transport.GroupState
}

func (fixed) Capabilities() transport.Capabilities { return transport.Capabilities{Durable: true} }

func (f fixed) Inspect(context.Context, string, string) (transport.GroupState, error) {
	return f.state, nil
}

func TestAGroupInAChangeIsJudgedOnTheBrokersThatItReads(t *testing.T) {
	t.Parallel()
	type state = transport.GroupState
	const long = 4 * time.Minute
	runs, deserted, uncounted := state{Members: 1}, state{}, state{Members: -1}
	copies, stuck := state{Lag: 5, Oldest: long}, state{Lag: 5, Oldest: long, Members: 1}
	beats, ended := &state{Lag: -1, Oldest: -1, Members: 2}, &state{Lag: -1, Oldest: -1}
	for name, c := range map[string]struct {
		onOld, onNew state
		reported     *state
		before       bool
		age          *Age
		want         string
	}{
		"runs on SQS, the old broker":   {uncounted, deserted, beats, true, nil, "fine {0 0s 2}"},
		"runs on SQS, the new broker":   {deserted, uncounted, beats, false, nil, "fine {0 0s 2}"},
		"has stopped on SQS":            {uncounted, deserted, ended, true, nil, "critical stopped {0 0s 0}"},
		"has stopped before SQS":        {deserted, uncounted, nil, true, nil, "critical stopped {0 0s 0}"},
		"has stopped on both":           {copies, copies, nil, false, nil, "critical stopped {5 4m0s 0}"},
		"may run on SQS":                {deserted, uncounted, nil, false, nil, "unknown unknown {0 0s -1}"},
		"copies on the new broker":      {runs, copies, nil, true, new(Age), "warning leftover {0 0s 1}"},
		"copies on the old broker":      {copies, runs, nil, false, new(Age), "warning leftover {0 0s 1}"},
		"copies on SQS":                 {state{Lag: 5, Oldest: -1, Members: -1}, runs, beats, false, new(Age), "fine {0 0s 1}"},
		"copies wait for --record":      {unknownState, stuck, beats, false, new(Age), "fine {0 0s 1}"},
		"may be duplicates":             {runs, copies, nil, true, &Age{Doubt: noOutbox}, "unknown unknown leftover {-1 -1ns 1}"},
		"not copies":                    {runs, copies, nil, true, &Age{Oldest: long, Lacking: 2}, "critical stalled leftover {2 4m0s 1}"},
		"stalled on the broker it uses": {stuck, copies, nil, true, &Age{Doubt: noOutbox}, "critical stalled leftover {5 -1ns 1}"},
		"stalled on one of both":        {runs, stuck, nil, false, nil, "critical stalled {5 4m0s 1}"},
	} {
		brokers := map[string]transport.Transport{"old": fixed{memory.New(), c.onOld}, "new": fixed{memory.New(), c.onNew}}
		router, err := swap.NewRouter(brokers, "old", map[string]broker.Route{mail.Topic: {Transport: "new", From: "old"}})
		if err != nil {
			t.Fatal(err)
		}
		g := GroupFacts{beforeChange: c.before, Age: c.age}
		g.count(t.Context(), &fleet.Service{Broker: owned(router)}, mail, GroupFacts{})
		f := Facts{Inbox: []inbox.Activity{{Subscription: inbox.Subscription{Topic: mail.Topic, Group: mail.Group}, Reported: c.reported}}}
		f.Broker.Groups = map[transport.Subscription]GroupFacts{mail: g}
		if got := summary(Judge([]Facts{f}, time.Now())); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		if err := router.Close(); err != nil {
			t.Error(err)
		}
	}
}

func TestTheFileOfAProducerAddsNoDoubtAboutCopiesThatTheGroupsFileExplains(t *testing.T) {
	t.Parallel()
	service := func(names ...string) Facts {
		g := GroupFacts{GroupState: transport.GroupState{Members: 1}}
		if len(names) > 1 {
			g.Copies = maybeUnread
		}
		return Facts{Transports: func(string) []string { return names }, Broker: BrokerFacts{Groups: map[transport.Subscription]GroupFacts{mail: g}}}
	}
	for want, owner := range map[string]Facts{"fine {0 0s 1}": service("sql", "sqs"), "unknown unknown {-1 -1ns 1} {0 0s 1}": service("sql")} {
		g := owner.Broker.Groups[mail]
		g.Age = new(Age)
		owner.Declared, owner.Broker.Groups[mail] = []transport.Subscription{mail}, g
		if got := summary(Judge([]Facts{service("sql", "sqs"), owner}, time.Now())); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
