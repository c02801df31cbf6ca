package starts_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

const (
	groupWaits = "the group has read the topic from sql"
	relayWaits = "the outbox has published orders to sql"
)

func TestAfterAReplacedTransportEventsWaitForFrom(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		shop := newService(t, d, sqlLink)
		shop.serve("soup", "", "kitchen")
		shop.leaveWaiting("pasta")
		shop.transport = fakeKafka(t)
		for _, dish := range []string{"salad", "cake"} {
			p := shop.start("", "kitchen")
			p.record(dish)
			p.awaitProblem(groupWaits, relayWaits)
			p.stop()
		}
		p := shop.start(fmt.Sprintf("transports: {sql: %q}\ntopics: {orders: {transport: kafka, from: sql}}", sqlLink), "kitchen")
		p.record("tea")
		shop.await("kitchen", "tea")
		p.awaitCount("the group has finished the old broker", `SELECT count(*) FROM seambus_routes WHERE progress LIKE '%"passed"%'`, 1)
		p.stop()
		shop.want("kitchen", "soup", "pasta", "salad", "cake", "tea")
		shop.serve("coffee", "", "kitchen") // the last step
	})
}

func TestCheckWarnsOfAReplacedTransportBeforeItIsDeployed(t *testing.T) {
	t.Parallel()
	shop := newShop(t, sqlLink)
	shop.serve("soup", "", "kitchen")
	for link, want := range map[string]int{sqlLink: 0, "memory": 0, fakeKafka(t): 2} {
		shop.transport = link
		found, err := config.Examine(t.Context(), shop.file("subscriptions: {orders/kitchen: {}}"))
		must(t, err)
		if got := strings.Count(fmt.Sprint(found.Warnings), "previously used a sql broker"); got != want {
			t.Errorf("%s: %d warnings, want %d: %v", link, got, want, found.Warnings)
		}
	}
}

func TestCheckWarnsOfAPublishedTopicWithoutAGroupOnMemory(t *testing.T) {
	t.Parallel()
	shop := newShop(t, "memory")
	wantWarnings := func(lines string, want int) {
		t.Helper()
		found, err := config.Examine(t.Context(), shop.file(lines))
		must(t, err)
		if got := strings.Count(fmt.Sprint(found.Warnings), "no group is known to read"); got != want {
			t.Errorf("%q: %d warnings, want %d: %v", lines, got, want, found.Warnings)
		}
	}
	shop.serve("soup", "unread: [orders]")
	wantWarnings("", 1)
	wantWarnings("unread: [orders]", 0)
	wantWarnings("subscriptions: {orders/kitchen: {}}", 0)
	shop.serve("pasta", "", "kitchen")
	wantWarnings("", 0)
}

func TestReplacedTransportCanBeTakenBackBeforeItHasWorked(t *testing.T) {
	t.Parallel()
	for name, lines := range map[string]string{"one transport": "", "named transports": "transports: {local: memory}"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			shop := newShop(t, sqlLink)
			shop.serve("soup", lines, "kitchen")
			shop.leaveWaiting("pasta")
			shop.transport = fakeKafka(t)
			p := shop.start(lines, "kitchen")
			p.record("salad")
			p.awaitProblem(groupWaits, "the outbox has published")
			p.stop()
			shop.transport = sqlLink
			shop.serve("cake", lines, "kitchen")
			shop.want("kitchen", "soup", "pasta", "salad", "cake")
		})
	}
}

func TestGroupWithAReplacedTransportHandlesNothingOfTheNewBroker(t *testing.T) {
	t.Parallel()
	billing := newShop(t, sqlLink)
	billing.serve("soup", "", "kitchen")
	billing.transport = fakeKafka(t)
	billing.another("newcomer").leaveWaiting("salad")
	p := billing.start("", "kitchen", "witness")
	billing.await("witness", "salad")
	p.awaitProblem(groupWaits)
	p.stop()
	billing.want("kitchen", "soup")
}

func TestDrainedChangeAndItsRollbackEachNeedForce(t *testing.T) {
	t.Parallel()
	shop := newShop(t, sqlLink)
	shop.serve("soup", "", "kitchen")
	shop.transport = fakeKafka(t)
	shop.serve("pasta", "topics: {orders: {transport: kafka, force: true}}", "kitchen")
	shop.serve("salad", "", "kitchen")

	shop.transport = sqlLink
	p := shop.start("", "kitchen")
	p.record("cake")
	p.awaitProblem("the group has read the topic from kafka", "the outbox has published the topic to kafka")
	p.stop()
	shop.serve("tea", "topics: {orders: {transport: sql, force: true}}", "kitchen")
	shop.serve("coffee", "", "kitchen")
	shop.want("kitchen", "soup", "pasta", "salad", "cake", "tea", "coffee")
}

