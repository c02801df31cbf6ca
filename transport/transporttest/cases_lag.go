package transporttest

import (
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/transport"
)

func lagCounted(e *env) {
	t := broker.Of(e.transport)
	if !t.Can(broker.Lag) {
		e.failf("is declared, but the transport does not implement transport.Lagger")
	}
	m := e.join(4)
	e.publish(ids("a1", "a2", "a3")...)
	first := m.next("a1")
	e.awaitLag(t, 3, "with one of three messages in a handler's hands")
	first.Ack()
	e.awaitLag(t, 2, "after one ack of three")
	m.ack("a2", "a3")
	e.awaitLag(t, 0, "after the last ack")
}

// awaitLag repeats the call until the lag is right, because a broker may update it late.
func (e *env) awaitLag(t transport.Lagger, want int64, when string) {
	for late := e.giveUp(); ; e.pause() {
		got, err := t.Lag(e.ctx, e.topic, groupName)
		if err == nil && got == want {
			return
		}
		select {
		case <-late:
			if err != nil {
				e.failf("the lag %s: %w", when, err)
			}
			e.failf("the lag is %d %s, want %d", got, when, want)
		default:
		}
	}
}
