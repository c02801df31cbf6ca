package config_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/configtest"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestAServiceWithAHandlerNeedsAnInboxOrAsksForNone(t *testing.T) {
	t.Parallel()
	own, err := inbox.New(dialecttest.SQLite(t).Open(t))
	noError(t, err)
	for name, c := range map[string]struct {
		line      string
		opts      []config.Option
		ofHandler bus.SubscribeOption
		onlySends bool
		refused   bool
	}{
		"forgotten":                {refused: true},
		"an inbox":                 {line: "inbox: {}"},
		"none in the file":         {line: "inbox: none"},
		"none in a variable":       {opts: []config.Option{config.WithEnvironment([]string{"SEAMBUS_INBOX=none"})}},
		"none in a flag":           {line: "inbox: {}", opts: []config.Option{config.WithSet(config.Set{"inbox=none"})}},
		"the inbox of the program": {opts: []config.Option{config.WithBusOptions(bus.WithInbox(own))}},
		"the inbox of the handler": {ofHandler: bus.WithInbox(own)},
		"no handler":               {onlySends: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			opts := append(c.opts, config.WithDatabase("main", dialecttest.SQLite(t).Open(t)))
			s := configtest.Open(t, "version: 1\ntransport: memory\n"+c.line, opts...)
			if has := s.Inbox() != nil; has != (name == "an inbox") {
				t.Errorf("the stack has an inbox: %t", has)
			}
			if !c.onlySends {
				bus.Handle(s.Bus(), configtest.Orders(), "billing", func(context.Context, configtest.Placed) error { return nil }, c.ofHandler)
			}
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			ended := make(chan error, 1)
			go func() { ended <- s.Run(ctx) }()
			select {
			case <-s.Bus().Ready():
				stop()
				noError(t, <-ended)
				if c.refused {
					t.Error("the service has started")
				}
			case err := <-ended:
				if _, ok := errors.AsType[*config.Error](err); !ok || !c.refused {
					t.Fatal(err)
				}
				configtest.WantAll(t, err.Error(), "inbox: is missing", "orders/billing", "inbox: {}", "inbox: none")
			}
		})
	}
}

func TestCheckWarnsOfSubscriptionsWithoutTheKeyInbox(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]int{"subscriptions: {orders/billing: {}}": 1, "subscriptions: {orders/billing: {}}\ninbox: none": 0, "": 0} {
		cfg, err := configtest.Parse(t, "version: 1\ntransport: memory\n"+text)
		noError(t, err)
		found, err := config.Examine(t.Context(), cfg)
		noError(t, err)
		if len(found.Warnings) != want {
			t.Errorf("%q: got %s, want %d warnings", text, fmt.Sprint(found.Warnings), want)
		}
	}
}