func TestDeploymentsThatLookLikeAReplacedTransportWork(t *testing.T) {
	t.Parallel()
	for name, before := range map[string]func(shop *service){
		"leaving memory": func(shop *service) {
			shop.transport = "memory"
			shop.serve("soup", "", "kitchen")
		},
		"a test on memory in between": func(shop *service) {
			shop.serve("soup", "", "kitchen")
			shop.transport = "memory"
			shop.serve("salad", "", "kitchen")
		},
		"another address": func(shop *service) {
			shop.transport = fakeKafka(shop.t)
			shop.serve("soup", "", "kitchen")
		},
		"another client of Kafka": func(shop *service) {
			shop.transport = "watermill-" + shop.transport
			shop.serve("soup", "", "kitchen")
		},
		"an outbox that has published nothing": func(shop *service) {
			shop.transport = sqlLink
			shop.start("").stop()
		},
		"tables without a broker's kind": func(shop *service) {
			shop.serve("soup", "", "kitchen")
			shop.exec(`DELETE FROM seambus_outbox_routes`)
			shop.exec(`UPDATE seambus_retentions SET types = json_remove(types, '$.broker')`)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			link := fakeKafka(t)
			shop := newShop(t, link)
			before(shop)
			shop.transport = link
			shop.serve("pasta", "", "kitchen")
		})
	}
}

func TestBrokerMayGetAName(t *testing.T) {
	t.Parallel()
	shop := newShop(t, sqlLink)
	shop.serve("soup", "", "kitchen")
	shop.transport = "central"
	shop.serve("pasta", fmt.Sprintf("transports: {central: %q}", sqlLink), "kitchen")
}

func TestServiceWorksWithoutTheRightsToStoreItsBroker(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		shop := newService(t, d, sqlLink)
		var grants []string
		for _, table := range dialecttest.Tables(t, d.Open(t)) {
			if !strings.HasSuffix(table, "_routes") && table != "seambus_retentions" {
				grants = append(grants, "SELECT, INSERT, UPDATE, DELETE ON "+table)
			}
		}
		shop.main = d.Limited(t, grants...)
		shop.serve("soup", "", "kitchen")
	})
}

func TestPublishRefusesAnEventWithAKeyWhileItsTopicMoves(t *testing.T) {
	t.Parallel()
	shop := newShop(t, sqlLink)
	p := shop.start(fmt.Sprintf("transports: {kafka: %q}\ntopics: {orders: {transport: kafka, from: sql}}", fakeKafka(t)), "kitchen")
	if err := p.Bus().Publish(t.Context(), orders, ordered{"", "bread"}, ordered{"7", "soup"}); !strings.Contains(fmt.Sprint(err), "use Record") {
		t.Errorf("got %v, want a refusal", err)
	}
	must(t, p.Bus().Publish(t.Context(), orders, ordered{"", "water"}))
	shop.await("kitchen", "water")
	shop.want("kitchen", "water")
}

func TestGroupThatReturnsToADroppedBrokerWaits(t *testing.T) {
	t.Parallel()
	const lacks = "a producer no longer publishes to sql"
	for name, firstFile := range map[string]string{"one transport": "", "named transports": "transports: {local: memory}"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			shop, kafka := newShop(t, sqlLink), fakeKafka(t)
			both := fmt.Sprintf("transports: {kafka: %q}\ntopics: {orders: {transport: kafka, from: sql}}", kafka)
			moved := fmt.Sprintf("transports: {kafka: %q}\ntopics: {orders: {transport: kafka}}", kafka)
			shop.serve("soup", firstFile, "kitchen")
			p := shop.start(both, "kitchen")
			p.record("pasta")
			p.awaitCount("the group has finished the old broker", `SELECT count(*) FROM seambus_routes WHERE progress LIKE '%"passed"%'`, 1)
			p.stop()
			shop.serve("salad", moved, "kitchen")
			for _, dish := range []string{"cake", "tea"} {
				p = shop.start(firstFile, "kitchen")
				p.awaitProblem(lacks)
				p.stop()
				shop.serve(dish, both, "kitchen") // the remedy
			}
			shop.transport = kafka
			shop.serve("coffee", "", "kitchen") // only the new broker, without a name
			shop.want("kitchen", "soup", "pasta", "salad", "cake", "tea", "coffee")
		})
	}
}
