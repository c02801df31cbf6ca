// Package wirecheck checks that google/wire can build a program from the provider sets of
// config/wireset. Its test runs the generated code.
package wirecheck

import (
	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// Parts are the values that the generated functions return.
type Parts struct {
	Transport transport.Transport
	Outbox    *outbox.Outbox
	Inbox     *inbox.Inbox
	Bus       *bus.Bus
}

func outboxOf(s *config.Stack) *outbox.Outbox { return s.Outbox("default") }
