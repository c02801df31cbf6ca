package bus_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

// lacking is the memory transport with changed capabilities.
type lacking struct {
	*memory.Transport
	declare func(*transport.Capabilities)
}

func (l lacking) Capabilities() transport.Capabilities {
	caps := l.Transport.Capabilities()
	caps.Name = "limited"
	l.declare(&caps)
	return caps
}

// If a subscription needs something that the transport does not support, Run fails before anything
// starts. The error names the transport, the subscription and a remedy. The test then applies the
// remedy, which must work.
func TestSubscriptionsAreCheckedAgainstTheTransportsCapabilities(t *testing.T) {
	t.Parallel()
	with := func(opts ...bus.SubscribeOption) map[string][]bus.SubscribeOption {
		return map[string][]bus.SubscribeOption{"billing": opts}
	}
	in, err := inbox.New(openDB(t))
	if err != nil {
		t.Fatal(err)
	}
	hours := bus.WithRetry(middleware.RetryPolicy{InitialDelay: 3 * time.Hour, MaxDelay: 3 * time.Hour})
	unordered := func(c *transport.Capabilities) { c.Unordered = true }
	small := func(c *transport.Capabilities) { c.Limits.MessageBytes = 1000 }
	for name, c := range map[string]struct {
		declare func(*transport.Capabilities)
		groups  map[string][]bus.SubscribeOption
		refused []string // texts that the error must contain, besides the transport's name
		remedy  map[string][]bus.SubscribeOption
	}{
		"order": {unordered, with(), []string{"need ordered delivery", "bus.WithAnyOrder"}, with(bus.WithAnyOrder())},
		"order for held keys": {
			unordered, with(bus.WithAnyOrder(), bus.WithInbox(in), bus.WithOnDead(bus.HoldKey)), []string{"blocking a key", "bus.PassKey"},
			with(bus.WithAnyOrder(), bus.WithInbox(in), bus.WithOnDead(bus.PassKey)),
		},
		"delay": {
			func(c *transport.Capabilities) { c.MaxDelay = time.Hour }, with(hours), []string{"3h0m0s", "1h0m0s", "bus.WithInbox"}, with(hours, bus.WithInbox(in)),
		},
		"size":               {small, with(bus.WithLargestEvent(2000)), []string{"2000 bytes", "1000 bytes"}, with(bus.WithLargestEvent(500))},
		"size of attributes": {small, with(bus.WithLargestEvent(1000)), []string{"1000 bytes", "including attributes"}, with()},
		"groups": {
			func(c *transport.Capabilities) { c.Groups = 1 }, map[string][]bus.SubscribeOption{"billing": nil, "stock": nil}, []string{"billing", "stock", "supports 1"}, with(),
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run := func(groups map[string][]bus.SubscribeOption) error {
				b, err := bus.New(lacking{newMemory(t), c.declare})
				if err != nil {
					t.Fatal(err)
				}
				for group, opts := range groups {
					bus.Handle(b, orders(), group, func(context.Context, placed) error { return nil }, append(opts, bus.Ignore[delivered]())...)
				}
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				ended := make(chan error, 1)
				go func() { ended <- b.Run(ctx) }()
				select {
				case err := <-ended:
					return err
				case <-b.Ready():
					cancel()
					return <-ended
				}
			}
			err := run(c.groups)
			if !errors.Is(err, bus.ErrConfig) {
				t.Fatalf("Run = %v, want ErrConfig", err)
			}
			for _, want := range append(c.refused, `"limited"`, "orders") {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("%v\nlacks %s", err, want)
				}
			}
			if err := run(c.remedy); err != nil {
				t.Errorf("the remedy is refused too: %v", err)
			}
		})
	}
}
