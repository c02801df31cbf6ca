package memory

import (
	"context"
	"time"

	"github.com/seambus/seambus/transport"
)

// Settings are the configuration of a broker in this process. See [transport.Settings].
type Settings struct {
	Strict      string         `config:"strict" enum:"sqs|kafka" doc:"Behave like this broker, as far as one process can. Default: messages have no size limit, and a running handler never loses its message to another member."`
	Partitions  int            `config:"partitions" min:"1" max:"10000" doc:"Partitions of each topic. Only with strict: kafka."`
	Lease       time.Duration  `config:"lease" min:"1ms" doc:"How long messages of a crashed member wait before another member gets them."`
	DedupWindow *time.Duration `config:"dedup_window" min:"0s" doc:"A message is dropped if another one with the same id was published within this time before it. Default: 5m with strict: sqs; otherwise no message is dropped."`
	Buffer      int            `config:"buffer" min:"1" doc:"Maximum number of messages that wait for a group. When this number is reached, publishers wait."`
}

// Driver adds this transport to package config: the URL memory:// and the block memory.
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
