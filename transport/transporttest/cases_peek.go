package transporttest

import (
	"fmt"
	"slices"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/transport"
)

// peekInOrder checks the order on which package verify relies. A transport need not be a Peeker.
func peekInOrder(e *env) {
	t := broker.Of(e.transport)
	if !t.Can(broker.Peek) || e.transport.Capabilities().Unordered {
		return
	}
	m := e.join(1)
	want := make(map[string][]string)
	for n := range 12 {
		a, b := fmt.Sprint("a", n), fmt.Sprint("b", n)
		e.publish(ids(a, b)...)
		want["a"], want["b"] = append(want["a"], a), append(want["b"], b)
	}
	m.next("") // the group exists now, and has finished nothing
	shown := make(map[string][]string)
	e.must(t.Peek(e.ctx, e.topic, groupName, func(msg *message.Message) {
		if key := transport.Key(msg); !slices.Contains(shown[key], msg.UUID) {
			shown[key] = append(shown[key], msg.UUID)
		}
	}))
	for key := range want {
		if !slices.Equal(shown[key], want[key]) {
			e.failf("Peek shows %v for key %q, want %v", shown[key], key, want[key])
		}
	}
}
