package memory

import (
	"context"
	"sync/atomic"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/delivery"
)

// yielding is the source of a queue without partitions. It takes no messages while its process is on standby.
type yielding struct {
	delivery.Source
	release func()                          // gives back the messages that no worker has taken
	standby atomic.Pointer[context.Context] // of the latest standby
}

func yieldOnStandby(sub *delivery.Subscription, from delivery.Source, release func()) delivery.Source {
	y := &yielding{Source: from, release: release}
	sub.OnStop(release)
	sub.OnStandby(func(ctx context.Context) {
		y.standby.Store(&ctx)
		sub.ReturnWaiting(ctx, release)
	})
	return y
}

func (y *yielding) Next(ctx context.Context) (delivery.Claim, error) {
	for {
		if standby := y.standby.Load(); standby != nil && (*standby).Err() == nil {
			y.release()         // an ack may have made the next message of its key wait
			<-(*standby).Done() // it also ends with ctx
		}
		c, err := y.Source.Next(ctx)
		if standby := y.standby.Load(); err != nil || standby == nil || (*standby).Err() != nil {
			return c, err
		}
		if c.Begin() { // the worker was waiting when the standby began
			c.Return(transport.ErrShutdown)
		}
	}
}

// standBy gives the partitions of c to the members that work, and takes them back when ctx ends.
func (q *partitionLog) standBy(ctx context.Context, c *consumer) {
	q.setStandby(c, true, false)
	if c.sub.AwaitOthers(ctx, func(context.Context) (bool, error) { return q.anyWorks(), nil }) {
		q.setStandby(c, true, true)
	}
	if <-ctx.Done(); c.sub.Receives() {
		q.setStandby(c, false, false)
	}
}

func (q *partitionLog) setStandby(c *consumer, on, handedOver bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	c.standby = on
	c.handedOver = handedOver
	q.balance()
}

func (q *partitionLog) anyWorks() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, c := range q.members {
		if !c.standby && !c.stops {
			return true
		}
	}
	return false
}
