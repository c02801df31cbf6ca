package transporttest

import (
	"fmt"

	"github.com/ThreeDotsLabs/watermill/message"
)

// orderAcrossMembers sends messages in rounds, until both members have taken part in two. In the
// first rounds the second member may still be joining, so keys may move while they have messages.
func orderAcrossMembers(e *env) {
	standby := e.Exceptions["members of a group share the messages"] != "" // then only the order is checked
	one, two := e.join(6), e.subscribe(e.ctx, e.open(), e.topic, groupName, 6)
	shared := 0
	done := e.rounds(func(round int) bool {
		if orderedRound(e, round, one, two) || standby {
			shared++
		}
		return shared == 2
	})
	if !done {
		e.failf("both members got messages in %d rounds within %v, want 2", shared, e.Patience)
	}
	// In a round the messages of many keys are mixed, so those of one key seldom are neighbours.
	e.publish(ids("a1")...)
	holdKeyIn(one, two, either(one, two, "a1"))
}

// orderedRound keeps messages in flight for a unit, so that the next one of the key has time to reach
// the other member. It allows duplicates. It reports whether both members got messages.
func orderedRound(e *env, round int, one, two *member) bool {
	const keys, each = 16, 3
	unfinished, fails := make(map[string]bool), make(map[string]bool)
	previous := make(map[string]string)
	var msgs []*message.Message
	for i := range keys * each {
		id := fmt.Sprintf("r%d-k%d-%d", round, i/each, i%each)
		unfinished[id], fails[id] = true, i%7 == 0
		if i%each > 0 {
			previous[id] = msgs[i-1].UUID
		}
		msgs = append(msgs, newMessage(fmt.Sprint(i/each), id))
	}
	e.publish(msgs...)
	got := make(map[*member]bool)
	for late := e.giveUp(); len(unfinished) > 0; {
		held := gather(one, two, got)
		for _, msg := range held {
			if before := previous[msg.UUID]; unfinished[before] {
				e.failf("reordered: %s was delivered before the ack of %s", msg.UUID, before)
			}
		}
		for _, msg := range held {
			if fails[msg.UUID] {
				delete(fails, msg.UUID)
				msg.Nack()
			} else {
				delete(unfinished, msg.UUID)
				msg.Ack()
			}
		}
		select {
		case <-late:
			e.failf("lost: %d messages did not arrive within %v", len(unfinished), e.Patience)
		default:
		}
	}
	return len(got) == 2
}

// publishedAfterCrash publishes while the broker still counts on the crashed member.
func publishedAfterCrash(e *env) {
	first, other := e.join(4), e.open()
	e.publish(ids("a1")...)
	first.next("a1")
	e.must(e.Crash(e.transport, groupName))
	e.transport = other // the first connection may have ended with the crash
	e.publish(ids("a2", "a3")...)
	next := e.join(4)
	next.ack("a1", "a2")
	next.holdKey(next.next("a3"))
}
