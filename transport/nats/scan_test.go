//go:build unix

package nats

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
)

func TestLagIsExactForAnyPositions(t *testing.T) {
	t.Parallel()
	tr := open(t, newServer(t, "").settings())
	msgs := make([]*message.Message, countWindow*3/2)
	for i := range msgs {
		msgs[i] = keyed(fmt.Sprint(i%97), fmt.Sprint(i))
	}
	must(t, tr.Publisher().Publish("orders", msgs...))
	subscribe(t, tr).Close()
	s := ordersStream(t, tr)
	var stored []*fetched
	must(t, s.scan(t.Context(), s.subjects, 1, pullMessages, func(msg *fetched) bool {
		stored = append(stored, msg)
		return true
	}))
	seed := rand.Uint64()
	random, end := rand.New(rand.NewPCG(seed, 0)), uint64(len(msgs))+1
	for range 12 {
		g, lag, oldest := newGroup(), int64(0), s.TimeStamp
		g.Partitions = make([]slot, len(s.subjects))
		for p := range g.Partitions {
			g.Partitions[p].Next = []uint64{1, end, end - 2, 1 + random.Uint64N(end)}[random.IntN(4)]
		}
		for _, msg := range stored {
			at := &g.Partitions[slices.Index(s.subjects, msg.Subject)]
			if msg.Sequence < at.Next && random.IntN(2000) == 0 {
				at.Open = append(at.Open, msg.Sequence)
			}
			if !at.finished(msg.Sequence) {
				lag++
				if lag == 1 {
					oldest = msg.Time
				}
			}
		}
		var got transport.GroupState
		must(t, s.countOpen(t.Context(), g, &got))
		must(t, s.countUnread(t.Context(), g, &got))
		if got.Lag != lag || !oldest.Add(got.Oldest).Equal(s.TimeStamp) {
			t.Fatalf("seed %d: got %+v at %v, want %d messages since %v for %+v", seed, got, s.TimeStamp, lag, oldest, g.Partitions)
		}
	}
}

func TestLagIsKnownAfterTheLastMessageWasDeleted(t *testing.T) {
	t.Parallel()
	tr := open(t, newServer(t, "").settings())
	publish(t, tr, "a1", "b1", "c1")
	must(t, ordersStream(t, tr).api.DeleteMsg(t.Context(), 3))
	wantWaiting(t, tr, "a1", "b1")
}

func TestMemberThatLeavesMovesItsIdlePartitions(t *testing.T) {
	t.Parallel()
	tr := open(t, newServer(t, "").settings())
	b := subscribe(t, tr)
	publish(t, tr, "a1")
	b.next("a1").Ack()
	must(t, b.Drain(t.Context()))
	await.That(t, "a member that leaves has moved them", func() bool { // it does not wait long for a slow server
		g, _, err := tr.look(t.Context(), "orders", "billing")
		if err == nil && !slices.ContainsFunc(g.Partitions, func(p slot) bool { return p.Next < 2 }) {
			return true
		}
		subscribe(t, tr).Close()
		return false
	})
	must(t, ordersStream(t, tr).api.Purge(t.Context()))
	subscribe(t, tr).Close()
	if got := tr.Incidents(); got != nil {
		t.Errorf("got incidents %v", got)
	}
}

func TestOnlyAPartitionThatIsReadToItsEndSkips(t *testing.T) {
	t.Parallel()
	for last, want := range map[uint64]uint64{0: 10, 4: 10, 5: 5, 9: 5} {
		l := &lease{read: 5}
		l.skip(last, 9)
		if l.read != want {
			t.Errorf("with the last message %d the lease is at %d, want %d", last, l.read, want)
		}
	}
}
