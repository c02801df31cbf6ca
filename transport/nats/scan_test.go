//go:build unix

package nats

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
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
		got, err := s.count(t.Context(), g, maxPartitions)
		must(t, err)
		if got.Lag != lag || !oldest.Add(got.Oldest).Equal(s.TimeStamp) {
			t.Fatalf("seed %d: got %+v at %v, want %d messages since %v for %+v", seed, got, s.TimeStamp, lag, oldest, g.Partitions)
		}
	}
}

// spread returns a server with 3072 messages in 16 partitions. The group billing has read none of
// partition 0, and the others up to the message next.
func spread(t *testing.T, next uint64) (*Settings, *natsTransport) {
	s := newServer(t, "").settings()
	s.Create.Partitions = 16
	tr := open(t, s)
	_, err := tr.BeginWithNew(t.Context(), "orders", "billing") // a member might leave consumers behind
	must(t, err)
	msgs := make([]*message.Message, 3072)
	for i := range msgs {
		msgs[i] = keyed(fmt.Sprint(i), fmt.Sprint(i))
	}
	must(t, tr.Publisher().Publish("orders", msgs...))
	must(t, changeGroup(tr, "orders", "billing", func(g *group) {
		for p := 1; p < len(g.Partitions); p++ {
			g.Partitions[p].Next = next
		}
	}))
	return s, tr
}

// The bus gives a request for the lag two seconds, which are 14 round trips to a distant server.
func TestLagAndPeekNeedFewRequests(t *testing.T) {
	t.Parallel()
	testlevel.Nightly(t)
	_, tr := spread(t, 2000)
	await.Success(t, "few requests", func() error { // a slow server gets some twice
		start := tr.conn.Stats().OutMsgs
		_, err := tr.Lag(t.Context(), "orders", "billing")
		must(t, err)
		between := tr.conn.Stats().OutMsgs
		must(t, tr.Peek(t.Context(), "orders", "billing", func(*message.Message) {}))
		if lag, peek := between-start, tr.conn.Stats().OutMsgs-between; lag > 10 || peek > 10 {
			return fmt.Errorf("the lag has needed %d, and Peek %d", lag, peek)
		}
		return nil
	})
}

func TestDistantPositionsAreCountedAtOnceIfTheLimitOfConsumersAllowsIt(t *testing.T) {
	t.Parallel()
	s, tr := spread(t, 3000)
	want, err := tr.Lag(t.Context(), "orders", "billing")
	must(t, err)
	s, _ = distant(t, s, 60*time.Millisecond)
	far := open(t, s)
	ctx, stop := context.WithCancel(t.Context())
	var asking sync.WaitGroup
	asking.Go(func() {
		for ctx.Err() == nil {
			_, _ = far.Lag(t.Context(), "orders", "billing")
		}
	})
	await.That(t, "two consumers", func() bool { return ordersStream(t, tr).State.Consumers >= 2 })
	stop()
	asking.Wait()

	config := ordersStream(t, tr).Config
	config.MaxConsumers = 1
	_, err = tr.js.UpdateStream(t.Context(), config)
	must(t, err)
	awaitLag(t, far, int(want))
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
