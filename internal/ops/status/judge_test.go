package status

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/transport"
)

var mail = transport.Subscription{Topic: "orders", Group: "mail"}

// summary returns the level, the problems, and lag, age and members of each group. Ages are cut to tenths
// of a second, because milliseconds pass also in a bubble if a statement meets the lock of SQLite.
func summary(r *Report) string {
	text := r.Level.String()
	for _, p := range r.Problems {
		text += " " + p.Kind
	}
	for _, g := range r.Groups {
		age := g.Oldest
		if age > 0 {
			age = age.Truncate(100 * time.Millisecond)
		}
		text += fmt.Sprintf(" {%d %v %d}", g.Lag, age, g.Members)
	}
	return text
}

func TestOnlyWhatWasSeenToWorkIsFine(t *testing.T) {
	t.Parallel()
	now, broken := time.Now(), errors.New("broken")
	const long = 4 * time.Minute
	var f Facts
	var g GroupFacts
	var a *inbox.Activity
	for _, c := range []struct {
		want   string
		change func()
	}{
		{"fine {5 1s 1}", func() {}},
		{"critical stopped {5 1s 0}", func() { g.Members = 0 }},
		{"critical stalled {5 4m0s 1}", func() { g.Oldest, g.Advanced = long, now }}, // retries have lowered the lag
		{"warning behind {5 4m0s 1}", func() { g.Oldest, a.LastHandled = long, now }},
		{"warning behind {5 4m0s 1}", func() { g.Oldest, g.Advanced, f.Inbox = long, now, nil }},
		{"warning behind {5 4m0s 1}", func() { g.Oldest, g.InTransaction = long, long }},
		{"critical stalled behind {5 8m0s 1}", func() { g.Oldest, g.InTransaction = 2*long, long }}, // another partition stands still
		{"fine {5 3m0s 1}", func() {
			g.Oldest, g.InTransaction = groupLimit, groupLimit
			f.Failing = map[transport.Subscription]FailingFacts{mail: {Members: []consume.Member{{Timeout: time.Second}}}}
		}},
		{"warning paused {5 4m0s 1}", func() { g.Oldest, a.Pause = long, new(inbox.Pause) }},
		{"warning retrying {7 4m0s 1}", func() { a.Waiting, a.Oldest = 2, long }},
		{"critical dead stale {5 1s 1}", func() { a.Dead, a.Stale = 1, 1 }},
		{"warning silent {5 1s 1}", func() {
			f.Failing = map[transport.Subscription]FailingFacts{mail: {Silent: []inboxstore.Silent{{Host: "web-2/7", Since: now}}}}
		}},
		{"unknown unknown {5 1s 1}", func() { a.Partial = true }},
		{"unknown unknown {5 1s -1}", func() { g.Members = -1 }},
		{"unknown unknown {5 -1ns 1}", func() { g.Oldest = -1 }},
		{"critical stalled {5 -1ns -1}", func() { g.Oldest, g.Members, g.Since = -1, -1, now.Add(-long) }},
		{"fine {5 1s 2}", func() { g.Members, a.Reported = -1, &transport.GroupState{Lag: -1, Members: 2} }},
		{"fine {3 0s 2}", func() { g.GroupState, a.Reported = unknownState, &transport.GroupState{Lag: 3, Members: 2} }},
		{"critical unreachable {-1 -1ns -1}", func() { g.Err = broken }},
		{"critical unreachable {5 1s 1}", func() { g.Missing = "a binding" }},
		{"critical unreachable stopped {5 1s 0}", func() { g.Missing, g.Members = "a group", 0 }},
		{"critical stopped {5 1s 0}", func() { g.Missing, g.Members, f.Inbox = "a group", 0, nil }}, // before its first start
		{"critical stopped {-1 -1ns 0}", func() {
			g.Missing, g.Err = "a queue", broken
			f.Inbox, f.HasInbox, f.Declared = nil, true, []transport.Subscription{mail}
		}},
		{"unknown unknown {-1 -1ns -1}", func() { g.Missing, g.Err, g.Unprepared = "a queue", broken, true }},
		{"critical unreachable unknown {-1 -1ns 1}", func() { f.Inbox, f.InboxErr = nil, broken }},
		{"critical unreachable {5 1s 1}", func() { f.Outboxes[0].Err = broken }},
		{"critical unpublished refused {5 1s 1}", func() { f.Outboxes[0].Oldest, f.Outboxes[0].Failed = long, 1 }},
		{"warning backlog {5 1s 1}", func() { f.Outboxes[0].Oldest, f.Outboxes[0].Backlog = long, true }},
		{"unknown unknown {5 1s 1}", func() { f.Outboxes[0].Untimed = true }},
		{"unknown unknown", func() { g.Members, f.Retired = 0, []transport.Subscription{mail} }},
	} {
		f = Facts{Outboxes: make([]OutboxFacts, 1), Inbox: []inbox.Activity{{Subscription: inbox.Subscription{Topic: "orders", Group: "mail"}}}}
		g, a = GroupFacts{GroupState: transport.GroupState{Lag: 5, Oldest: time.Second, Members: 1}, At: now, Since: now}, &f.Inbox[0]
		c.change()
		f.Broker.Groups = map[transport.Subscription]GroupFacts{mail: g}
		if got := summary(Judge([]Facts{f}, now)); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestAGroupThatSeveralServicesSeeIsShownOnce(t *testing.T) {
	t.Parallel()
	broker := BrokerFacts{Groups: map[transport.Subscription]GroupFacts{mail: {}}}
	r := Judge([]Facts{{Service: "shop", Broker: broker}, {Service: "post", Broker: broker, Declared: []transport.Subscription{mail}}}, time.Now())
	if len(r.Problems) != 1 || r.Problems[0].Service != "post" {
		t.Errorf("got %v", r.Problems)
	}
}

func TestAGroupThatStaysOnTheOldBrokerIsAProblemOfItsOwnService(t *testing.T) {
	t.Parallel()
	service := func(name, broker string, state transport.GroupState) Facts {
		return Facts{
			Service: name, Transports: func(string) []string { return []string{broker} },
			Broker: BrokerFacts{Groups: map[transport.Subscription]GroupFacts{mail: {GroupState: state}}},
		}
	}
	for _, c := range []struct {
		broker, published string
		lag               int64
		want              string
	}{
		{"nats", "other", 0, "post: warning leftover {0 0s 1}"},
		{"nats", "other", 2, "post: unknown unknown {0 0s 1}"},
		{"nats", "orders", 2, "shop: critical stopped {2 0s 0} {0 0s 1}"}, // a forgotten producer
		{"sql", "other", 0, "shop: critical stopped {0 0s 0} {0 0s 1}"},
	} {
		shop, post := service("shop", "sql", transport.GroupState{Lag: c.lag}), service("post", c.broker, transport.GroupState{Members: 1})
		shop.Outboxes, post.Declared = []OutboxFacts{{Topics: []string{c.published}}}, []transport.Subscription{mail}
		r := Judge([]Facts{shop, post}, time.Now())
		if got := r.Problems[0].Service + ": " + summary(r); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestHistoryKeepsTheWorstOfEachMinuteForAnHour(t *testing.T) {
	t.Parallel()
	h := make(history)
	for n := range int64(200) {
		h.add(&Report{Groups: []*Group{{GroupState: transport.GroupState{Lag: 200 - n}}}}, time.Unix(30*n, 0))
	}
	if len(h) != 60 || h[99][Place{}].Waiting != 2 {
		t.Errorf("%d minutes, the last is %v", len(h), h[99])
	}
}

func TestOnlyItsOwnServiceJudgesAGroupInALongCall(t *testing.T) {
	t.Parallel()
	now := time.Now()
	broker := BrokerFacts{Groups: map[transport.Subscription]GroupFacts{mail: {GroupState: transport.GroupState{Lag: 1, Oldest: 4 * time.Minute, Members: 1}}}}
	calls := consume.Calls{Events: 1, Oldest: []consume.RunningCall{{Since: now.Add(-4 * time.Minute)}}}
	shop := Facts{Service: "shop", Broker: broker}
	idle := Facts{Service: "post", Broker: broker, Inbox: []inbox.Activity{{Subscription: inbox.Subscription{Topic: "orders", Group: "mail"}}}}
	calling := idle
	calling.Failing = map[transport.Subscription]FailingFacts{mail: {Members: []consume.Member{{Timeout: time.Hour, Calls: calls}}}}
	for want, services := range map[string][]Facts{
		"fine {1 4m0s 1}":             {shop, calling},
		"critical stalled {1 4m0s 1}": {shop, idle},
		"unknown unknown {1 4m0s 1}":  {shop},
	} {
		if got := summary(Judge(services, now)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestEachNumberOfHangingWatchersIsCritical(t *testing.T) {
	t.Parallel()
	hanging := consume.Member{Calls: consume.Calls{Overdue: 1, Oldest: []consume.RunningCall{{Watcher: true, Overdue: true}}}}
	for n, want := range map[int]string{1: "A watcher has not", 2: "In 2 processes", 3: "In 3 processes"} {
		g := Group{work: workOf(slices.Repeat([]consume.Member{hanging}, n))}
		if g.judgeOverdue(time.Now()); g.Level != Critical || len(g.Problems) != 1 || !strings.HasPrefix(g.Problems[0].Text, want) {
			t.Errorf("%d processes: %v", n, g.Problems)
		}
	}
}
