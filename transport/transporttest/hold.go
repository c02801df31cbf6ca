package transporttest

import (
	"slices"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/transport"
)

// holdKey is the last step of each case about order. m has not acknowledged the message unfinished.
// A second member joins, and neither member may get a later message of that key. Without this step
// a case passes if members compete for the messages of one queue, because one member alone gets
// them in order.
//
// It comes last because a joining member may move keys, and so cancel and repeat their messages.
func (m *member) holdKey(unfinished *message.Message) {
	e := m.env
	holdKeyIn(m, e.subscribe(e.ctx, e.open(), e.topic, groupName, 2), unfinished)
}

// holdKeyIn is holdKey for two members that have joined. It publishes two messages, so that each
// member gets one if the broker deals them in turn. It allows copies of earlier messages.
func holdKeyIn(one, two *member, unfinished *message.Message) {
	e, key, later := one.env, transport.Key(unfinished), []string{"later-1", "later-2"}
	sent := make(chan error, 1)
	go func() { sent <- e.send(newMessage(key, later[0]), newMessage(key, later[1])) }()
	// On some brokers a publisher waits while a member has an unfinished message.
	select {
	case err := <-sent:
		e.must(err)
		close(sent)
	case <-time.After(5 * e.Unit):
	}
	held := gather(one, two, make(map[*member]bool))
	for _, msg := range held {
		if slices.Contains(later, msg.UUID) {
			e.failf("reordered: with two members, %s was delivered before the ack of %s, which has the same key", msg.UUID, unfinished.UUID)
		}
	}
	for _, msg := range append(held, unfinished) {
		msg.Ack()
	}
	for _, id := range later {
		either(one, two, id).Ack()
	}
	e.must(<-sent)
}

// either returns the message id from one of two members. It acknowledges copies of earlier messages.
func either(one, two *member, id string) *message.Message {
	e := one.env
	for late := e.giveUp(); ; {
		var msg *message.Message
		select {
		case msg = <-one.messages:
		case msg = <-two.messages:
		case <-late:
			e.failf("lost: message %q did not arrive within %v", id, e.Patience)
		}
		if one.received(msg).UUID == id {
			return msg
		}
		msg.Ack()
	}
}

// gather returns the messages that arrive within a unit, and notes their members in got.
func gather(one, two *member, got map[*member]bool) (held []*message.Message) {
	for over := time.After(one.env.Unit); ; {
		select {
		case msg := <-one.messages:
			got[one] = true
			held = append(held, one.received(msg))
		case msg := <-two.messages:
			got[two] = true
			held = append(held, two.received(msg))
		case <-over:
			return held
		}
	}
}

// received returns msg, which came from the member's channel. It ends the case if that was closed.
func (m *member) received(msg *message.Message) *message.Message {
	if msg == nil {
		m.env.failf("the channel of a member was closed")
	}
	return msg
}
