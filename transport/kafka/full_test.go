package kafka

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/internal/flow/readahead"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/delivery"
)

// tight is a member with two workers and one partition, which a few records fill. It has no broker.
type tight struct {
	*assignment

	out  <-chan *message.Message
	next int64
}

func newTight(t *testing.T, client *kgo.Client) *tight {
	t.Helper()
	m := &member{
		transport: &kafkaTransport{cfg: defaults().config(), topics: new(topics)}, streams: make(map[string]*stream), client: client, ctx: t.Context(),
		assigned: make(map[partitionID]*assignment), room: make(chan struct{}, 1),
	}
	st := m.stream("orders", readahead.New(1).Open("orders", "g", 2), false)
	cfg := transport.SubscriberConfig{Group: "g", Concurrency: 2}
	sub, err := delivery.NewSubscribers("kafka", nil).New(cfg, func(_ context.Context, sub *delivery.Subscription) (delivery.Source, error) {
		st.add(sub)
		return brokerless{&source{st, sub}}, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(sub.Close)
	t.Cleanup(st.close)
	out, err := sub.Subscribe(t.Context(), "orders")
	if err != nil {
		t.Fatal(err)
	}
	return &tight{assignment: m.assign("orders", 0), out: out}
}

// fetch adds one record for each letter, which is its key.
func (p *tight) fetch(keys string) {
	var records []*kgo.Record
	for _, key := range []byte(keys) {
		records = append(records, &kgo.Record{Topic: "orders", Offset: p.next, Key: []byte{key}})
		p.next++
	}
	p.add(records)
}

func (p *tight) ack(n int) {
	for range n {
		(<-p.out).Ack()
	}
	synctest.Wait()
}

func TestFullBudgetIsAStopLaterIfNoWorkerIsIdle(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newTight(t, nil)
		for _, keys := range []string{"abcdef", "aaaaaa", "abcdef", "aaaaaa"} {
			p.fetch(keys)
			(<-p.out).Nack()
			for _, stopped := range []bool{keys == "aaaaaa", true} {
				await.Virtual(40 * time.Second)
				if err := p.checkStop(); strings.Contains(fmt.Sprint(err), "raise read_ahead") != stopped {
					t.Errorf("keys %s: got %v, want a stop: %t", keys, err, stopped)
				}
			}
			p.ack(len(keys))
		}
	})
}

// Until the pause the member fetches nothing, also for the other topics of its group.
func TestBacklogOfOneKeyIsPausedAtTheThirdCheck(t *testing.T) {
	t.Parallel()
	client, err := kgo.NewClient() // it never connects
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	synctest.Test(t, func(t *testing.T) {
		p := newTight(t, client)
		for range 2 {
			p.fetch("aaaaaa")
			began := time.Now()
			p.member.waitForRoom()
			if checks := int(time.Since(began) / pauseCheck); checks != 3 {
				t.Errorf("the member has paused the partition after %d checks, want 3", checks)
			}
			p.ack(6)
		}
	})
}
