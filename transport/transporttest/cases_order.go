package transporttest

import (
	"fmt"
	"strings"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// perPublisher returns how many messages each of the 16 publishers sends.
func perPublisher() int { return testlevel.Size(10, 15, 50) }

func orderUnderPublishers(e *env) {
	const publishers = 16
	each := perPublisher()
	m := e.join(32)
	errs := make(chan error, publishers)
	for p := range publishers {
		go func() {
			var err error
			for n := 0; n < each && err == nil; n++ {
				err = e.send(newMessage(fmt.Sprint(p), fmt.Sprintf("%d/%d", p, n)))
			}
			errs <- err
		}()
	}
	seen := make(map[string]int)
	var last *message.Message
	for left := publishers * each; left > 0; left-- {
		msg, err := m.receive("")
		if err != nil {
			e.failf("lost: got %v of %d each: %w", seen, each, err)
		}
		key, n, _ := strings.Cut(msg.UUID, "/")
		if want := fmt.Sprint(seen[key]); n != want {
			e.failf("reordered: key %s gave %s, want %s", key, n, want)
		}
		seen[key]++
		if last = msg; left > 1 {
			msg.Ack()
		}
	}
	for range publishers {
		e.must(<-errs)
	}
	m.holdKey(last)
}

func oneAtATime(e *env) {
	m := e.join(8)
	e.publish(ids("a1", "a2")...)
	first := m.next("a1")
	m.silent("while an earlier one of its key was in flight")
	first.Ack()
	m.holdKey(m.next("a2"))
}

// keysAtOnce acknowledges no message before one of each key was delivered.
func keysAtOnce(e *env) {
	const keys = 8
	m := e.join(keys)
	for k := range keys {
		e.publish(newMessage(fmt.Sprint(k), fmt.Sprintf("k%d", k)))
	}
	var held []*message.Message
	for range keys {
		msg, err := m.receive("")
		if err != nil {
			e.failf("%d of %d keys were in flight at once: %w", len(held), keys, err)
		}
		held = append(held, msg)
	}
	for _, msg := range held {
		msg.Ack()
	}
}

func boundedConcurrency(e *env) {
	m := e.join(2)
	e.publish(ids("a1", "b1", "c1")...)
	held := make(map[string]*message.Message)
	for range 2 { // two of the three keys, in any order
		msg := m.next("")
		held[msg.UUID] = msg
	}
	m.silent("beyond the concurrency of 2")
	for _, msg := range held {
		msg.Ack()
	}
	for _, id := range []string{"a1", "b1", "c1"} {
		if held[id] == nil {
			m.ack(id)
			return
		}
	}
	e.failf("all three keys were delivered already, so no message is left to wait for")
}

func nackRedelivers(e *env) {
	m := e.join(8)
	e.publish(ids("a1", "a2", "b1", "b2")...)
	nacked, got := false, map[string]string{}
	var last *message.Message
	for len(got["a"]) < 4 || len(got["b"]) < 4 {
		if last != nil {
			last.Ack()
		}
		msg, err := m.receive("")
		if err != nil {
			e.failf("lost: got %v: %w", got, err)
		}
		if msg.UUID == "a1" && !nacked {
			nacked = true
			msg.Nack()
			continue
		}
		got[msg.UUID[:1]] += msg.UUID
		last = msg
	}
	if got["a"] != "a1a2" || got["b"] != "b1b2" {
		e.failf("reordered: got %v, want a1 before a2 and b1 before b2", got)
	}
	last.Nack()
	m.holdKey(last)
}

func nackWaits(e *env) {
	m := e.join(8)
	e.publish(ids("a1", "a2")...)
	delay := 20 * e.Unit
	msg := m.next("a1")
	e.delivery(msg).SetDelay(delay)
	due := time.Now().Add(delay)
	msg.Nack()
	msg = m.next("a1")
	if time.Now().Before(due) {
		e.failf("a1 was delivered again too early, want no sooner than %v after its nack", delay)
	}
	msg.Ack()
	m.ack("a2")
	if limit := e.transport.Capabilities().MaxDelay; limit > 0 && limit < delay {
		e.failf("MaxDelay is %v, but a delay of %v was kept", limit, delay)
	}
	othersPassDelay(e, m)
}

// othersPassDelay checks that a delay holds only its own key. The delay is longer than the
// harness's patience, so a slow machine cannot change the order.
func othersPassDelay(e *env, m *member) {
	e.publish(ids("a3", "b1")...)
	msg := m.next("")
	if msg.UUID == "a3" {
		e.delivery(msg).SetDelay(2 * e.Patience)
		msg.Nack()
		msg = m.next("b1")
	}
	if msg.UUID != "b1" {
		e.failf("got message %q, want a3 or b1", msg.UUID)
	}
	msg.Ack()
}

func deliveriesCounted(e *env) {
	m := e.join(1)
	e.publish(ids("a1")...)
	for n := 1; n <= 4; n++ {
		msg := m.next("a1")
		if d := e.delivery(msg); d.Deliveries != n {
			e.failf("the delivery has number %d, want %d", d.Deliveries, n)
		}
		if n == 4 {
			msg.Ack()
		} else {
			msg.Nack()
		}
	}
}

func everyGroup(e *env) {
	var members []*member
	for g := range 3 {
		members = append(members, e.subscribe(e.ctx, e.transport, e.topic, fmt.Sprintf("%s-%d", groupName, g), 4))
	}
	e.publish(ids("a1", "a2", "a3")...)
	for _, m := range members {
		m.ack("a1", "a2", "a3")
	}
}

func notForEver(e *env) {
	m := e.join(1)
	e.publish(ids("a1")...)
	m.next("a1").Nack()
	m.ack("a1")
	m.silent("again after its ack")
}
