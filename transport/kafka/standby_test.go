package kafka_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/seambus/seambus/internal/flow/standby"
	"github.com/seambus/seambus/internal/flow/subscribing"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/standbytest"
	"github.com/seambus/seambus/transport/kafka"
)

// standbyGroup is a group with a name of its own on the broker.
type standbyGroup struct {
	*cluster

	t           *testing.T
	prefix      string
	name, topic string // on the broker
	static      bool
	partitions  int32
	processes   []*kafka.Transport // the first one only publishes
}

func newStandbyGroup(t *testing.T, static bool) *standbyGroup {
	t.Helper()
	prefix := unique("s") + "-"
	return &standbyGroup{cluster: newCluster(t), t: t, prefix: prefix, name: prefix + standbytest.Group, topic: prefix + "orders", static: static, partitions: 4}
}

func (g *standbyGroup) start(id string) *kafka.Transport {
	opts := []kafka.Option{
		kafka.WithPrefix(g.prefix), kafka.WithTopicCreation(kafka.TopicConfig{Partitions: g.partitions, Replication: 1}), kafka.WithSessionTimeout(2 * patience),
	}
	if g.static {
		opts = append(opts, kafka.WithInstanceID(id))
	}
	tr := g.open(g.t, opts...)
	g.processes = append(g.processes, tr)
	return tr
}

func (g *standbyGroup) divided(a, b *kafka.Transport) bool {
	described, err := g.admin.DescribeGroups(g.t.Context(), g.name)
	return err == nil && described[g.name].State == "Stable" && a.Started(g.name, g.topic) == 2 && b.Started(g.name, g.topic) == 2
}

func (g *standbyGroup) marked() (found bool) {
	commits, _ := g.admin.FetchOffsets(g.t.Context(), g.name) // after an error the test asks again
	commits.Each(func(o kadm.OffsetResponse) { found = found || strings.HasPrefix(o.Metadata, "seambus standby ") })
	return found
}

func (g *standbyGroup) broker() standbytest.Broker {
	return standbytest.Broker{
		Topic: "orders", Marked: g.marked,
		Open:    func() transport.Transport { return g.start(unique("p")) },
		Divided: func() bool { return g.divided(g.processes[1], g.processes[len(g.processes)-1]) },
	}
}

func TestOthersTakeOverFromAMemberOnStandby(t *testing.T) {
	t.Parallel()
	standbytest.OthersTakeOver(t, newStandbyGroup(t, false).broker())
}

func TestStaticMembersCauseNoRebalanceIfAllAreOnStandby(t *testing.T) {
	t.Parallel()
	g := newStandbyGroup(t, true)
	b := g.broker()
	var before int32
	b.Marked = func() bool {
		before = g.processes[1].Generation(g.name)
		return g.marked()
	}
	standbytest.NothingMoves(t, b)
	if after := g.processes[1].Generation(g.name); after != before {
		t.Errorf("the generation has changed from %d to %d", before, after)
	}
}

func TestMemberWithoutPartitionsGetsNoneWhileItIsOnStandby(t *testing.T) {
	t.Parallel()
	const handOverAfter = 200 * time.Millisecond
	g := newStandbyGroup(t, false)
	g.partitions = 1
	owner, idle := g.start("owner"), g.start("idle")
	ofOwner, ofIdle := standby.NewSignal(handOverAfter), standby.NewSignal(handOverAfter)
	_, msgs := joinWith(subscribing.With(context.Background(), subscribing.Options{Standby: ofOwner}), t, owner, "orders", standbytest.Group, 4)
	publish(t, owner, "orders", keyed("k", unique("m")))
	held := next(t, msgs)
	joinWith(subscribing.With(context.Background(), subscribing.Options{Standby: ofIdle}), t, idle, "orders", standbytest.Group, 4)
	for range 2 {
		await.That(t, "both members read the topic", func() bool { return g.readers() == 2 })
		ofIdle.Set(true)
		await.That(t, "the idle member has left the topic", func() bool { return g.readers() == 1 })
		ofOwner.Set(true)
		await.That(t, "the broker shows the standby", g.marked)
		if await.Work(10 * handOverAfter); held.Context().Err() != nil || owner.Started(g.name, g.topic) != 1 {
			t.Fatal("the partition has moved, although no member works")
		}
		ofOwner.Set(false)
		ofIdle.Set(false)
	}
	held.Ack()
}

