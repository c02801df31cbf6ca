package console_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/transport"
)

func TestStaleEventsAreShownApartFromDeadLetters(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for _, e := range []event.Envelope{{ID: "newest", Version: 2}, {ID: "late", Version: 1}} {
		e.Source, e.Type, e.PartitionKey, e.HasVersion = "shop", "order.shipped", "41", true
		msg := e.Message()
		msg.SetContext(transport.WithDelivery(t.Context(), &transport.Delivery{Topic: "orders", Group: "shipping"}))
		if _, err := s.Inbox.Middleware("")(func(*message.Message) ([]*message.Message, error) { return nil, nil })(msg); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := s.DB.Exec(`DELETE FROM seambus_inbox`); err != nil { // ids are kept for a shorter time
		t.Fatal(err)
	}
	overview := s.get(http.StatusOK, "./")
	if s.has(overview, `href="stale?s=&amp;group=shipping"`); strings.Contains(overview, "No problems") {
		t.Error("the overview sees no problem")
	}
	s.has(s.get(http.StatusOK, "dead"), "No dead letters")
	for _, page := range []string{"stale?s=&group=shipping", "event?id=late", "key?key=41"} {
		s.has(s.get(http.StatusOK, page), "late", "version 1 came after version 2")
	}
	s.has(s.get(http.StatusOK, "event?id=late"), "Headers")
}
