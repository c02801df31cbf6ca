package console_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/transport"
)

func TestUsersWithTheRightMoveAWaitingEvent(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.has(s.get(http.StatusOK, "waiting"), "No event is waiting")
	msg := message.NewMessage("a", nil)
	msg.Metadata = message.Metadata{event.MetaID: "a", header.Type: "order.shipped", header.Source: "shop"}
	msg.SetContext(transport.WithDelivery(t.Context(), &transport.Delivery{Topic: "orders", Group: "shipping"}))
	consume.Of(msg).Waiting = &consume.Waiting{Attempts: 3, Last: event.Failure{Class: event.ClassTransient, Reason: "<b>closed"}}
	if _, err := s.Inbox.Delay(msg, 150*time.Minute); err != nil {
		t.Fatal(err)
	}
	s.has(s.get(http.StatusOK, "waiting"), "in 2 hours", "transient: &lt;b&gt;closed", `"Attempts">3</td>`)

	s.User.Changes = false
	if strings.Contains(s.get(http.StatusOK, "event?id=a"), "Try now") {
		t.Error("a reader sees the form")
	}
	s.User.Changes = true
	order := form(s.get(http.StatusOK, "event?id=a"))
	order.Set("action", "try-now")
	s.do(http.StatusBadRequest, http.MethodPost, "move", order) // without a reason
	order.Set("why", "ticket 812")
	s.do(http.StatusOK, http.MethodPost, "move", order)
	s.has(s.get(http.StatusOK, "waiting"), ">now</time>")
	order.Set("action", "give-up")
	s.do(http.StatusOK, http.MethodPost, "move", order)
	s.has(s.get(http.StatusOK, "event?id=a"), "Failed after 3 attempts")
	s.has(s.get(http.StatusOK, "audit"), "try-now", "give-up", "ticket 812")
	s.do(http.StatusOK, http.MethodPost, "move", order) // a double click
	order.Set("submission", "of another tab")
	s.has(s.do(http.StatusConflict, http.MethodPost, "move", order), "no longer waiting")
}