// readers returns how many members have joined with the topic, or -1 during a rebalance.
func (g *standbyGroup) readers() (n int) {
	described, err := g.admin.DescribeGroups(g.t.Context(), g.name)
	if err != nil || described[g.name].State != "Stable" {
		return -1
	}
	for _, m := range described[g.name].Members {
		if joined, ok := m.Join.AsConsumer(); ok && len(joined.Topics) > 0 {
			n++
		}
	}
	return n
}

// handedOver returns two processes. The first one has given all its partitions to the second one.
func (g *standbyGroup) handedOver() (sick, healthy staticProcess) {
	g.t.Helper()
	signal := standby.NewSignal(200 * time.Millisecond)
	sick, healthy = staticProcess{Transport: g.start("sick")}, staticProcess{Transport: g.start("healthy")}
	first, msgs := joinWith(subscribing.With(context.Background(), subscribing.Options{Standby: signal}), g.t, sick, "orders", standbytest.Group, 4)
	for p := range 4 {
		publish(g.t, sick, "orders", keyed(kafka.KeyOn(p, 4), unique("m")))
		next(g.t, msgs).Ack()
	}
	second, _ := join(g.t, healthy, "orders", standbytest.Group, 4)
	sick.subs, healthy.subs = []transport.Subscriber{first}, []transport.Subscriber{second}
	await.That(g.t, "both members have their share", func() bool { return g.divided(sick.Transport, healthy.Transport) })
	signal.Set(true)
	await.That(g.t, "the healthy member has all partitions", func() bool { return healthy.Started(g.name, g.topic) == 4 })
	return sick, healthy
}

func TestMemberOnStandbyTakesThePartitionsBackToKeepTheOffsetsOfAnEmptyGroup(t *testing.T) {
	t.Parallel()
	g := newStandbyGroup(t, false)
	sick, healthy := g.handedOver()
	healthy.stop(t)
	await.That(t, "the member on standby has all partitions", func() bool { return sick.Started(g.name, g.topic) == 4 })
}

func TestStaticMemberThatHasHandedOverGetsPartitionsAfterItsRestart(t *testing.T) {
	t.Parallel()
	g := newStandbyGroup(t, true)
	sick, healthy := g.handedOver()
	sick.stop(t)
	restarted := g.start("sick")
	join(t, restarted, "orders", standbytest.Group, 4)
	await.That(t, "both members have their share", func() bool { return g.divided(restarted, healthy.Transport) })
}

// A member that was on standby once counts as working afterwards. So the next sick member hands over to it.
func TestMemberThatHasRecoveredTakesOverFromTheNextOne(t *testing.T) {
	t.Parallel()
	g := newStandbyGroup(t, false)
	first, second := standby.NewSignal(time.Hour), standby.NewSignal(200*time.Millisecond)
	a, b := g.start("a"), g.start("b")
	_, msgs := joinWith(subscribing.With(context.Background(), subscribing.Options{Standby: first}), t, a, "orders", standbytest.Group, 4)
	for p := range 4 {
		publish(t, a, "orders", keyed(kafka.KeyOn(p, 4), unique("m")))
		next(t, msgs).Ack()
	}
	joinWith(subscribing.With(context.Background(), subscribing.Options{Standby: second}), t, b, "orders", standbytest.Group, 4)
	await.That(t, "both members have their share", func() bool { return g.divided(a, b) })

	first.Set(true)
	await.That(t, "the broker shows the standby", g.marked)
	first.Set(false)

	second.Set(true)
	await.That(t, "the member that works has all partitions", func() bool { return a.Started(g.name, g.topic) == 4 })
}
