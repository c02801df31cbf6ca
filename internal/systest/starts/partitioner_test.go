package starts_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
)

const asksForPartitioner = "set partitioner: librdkafka"

// fillLikeLibrdkafka publishes enough keys to hide all earlier records from a sample.
func (s *service) fillLikeLibrdkafka() {
	s.t.Helper()
	monolith := s.another("monolith")
	monolith.transport += "&partitioner=librdkafka"
	p := monolith.start("")
	defer p.stop()
	var events []event.Event
	for n := range 200 {
		events = append(events, ordered{fmt.Sprint("order-", n), "bread"})
	}
	must(s.t, p.Bus().Publish(s.t.Context(), orders, events...))
}

func TestCheckAndStartupAskForThePartitionerOfLibrdkafka(t *testing.T) {
	t.Parallel()
	link := fakeKafka(t)
	shop := newShop(t, link)
	shop.fillLikeLibrdkafka()
	wantQuestion := func(err error) {
		t.Helper()
		if !strings.Contains(fmt.Sprint(err), asksForPartitioner) {
			t.Errorf("got %v, want an error with %q", err, asksForPartitioner)
		}
	}
	const consumer = "subscriptions: {orders/kitchen: {}}"
	_, err := config.Examine(t.Context(), shop.file(consumer))
	must(t, err)

	shop.transport = link + "&required_topics=orders"
	_, err = config.Examine(t.Context(), shop.file(""))
	wantQuestion(err)
	_, err = config.Open(t.Context(), shop.file(""))
	wantQuestion(err)

	shop.transport = link // nothing declares the topic until an event is recorded
	p := shop.start("")
	p.record("soup")
	p.awaitCount("the event has failed", `SELECT count(*) FROM seambus_outbox WHERE last_error LIKE '%`+asksForPartitioner+`%'`, 1)
	p.stop()
	_, err = config.Examine(t.Context(), shop.file(""))
	wantQuestion(err)

	shop.transport = link + "&required_topics=orders&partitioner=librdkafka"
	shop.leaveWaiting("pasta")
}

func TestOutboxThatHasPublishedBesideLibrdkafkaKeepsTheDefault(t *testing.T) {
	t.Parallel()
	shop := newShop(t, fakeKafka(t))
	shop.leaveWaiting("soup")
	for _, declared := range []string{"", "&required_topics=orders"} {
		shop.fillLikeLibrdkafka()
		shop.transport += declared
		_, err := config.Examine(t.Context(), shop.file(""))
		must(t, err)
		shop.leaveWaiting("pasta")
	}
}
