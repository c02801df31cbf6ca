package withbrokers_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/sqs"
)

// A program's list of options may contain nil. No constructor panics because of it.
func TestNilOptionsAreIgnored(t *testing.T) {
	t.Parallel()
	kit := bustest.New(t, nil)
	m := memory.New(nil)
	_, ofOutbox := outbox.New(kit.DB(), m, nil)
	_, ofInbox := inbox.New(kit.DB(), nil)
	_, ofBus := bus.New(m, nil, bus.WithSubscription("orders", "billing", nil))
	_, ofConfig := config.Parse("seambus.yaml", []byte("version: 1\ntransport: memory\n"), nil, config.WithEnvironment(nil))
	if err := errors.Join(ofOutbox, ofInbox, ofBus, ofConfig, m.Close()); err != nil {
		t.Error(err)
	}
	if _, err := sqs.New(nil, nil, sqs.WithFanout(nil)); err == nil || !strings.Contains(err.Error(), "client is nil") ||
		!strings.Contains(err.Error(), "client of WithFanout is nil") {
		t.Errorf("sqs.New = %v", err)
	}
	failing := func(*message.Message) ([]*message.Message, error) { return nil, errors.New("no") }
	handler := middleware.Trace(nil)(middleware.DeadLetter(nil)(failing))
	msg := message.NewMessage("1", nil)
	msg.SetContext(transport.WithDelivery(t.Context(), &transport.Delivery{})) // so that the broker waits, not the middleware
	if _, err := handler(msg); err == nil {
		t.Error("an event was given up without a store")
	}
}
