// Package nodriver stands in for a transport whose driver is in a service, but not in the command.
// The command can then read the service's file and databases. It learns nothing about the broker.
package nodriver

import (
	"context"
	"fmt"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/transport"
)

// Remedy says how the command gets a driver.
const Remedy = "build the CLI with the driver, see docs/reference/watermill.md#commands"

// Driver makes package config return [Settings] for each transport that no other driver reads,
// unless its name looks misspelled.
func Driver() transport.Settings { return Settings{} }

// Settings has only the transport's name. Its keys in the file are not read.
type Settings struct{ Name string }

// Scheme implements [transport.Settings].
func (s Settings) Scheme() string { return s.Name }

// Open returns an error unless needs is ReadOnly. The transport has no optional method, so its lag,
// its members and its messages are unknown.
func (s Settings) Open(_ context.Context, needs transport.Needs) (transport.Transport, error) {
	err := fmt.Errorf("this command needs the broker, but has no driver for %s: %s", s.Name, Remedy)
	if !needs.ReadOnly {
		return nil, err
	}
	return opaque{s.Name, err}, nil
}

// CreateMissing implements [transport.Creator]. It always returns an error.
func (s Settings) CreateMissing(context.Context, transport.Needs) error {
	return fmt.Errorf("this command has no driver for %s, so it cannot create topics or queues there: use the broker's own tools", s.Name)
}

type opaque struct {
	name    string
	refusal error
}

// Capabilities allows no conclusion: events may still wait on the broker, and in any order.
func (o opaque) Capabilities() transport.Capabilities {
	return transport.Capabilities{Name: o.name, Durable: true, Unordered: true}
}

func (o opaque) Publisher() message.Publisher { return o }

func (o opaque) Publish(string, ...*message.Message) error { return o.refusal }

func (o opaque) Subscriber(transport.SubscriberConfig) (transport.Subscriber, error) {
	return nil, o.refusal
}

func (opaque) Close() error { return nil }
