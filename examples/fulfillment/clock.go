package main

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/examples/fulfillment/report"
	"github.com/seambus/seambus/transport"
)

// maxSamples limits the memory for latencies. When it is reached, the clock drops every second
// sample and then records only half as many.
const maxSamples = 1 << 16

// clock measures the time between the monolith's commit and the service's commit.
type clock struct {
	delivered   atomic.Int64
	interrupted atomic.Int64 // deliveries that failed after their lease was lost

	mu        sync.Mutex
	committed map[string]time.Time
	samples   []time.Duration
	stride    int
	seen      int
}

func newClock() *clock { return &clock{committed: make(map[string]time.Time), stride: 1} }

// commits stores the time just before an event is committed. So the measured time includes the
// monolith's commit.
func (c *clock) commits(id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.committed[id] = time.Now()
}

// watch is middleware outside the service's transaction.
func (c *clock) watch(next message.HandlerFunc) message.HandlerFunc {
	return func(msg *message.Message) ([]*message.Message, error) {
		c.delivered.Add(1)
		ctx := msg.Context() // next may replace it
		out, err := next(msg)
		if err == nil {
			c.applied(msg.UUID)
		} else if errors.Is(context.Cause(ctx), transport.ErrLeaseLost) {
			c.interrupted.Add(1)
		}
		return out, err
	}
}

func (c *clock) applied(id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	at, ok := c.committed[id]
	if !ok {
		return
	}
	delete(c.committed, id)
	if c.seen++; c.seen%c.stride != 0 {
		return
	}
	c.samples = append(c.samples, time.Since(at))
	if len(c.samples) == maxSamples {
		for i := range maxSamples / 2 {
			c.samples[i] = c.samples[2*i]
		}
		c.samples = c.samples[:maxSamples/2]
		c.stride *= 2
	}
}

func (c *clock) latency() report.Latency {
	c.mu.Lock()
	defer c.mu.Unlock()
	return report.Latencies(c.samples)
}
