package config_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/transport/memory"
)

type mailed struct{}

func (mailed) EventType() string    { return "mailed" }
func (mailed) PartitionKey() string { return "" }

// No command judges a retired group, so it must not run.
func TestARetiredSubscriptionIsRefusedIfItWouldRun(t *testing.T) {
	t.Parallel()
	const file = "version: 1\ntransport: memory\nretired: [mails/old]\n"
	for text, want := range map[string]string{
		file + "subscriptions: {mails/old: {}}": "is also under subscriptions",
		strings.Replace(file, "mails/", "", 1):  "write topic/group",
	} {
		if _, err := config.Parse("test.yaml", []byte(text), config.WithDrivers(memory.Driver)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	cfg, err := config.Parse("test.yaml", []byte(file), config.WithDrivers(memory.Driver))
	if err != nil {
		t.Fatal(err)
	}
	stack, err := config.Open(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	bus.Handle(stack.Bus(), event.NewTopic("mails", mailed{}), "old", func(context.Context, mailed) error { return nil })
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := stack.Run(ended); !strings.Contains(fmt.Sprint(err), "is handled by this program") {
		t.Errorf("Run returned %v", err)
	}
}
