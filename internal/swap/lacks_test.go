package swap_test

import (
	"context"
	"testing"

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
	for route, lacks := range map[swap.Route]bool{
		{Transport: "old"}: false, {Transport: "new", From: "old"}: false, {Transport: "new", Force: true}: false, {Transport: "new"}: true,
	} {
		r, err := swap.NewRouter(brokers, "old", map[string]swap.Route{"orders": route})
		if err != nil {
			t.Fatal(err)
		}
		err = swap.NewInbox(onOldBroker{}).Lacks(t.Context(), r, transport.Subscription{Topic: "orders", Group: "checkout"})
		if (err != nil) != lacks {
			t.Errorf("%#v: got %v", route, err)
		}
	}
}
