package clusters

import (
	"fmt"
	"slices"
	"strings"
	"time"

	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/nats"
)

var (
	postgresNATS = layout{engine: postgres, transport: "NATS"}
	mariadbNATS  = layout{engine: mariadb, transport: "NATS"}
)

func natsCases() []testCase {
	return []testCase{
		{fault{name: "four processes start on a new cluster", cause: startOnNewCluster}, postgresNATS},
		{fault{name: "a node is killed", cause: killFollower}, mariadbNATS},
		{fault{name: "the leader of the stream is killed", cause: killLeaderOf("seambus_orders")}, postgresNATS},
		{fault{name: "the leader of the bucket is killed", cause: killLeaderOf("KV_seambus_groups")}, postgresNATS},
	}
}

// natsCluster has three nodes. Each case has its own, because it kills them.
type natsCluster struct {
	servers
	addresses string
}

func (w *world) startNATS() {
	w.nats.servers = newServers(w.t)
	w.nats.up("nats-cluster")
	w.nats.addresses = w.nats.variable("nats-cluster", "SEAMBUS_TEST_NATS_CLUSTER")
}

// startOnNewCluster moves the services to a cluster that has neither their stream nor the bucket.
func startOnNewCluster(w *world) {
	w.stop(producer)
	w.await("no group has a lag", func() bool { return w.lagOnNATS() == 0 })
	w.stop(consumer)
	w.startNATS()
	w.isBack()
	var started []*process
	for _, r := range []role{consumer, producer} {
		w.configure(r)
		for n := range 2 {
			started = append(started, w.launch(r, fmt.Sprint(r, n+1), nil))
		}
	}
	for _, p := range started {
		w.awaitLine(p, "service: ready")
	}
}

// killFollower kills a node that leads neither the stream nor the bucket.
func killFollower(w *world) {
	leaders := []string{w.leaderOf("seambus_orders"), w.leaderOf("KV_seambus_groups")}
	w.killNode(without([]string{"1", "2", "3"}, leaders)[0])
}

func killLeaderOf(stream string) func(*world) {
	return func(w *world) { w.killNode(w.leaderOf(stream)) }
}

// killNode leaves the node down. The cluster keeps placing consumers on it.
func (w *world) killNode(node string) {
	run(w.t, w.nats.script("services-nats-cluster", "crash", node))
	w.isBack()
	w.await("other nodes lead the stream and the bucket", func() bool {
		return !slices.Contains([]string{w.leaderOf("seambus_orders"), w.leaderOf("KV_seambus_groups")}, node)
	})
	w.awaitFlow()
	for range 5 {
		began := time.Now()
		w.notef("the lag is %d, read in %v", w.lagOnNATS(), time.Since(began).Round(time.Millisecond))
	}
}

// lagOnNATS returns the lag of all groups. It fails the case if that cannot be read at once.
func (w *world) lagOnNATS() (sum int64) {
	broker, err := nats.Defaults(strings.Split(w.nats.addresses, ",")...).Open(w.t.Context(), transport.Needs{ReadOnly: true})
	check(w.t, err)
	defer broker.Close()
	for _, group := range w.groups {
		lag, err := broker.(transport.Lagger).Lag(w.t.Context(), "orders", group)
		check(w.t, err)
		sum += lag
	}
	return sum
}

func (w *world) leaderOf(stream string) (node string) {
	conn, err := natsgo.Connect(w.nats.addresses)
	check(w.t, err)
	defer conn.Close()
	js, err := jetstream.New(conn, jetstream.WithDefaultTimeout(2*time.Second))
	check(w.t, err)
	w.await(stream+" has a leader", func() bool {
		if s, err := js.Stream(w.t.Context(), stream); err == nil {
			node = s.CachedInfo().Cluster.Leader
		}
		return node != ""
	})
	return node
}
