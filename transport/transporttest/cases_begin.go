package transporttest

import (
	"errors"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/transport"
)

func beginsWithNew(e *env) {
	begin := func(t transport.Transport) (set bool) {
		began, err := broker.Of(t).BeginWithNew(e.ctx, e.topic, groupName)
		if errors.Is(err, errors.ErrUnsupported) {
			e.failf("is declared, but the transport does not implement transport.Beginner")
		}
		e.must(err)
		return !began.IsZero()
	}
	e.publish(ids("a1", "b1", "c1")...)
	if !begin(e.transport) {
		e.failf("BeginWithNew returned no time for a new group")
	}
	e.publish(ids("a2")...)
	begin(e.open()) // a second process, before the group has had a member
	m := e.join(4)
	m.ack("a2")
	m.silent("although it was published before the beginning")
	e.must(m.Drain(e.ctx))
	e.must(m.Close())

	e.publish(ids("b2")...)
	begin(e.open()) // a restart
	e.join(4).ack("b2")
}
