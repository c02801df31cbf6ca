//go:build unix

package nats

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
)

// newCluster starts the nodes n0 to n2, and waits until they can place three replicas.
func newCluster(t *testing.T) (nodes []*server, conf func(node int) string, s *Settings) {
	routes := []string{freeAddress(t), freeAddress(t), freeAddress(t)}
	conf = func(i int) string {
		return fmt.Sprintf(`server_name: n%d, cluster: {name: test, listen: %q, routes: ["nats://%s"]}`, i, routes[i], strings.Join(routes, `", "nats://`))
	}
	nodes = []*server{newServer(t, conf(0)), newServer(t, conf(1)), newServer(t, conf(2))}
	s = nodes[0].settings()
	s.Servers = []string{nodes[0].address, nodes[1].address, nodes[2].address}
	await.Success(t, "a working cluster", func() error {
		tr, err := s.Open(t.Context(), transport.Needs{Publishes: []string{"ready"}})
		if err != nil {
			return err
		}
		return tr.Close()
	})
	return nodes, conf, s
}

func TestClusterGetsThreeReplicasByDefault(t *testing.T) {
	t.Parallel()
	_, _, cluster := newCluster(t)
	single, leaf := *cluster, newServer(t, fmt.Sprintf(`server_name: leaf, leafnodes: {remotes: [{url: "nats://%s"}]}`, freeAddress(t)))
	single.Prefix, single.Create = "single-", &StreamSettings{Replicas: 1}
	for s, want := range map[*Settings]int{cluster: 3, &single: 1, leaf.settings(): 1} {
		tr, err := s.connect(t.Context(), transport.Needs{})
		if err != nil {
			t.Fatal(err)
		}
		defer tr.Close()
		if found, err := tr.ensureStream(t.Context(), "orders"); err != nil || found.Config.Replicas != want {
			t.Errorf("%v: got %+v and %v, want %d replicas", s.Servers, found, err, want)
		}
	}
}

func TestProcessesStartTogetherOnANewCluster(t *testing.T) {
	t.Parallel()
	nodes, _, s := newCluster(t)
	start := func(s Settings) error {
		tr, err := s.Open(t.Context(), transport.Needs{Publishes: []string{"orders"}})
		if err != nil {
			return err
		}
		defer tr.Close()
		sub, err := tr.Subscriber(transport.SubscriberConfig{Group: "billing"})
		if err == nil {
			_, err = sub.Subscribe(context.Background(), "invoices")
		}
		return err
	}
	var starting sync.WaitGroup
	for i := range 6 {
		own := *s
		own.Servers = []string{nodes[i%3].address}
		starting.Go(func() {
			if err := start(own); err != nil {
				t.Errorf("process %d: %v", i, err)
			}
		})
	}
	starting.Wait()
}

// The cluster places a third of all new consumers on the dead node.
func TestDeadNodeHidesNeitherLagNorEvents(t *testing.T) {
	t.Parallel()
	nodes, _, s := newCluster(t)
	s.Create.Partitions = 16
	tr := open(t, s)
	const events = 64
	for i := range events {
		must(t, tr.Publisher().Publish("orders", keyed(fmt.Sprint(i), fmt.Sprint(i))))
	}
	subscribe(t, tr).Close()
	follower := ordersStream(t, tr).Cluster.Replicas[0].Name
	nodes[follower[1]-'0'].kill()
	await.Success(t, "the end of the elections", func() error {
		_, err := tr.Inspect(t.Context(), "orders", "billing")
		return err
	})

	// One request in several thousands picks the dead node each time until its timeout.
	var failed atomic.Int32
	var placing sync.WaitGroup
	stream := ordersStream(t, tr)
	for range 24 {
		placing.Go(func() {
			if c, err := stream.consumer(t.Context(), jetstream.ConsumerConfig{}); err == nil {
				c.close()
			} else if failed.Add(1) > 1 {
				t.Error(err)
			}
		})
	}
	placing.Wait()
	for range 3 {
		if lag, err := tr.Lag(t.Context(), "orders", "billing"); err != nil || lag != events {
			t.Fatalf("the lag is %d, %v, want %d", lag, err, events)
		}
	}
	b := subscribe(t, tr)
	for range events {
		b.next("").Ack()
	}
}

func TestLargestMessageCrossesALeafNode(t *testing.T) {
	t.Parallel()
	const account = "accounts {shop {%s users: [{user: shop, password: shop}]}}, no_auth_user: shop\n"
	link := freeAddress(t)
	newServerWith(t, "domain: hub", fmt.Sprintf(account+"leafnodes {listen: %q}", "jetstream: on,", link))
	leaf := newServerWith(t, "enabled: false",
		fmt.Sprintf(account+`default_js_domain {shop: hub}, leafnodes {remotes: [{url: "nats://shop:shop@%s", account: shop}]}`, "", link))
	s := leaf.settings()
	await.Success(t, "the link to the hub", func() error { return s.Examine(t.Context(), transport.Needs{}) })
	tr := open(t, s)
	large := keyed("a", "a1")
	large.Payload = make([]byte, len(large.Payload)+s.MaxMessageBytes-s.size(large))
	must(t, tr.Publisher().Publish("orders", large))
	publish(t, tr, "a2")

	wantWaiting(t, tr, "a1", "a2")
	b := subscribe(t, tr)
	b.next("a1").Ack()
	b.next("a2").Ack()
	log, err := os.ReadFile(filepath.Join(leaf.dir, "log"))
	must(t, err)
	if strings.Contains(string(log), "maximum payload") {
		t.Errorf("the leaf node has closed its connection:\n%s", log)
	}
}

// wantWaiting checks the unfinished messages of the group billing with Inspect and Peek.
func wantWaiting(t *testing.T, tr *natsTransport, want ...string) {
	t.Helper()
	state, err := tr.Inspect(t.Context(), "orders", "billing")
	must(t, err)
	var got []string
	must(t, tr.Peek(t.Context(), "orders", "billing", func(m *message.Message) { got = append(got, m.UUID) }))
	slices.Sort(got)
	if !slices.Equal(got, want) || state.Lag != int64(len(want)) || (state.Oldest > 0) != (len(want) > 0) {
		t.Errorf("got %v and %+v, want %v", got, state, want)
	}
}
