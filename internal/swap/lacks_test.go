package swap_test

import (
	"context"
	"database/sql"
	"encoding/json"
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/swap"
	"github.com/seambus/seambus/transport"
)

type durableBroker struct{ transport.Transport }

func (durableBroker) Capabilities() transport.Capabilities {
	return transport.Capabilities{Durable: true}
}

// onOldBroker is the table of a group that has only read the transport "old".
type onOldBroker struct{ swap.ProgressTable }

func (onOldBroker) Progress(context.Context, transport.Subscription) (text string, revision int64, err error) {
	return `{"transport":"old","since":1}`, 1, nil
}

func TestAGroupThatHasSkippedAStepMayLackEvents(t *testing.T) {
	t.Parallel()
	brokers := map[string]transport.Transport{"old": durableBroker{}, "new": durableBroker{}}
	for route, lacks := range map[broker.Route]bool{
		{Transport: "old"}: false, {Transport: "new", From: "old"}: false, {Transport: "new", Force: true}: false, {Transport: "new"}: true,
	} {
		r, err := swap.NewRouter(brokers, "old", map[string]broker.Route{"orders": route})
		if err != nil {
			t.Fatal(err)
		}
		err = swap.NewInbox(onOldBroker{}).Lacks(t.Context(), r, transport.Subscription{Topic: "orders", Group: "checkout"})
		if (err != nil) != lacks {
			t.Errorf("%#v: got %v", route, err)
		}
	}
}

// storedProgress is the table of a group with this progress.
type storedProgress struct {
	swap.ProgressTable

	progress swap.Progress
}

func (s storedProgress) Progress(context.Context, transport.Subscription) (text string, revision int64, err error) {
	data, err := json.Marshal(s.progress)
	return string(data), 1, err
}

// neverMoved is the table of a group without a stored progress. It counts the searches in the inbox.
type neverMoved struct {
	swap.ProgressTable

	searches int
}

func (*neverMoved) Progress(context.Context, transport.Subscription) (text string, revision int64, err error) {
	return "", 0, sql.ErrNoRows
}

func (n *neverMoved) FirstHandled(context.Context, transport.Subscription) (int64, error) {
	n.searches++
	return 1, nil
}

func (*neverMoved) Began(context.Context, transport.Subscription) (int64, error) { return 1, nil }

// A saga asks before each deadline, and one search reads thousands of rows.
func TestAskingWhetherAGroupLacksEventsDoesNotSearchTheInbox(t *testing.T) {
	t.Parallel()
	r, err := swap.NewRouter(map[string]transport.Transport{"old": durableBroker{}, "new": durableBroker{}}, "old", nil)
	if err != nil {
		t.Fatal(err)
	}
	table := new(neverMoved)
	err = swap.NewInbox(table).Lacks(t.Context(), r, transport.Subscription{Topic: "orders", Group: "checkout"})
	if err != nil || table.searches != 0 {
		t.Errorf("got %v after %d searches, want no error and no search", err, table.searches)
	}
}

// postgresError is an error of PostgreSQL.
type postgresError string

func (s postgresError) Error() string    { return string(s) }
func (s postgresError) SQLState() string { return string(s) }

func TestAGroupMayLackEventsThatAnOutboxHasPublishedElsewhere(t *testing.T) {
	t.Parallel()
	onOld, onBoth, onNew := broker.Route{Transport: "old"}, broker.Route{Transport: "new", From: "old"}, broker.Route{Transport: "new"}
	passed := swap.Change{From: "old", To: "new", Began: 10, Follows: true}
	secondTry := swap.Change{From: "old", To: "new", Began: 30, Follows: true}
	moved := swap.Progress{Route: onBoth, Since: 1, Passed: 20, Open: []swap.Change{passed}}
	for name, c := range map[string]struct {
		reads   broker.Route
		plan    swap.Plan
		readErr error
		lacks   bool
	}{
		"the outbox has no plan":             {reads: onOld},
		"the outbox is at step 1":            {reads: onOld, plan: swap.Plan{Route: onBoth, Change: passed}},
		"both have gone back before step 4":  {reads: onOld, plan: swap.Plan{Route: onOld}},
		"the outbox is at step 4":            {reads: onBoth, plan: swap.Plan{Route: onNew, Change: passed}},
		"the group is at step 4":             {reads: onNew, plan: swap.Plan{Route: onBoth, Change: passed}},
		"both are at step 4":                 {reads: onNew, plan: swap.Plan{Route: onNew, Change: passed}},
		"the old broker is given up":         {reads: broker.Route{Transport: "new", Force: true}, plan: swap.Plan{Route: onOld}},
		"the outbox never had the topic":     {reads: onNew, plan: swap.Plan{Route: onNew, Change: swap.Change{From: "old", To: "new", Began: 30}}},
		"the right on the plans is missing":  {reads: onNew, readErr: postgresError("42501")},
		"the plans cannot be read":           {reads: onNew, readErr: context.DeadlineExceeded, lacks: true},
		"the group goes back after step 4":   {reads: onOld, plan: swap.Plan{Route: onNew, Change: passed}, lacks: true},
		"only the outbox has gone back":      {reads: onNew, plan: swap.Plan{Route: onOld}, lacks: true},
		"the second try has not been passed": {reads: onNew, plan: swap.Plan{Route: onBoth, Change: secondTry}, lacks: true},
	} {
		brokers := map[string]transport.Transport{"old": durableBroker{}, "new": durableBroker{}}
		r, err := swap.NewRouter(brokers, "old", map[string]broker.Route{"orders": c.reads})
		if err != nil {
			t.Fatal(err)
		}
		other := func(context.Context) (map[string]swap.Plan, error) {
			return map[string]swap.Plan{"returns": {Route: broker.Route{Transport: "third"}}}, nil
		}
		own := func(context.Context) (map[string]swap.Plan, error) {
			return map[string]swap.Plan{"orders": c.plan}, c.readErr
		}
		err = swap.NewInbox(storedProgress{progress: moved}).Lacks(t.Context(), r, transport.Subscription{Topic: "orders", Group: "checkout"}, other, own, other)
		if (err != nil) != c.lacks {
			t.Errorf("%s: got %v", name, err)
		}
		if err != nil && c.readErr == nil && !strings.Contains(err.Error(), "transport: new, from: old") {
			t.Errorf("%s: %q has the wrong remedy", name, err)
		}
	}
}
