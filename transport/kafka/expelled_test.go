package kafka_test

import (
	"context"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
)

func TestMemberThatLearnsFromACommitThatItWasRemovedLosesItsLeases(t *testing.T) {
	t.Parallel()
	c := newFake(t)
	c.fake.ControlKey(int16(kmsg.Heartbeat), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.fake.KeepControl()
		return r.ResponseKind(), nil, true // no heartbeat tells it
	})
	topic, tr := c.mustTopic(t, 1), c.watchful(t)
	publish(t, tr, topic, keyed("a", "a0"))
	_, msgs := join(t, tr, topic, topic, 2)
	first := expect(t, msgs, "a0")
	publish(t, tr, topic, keyed("b", "b0"))
	running := expect(t, msgs, "b0")
	if err := tr.Expel(t.Context(), topic); err != nil {
		t.Fatal(err)
	}
	first.Ack()
	await.That(t, "the handler is cancelled", func() bool { return errors.Is(context.Cause(running.Context()), transport.ErrLeaseLost) })
	for msg := next(t, msgs); msg.UUID != "b0"; msg = next(t, msgs) {
		msg.Ack()
	}
}
