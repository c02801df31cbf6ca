package watermillkafka

import (
	"context"
	"sync"
	"time"

	"github.com/IBM/sarama"
	"github.com/ThreeDotsLabs/watermill/message"
)

// member takes Watermill's subscriber through a rebalance. By itself the subscriber drops the acks
// of running handlers, and waits without a limit for a message that keeps failing. The group then
// expels it, and two members handle the same key.
//
// Only the interface for tracers gives access to sarama's sessions, so member implements it.
type member struct {
	marshaler marshaler
	grace     time.Duration
	leases    sync.Map // *lease by partition
}

func (*member) WrapConsumer(c sarama.Consumer) sarama.Consumer                            { return c }
func (*member) WrapPartitionConsumer(c sarama.PartitionConsumer) sarama.PartitionConsumer { return c }

func (*member) WrapSyncProducer(_ *sarama.Config, p sarama.SyncProducer) sarama.SyncProducer {
	return p
}

func (m *member) WrapConsumerGroupHandler(h sarama.ConsumerGroupHandler) sarama.ConsumerGroupHandler {
	return handler{h, m}
}

type handler struct {
	sarama.ConsumerGroupHandler
	member *member
}

func (h handler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	l := &lease{ConsumerGroupSession: session}
	l.ctx, l.end = context.WithCancel(context.Background())
	defer l.end()
	defer context.AfterFunc(session.Context(), func() { time.AfterFunc(h.member.grace, l.end) })()
	h.member.leases.Store(claim.Partition(), l)
	return h.ConsumerGroupHandler.ConsumeClaim(l, claim)
}

// lease is the session as the subscriber sees it for one partition. After the real session has
// ended, the lease lasts until the current message is acknowledged, or the grace is over.
type lease struct {
	sarama.ConsumerGroupSession
	ctx     context.Context
	end     context.CancelFunc
	unwatch func() bool // of the current message
}

func (l *lease) Context() context.Context { return l.ctx }

// Unmarshal makes the subscriber give the message up when the lease ends. Only Ack ends its wait.
// This does not reach Kafka, because MarkMessage does nothing after the lease.
func (m *member) Unmarshal(rec *sarama.ConsumerMessage) (*message.Message, error) {
	msg, err := m.marshaler.Unmarshal(rec)
	if found, ok := m.leases.Load(rec.Partition); ok && err == nil {
		l := found.(*lease)
		l.unwatch = context.AfterFunc(l.ctx, func() { msg.Ack() })
	}
	return msg, err
}

func (l *lease) MarkMessage(rec *sarama.ConsumerMessage, metadata string) {
	if l.ctx.Err() != nil {
		return
	}
	l.unwatch()
	l.ConsumerGroupSession.MarkMessage(rec, metadata)
	if l.ConsumerGroupSession.Context().Err() != nil {
		l.end()
	}
}
