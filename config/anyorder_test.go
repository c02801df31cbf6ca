package config_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/ThreeDotsLabs/watermill/pubsub/gochannel"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/testkit/configtest"
	"github.com/seambus/seambus/transport/pubsub"
)

func TestFileAloneAllowsATransportWithoutOrder(t *testing.T) {
	t.Parallel()
	unordered := config.WithDrivers(pubsub.NewDriver("channel", func(context.Context, string) (pubsub.Config, error) {
		c := gochannel.NewGoChannel(gochannel.Config{}, nil)
		return pubsub.Config{Publisher: c, Subscriber: func(string, watermill.LoggerAdapter) (message.Subscriber, error) { return c, nil }}, nil
	}))
	const file = "version: 1\ninbox: none\ntransport: channel://here\n"
	for keys, refusal := range map[string]string{
		"":                            "any_order: true",
		"defaults: {any_order: true}": "",
		"subscriptions: {orders/billing: {any_order: true}}": "",
	} {
		s := configtest.Open(t, file+keys, unordered)
		bus.Handle(s.Bus(), configtest.Orders(), "billing", func(context.Context, configtest.Placed) error { return nil })
		err := runUntilReady(t, s)
		if refusal == "" && err != nil {
			t.Errorf("%s: %v", keys, err)
		}
		configtest.WantAll(t, fmt.Sprint(err), refusal)
	}
	_, err := configtest.Parse(t, file+"defaults: {any_order: true}\nsubscriptions: {orders/billing: {any_order: false}}", unordered)
	configtest.WantAll(t, fmt.Sprint(err), "orders/billing.any_order: false cannot undo")
}
