package memory

import (
	"context"
	"time"

	"github.com/seambus/seambus/transport"
)

// Settings configures the in-process broker. See [transport.Settings].
type Settings struct {
	Strict      string         `config:"strict" enum:"sqs|kafka" doc:"Emulate this broker, as far as a single process can. Default: messages have no size limit, and a running handler never loses its message to another member."`
	Partitions  int            `config:"partitions" min:"1" max:"10000" doc:"Partitions of each topic. Only with strict: kafka."`
	Lease       time.Duration  `config:"lease" min:"1ms" doc:"How long a crashed member's messages wait before they are redelivered to another member."`
	DedupWindow *time.Duration `config:"dedup_window" min:"0s" doc:"Drop a message if one with the same ID was published within this window. Default: 5m with strict: sqs; otherwise no message is dropped."`
	Buffer      int            `config:"buffer" min:"1" doc:"Maximum number of messages waiting for a group. At this limit, publishers block."`
}

// Driver enables this transport in the config file, either as the URL memory:// or as a memory
// block.
func Driver() transport.Settings {
	return &Settings{Partitions: defaultPartitions, Lease: defaultLease, Buffer: defaultBuffer}
}

// Scheme returns "memory".
func (*Settings) Scheme() string { return "memory" }

// Capabilities returns the capabilities of a transport with these settings.
func (s *Settings) Capabilities() transport.Capabilities { return New(s.options()...).Capabilities() }

// Open returns an empty broker.
func (s *Settings) Open(_ context.Context, needs transport.Needs) (transport.Transport, error) {
	return New(append(s.options(), WithUnread(needs.Unread...))...), nil
}

// CreateMissing creates nothing, because the broker exists only while its process runs. See
// [transport.Creator].
func (*Settings) CreateMissing(_ context.Context, needs transport.Needs) error {
	needs.Found("the memory transport runs in the service's own process, so there is nothing to create")
	return nil
}

// Plan returns nothing, because CreateMissing creates nothing. See [transport.Planner].
func (*Settings) Plan(context.Context, transport.Needs) ([]transport.Resource, error) {
	return nil, nil
}

func (s *Settings) options() []Option {
	opts := []Option{WithPartitions(s.Partitions), WithLease(s.Lease), withBuffer(s.Buffer)}
	if s.DedupWindow != nil {
		opts = append(opts, WithDedupWindow(*s.DedupWindow))
	}
	switch s.Strict {
	case "sqs":
		opts = append(opts, WithStrict(SQS))
	case "kafka":
		opts = append(opts, WithStrict(Kafka))
	}
	return opts
}
