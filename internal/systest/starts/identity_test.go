package starts_test

import (
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

const (
	readsAnother       = "the group has read the topic from another "
	publishedToAnother = "the outbox has published orders to another "
)

func TestLogInAnotherDatabaseIsAChangeOfBroker(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		const declared = "subscriptions: {orders/kitchen: {}}"
		shop := newService(t, d, strings.Replace(sqlLink, "//log?", "//main?migrate=true&", 1))
		own := shop.transport
		shop.serve("soup", "", "kitchen")
		shop.leaveWaiting("pasta")
		shop.wantWarnings(declared, "has used another sql broker", 0)

		shop.transport = sqlLink
		shop.wantWarnings(declared, "has used another sql broker", 2) // its tables do not exist yet
		p := shop.start("", "kitchen")
		p.record("salad")
		p.awaitProblem(readsAnother, publishedToAnother, "`topics: {orders: {transport: sql, force: true}}`")
		p.stop()
		shop.wantWarnings(declared, "has used another sql broker", 2)

		shop.transport = own
		shop.serve("cake", "", "kitchen")
		shop.want("kitchen", "soup", "pasta", "salad", "cake")
	})
}

func TestRecreatedDevelopmentBrokerNeedsForceOnce(t *testing.T) {
	t.Parallel()
	for name, recreate := range map[string]func(shop *service, id string){
		"sql":             func(shop *service, _ string) { shop.log = "sqlite://" + filepath.Join(shop.t.TempDir(), "log.db") },
		"kafka":           func(shop *service, id string) { shop.transport = fakeKafka(shop.t, kfake.ClusterID(id)) },
		"watermill-kafka": func(shop *service, id string) { shop.transport = "watermill-" + fakeKafka(shop.t, kfake.ClusterID(id)) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			shop, force := newShop(t, sqlLink), "topics: {orders: {transport: "+name+", force: true}}"
			recreate(shop, "first")
			shop.serve("soup", "", "kitchen")
			for _, id := range []string{"second", "third"} {
				recreate(shop, id)
				p := shop.start("", "kitchen")
				p.record("waiting for " + id)
				p.awaitProblem(readsAnother, publishedToAnother, force)
				p.stop()
				shop.serve("forced "+id, force, "kitchen")
			}
			shop.serve("tea", "", "kitchen")
			shop.want("kitchen", "soup", "waiting for second", "forced second", "waiting for third", "forced third", "tea")
		})
	}
}

// The copy has the same tables as a service whose prefix was changed, so a prefix is not part of a broker's identity.
func TestCopyOfADatabaseRunsWithItsOwnPrefix(t *testing.T) {
	t.Parallel()
	cluster := fakeKafka(t, kfake.ClusterID("shared"))
	shop := newShop(t, cluster+"&prefix=prod-")
	shop.serve("soup", "", "kitchen")
	shop.transport = cluster + "&prefix=preview-"
	shop.serve("pasta", "", "kitchen")
	shop.want("kitchen", "soup", "pasta")
}

func TestTopicMovesToAnotherPrefix(t *testing.T) {
	t.Parallel()
	cluster := fakeKafka(t, kfake.ClusterID("shared"))
	moveTopic(t, cluster+"&prefix=old-", cluster+"&prefix=next-")
}

func TestTopicMovesBetweenTwoKafkaClusters(t *testing.T) {
	t.Parallel()
	moveTopic(t, fakeKafka(t, kfake.ClusterID("old")), fakeKafka(t, kfake.ClusterID("next")))
}

func moveTopic(t *testing.T, old, next string) {
	t.Helper()
	shop := newShop(t, old)
	shop.serve("soup", "", "kitchen")
	shop.leaveWaiting("pasta")
	p := shop.start(fmt.Sprintf("transports: {next: %q}\ntopics: {orders: {transport: next, from: kafka}}", next), "kitchen")
	p.record("salad")
	p.awaitCount("the group has finished the old broker", `SELECT count(*) FROM seambus_routes WHERE progress LIKE '%"passed"%'`, 1)
	p.stop()
	shop.serve("cake", fmt.Sprintf("transports: {next: %q}\ntopics: {orders: {transport: next}}", next), "kitchen")
	shop.transport = "next"
	shop.serve("tea", fmt.Sprintf("transports: {next: %q}", next), "kitchen")
	shop.want("kitchen", "soup", "pasta", "salad", "cake", "tea")
}

func TestBrokerThatConnectsLateIsComparedBeforeTheRelayPublishes(t *testing.T) {
	t.Parallel()
	shop := newShop(t, fakeKafka(t, kfake.ClusterID("old")))
	shop.leaveWaiting("soup")
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer listener.Close()
	refusing := make(chan struct{})
	go func() { // keeps the port while no broker answers on it
		defer close(refusing)
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			conn.Close()
		}
	}()
	shop.transport = "kafka://" + listener.Addr().String() + "?create.partitions=2"
	p := shop.start("")
	p.record("pasta")
	p.awaitCount("the relay has its leases", `SELECT count(*) FROM seambus_outbox_leases WHERE owner = ''`, 0)
	must(t, listener.Close())
	<-refusing
	fakeKafka(t, kfake.ClusterID("next"), kfake.Ports(listener.Addr().(*net.TCPAddr).Port))
	p.awaitProblem(publishedToAnother)
	p.awaitCount("the event waits", `SELECT count(*) FROM seambus_outbox WHERE state <> 3`, 1)
}

// Earlier releases store no ID, and drop it when they rewrite their settings after a rollback.
func TestMissingBrokerIDCountsAsEqualAndIsStoredAgain(t *testing.T) {
	t.Parallel()
	shop := newShop(t, fakeKafka(t, kfake.ClusterID("old")))
	shop.serve("soup", "", "kitchen")
	shop.exec(`UPDATE seambus_outbox_routes SET plan = json_remove(plan, '$.broker_id')`)
	shop.exec(`UPDATE seambus_retentions SET types = json_remove(types, '$.broker_id')`)
	shop.transport = fakeKafka(t, kfake.ClusterID("next"))
	shop.serve("pasta", "", "kitchen")
	p := shop.start("")
	p.awaitCount("the relay has stored the ID", `SELECT count(*) FROM seambus_outbox_routes WHERE plan = '{"broker":"kafka","broker_id":"next"}'`, 1)
	p.awaitCount("the group has stored the ID", `SELECT count(*) FROM seambus_retentions WHERE types LIKE '%"broker":"kafka","broker_id":"next"%'`, 1)
}
