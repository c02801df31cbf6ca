package kafka_test

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A new cluster creates the coordinators' topic when the first group asks for one.
func TestMembersWaitsForTheCoordinator(t *testing.T) {
	t.Parallel()
	c := newFake(t)
	topic := c.mustTopic(t, 1)
	var refusals atomic.Int32
	c.fake.ControlKey(int16(kmsg.FindCoordinator), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.fake.KeepControl()
		resp := r.ResponseKind().(*kmsg.FindCoordinatorResponse)
		resp.Coordinators = []kmsg.FindCoordinatorResponseCoordinator{{Key: "mail", ErrorCode: kerr.CoordinatorNotAvailable.Code}}
		return resp, nil, refusals.Add(1) <= 6
	})
	var lister interface {
		Members(ctx context.Context, topic, group string) ([]string, error)
	} = c.open(t)
	if members, err := lister.Members(t.Context(), topic, "mail"); err != nil || len(members) > 0 {
		t.Errorf("got %q and %v, want no member", members, err)
	}
}
