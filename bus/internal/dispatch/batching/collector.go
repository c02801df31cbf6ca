package batching

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/recent"
)

// largeBatch is the batch size that indicates heavy traffic. Smaller batches with a shared step would
// save too few round trips to be worth waiting for.
const largeBatch = 8

// collector queues events, and starts a batch when it is full or has waited long enough.
type collector struct {
	config Config
	ctx    context.Context              // the parent of each batch's context
	delays *recent.Counter[consume.Key] // how often each event was delayed with its whole batch

	mu        sync.Mutex
	queue     []*item
	timer     *time.Timer // fires after config.Wait
	due       bool        // the queue waits for no more events
	running   int         // batches, not counting overdue ones
	events    int         // in the queue and in running batches
	lastLarge time.Time   // when the latest batch of at least largeBatch events started
	timing    timing
}

// item is an event in a batch.
type item struct {
	msg  *message.Message
	done chan error // receives one result, after which msg belongs to its delivery again
}

// canceled reports whether a lost lease or shutdown has canceled the event's delivery.
func (it *item) canceled() bool { return it.msg.Context().Err() != nil }

func (c *collector) add(msg *message.Message) error {
	ctx, it := msg.Context(), &item{msg, make(chan error, 1)}
	c.enqueue(it)
	defer c.leave()
	select {
	case err := <-it.done:
		return err
	case <-ctx.Done():
	}
	if c.dequeue(it) {
		return context.Cause(ctx)
	}
	return <-it.done
}

func (c *collector) enqueue(it *item) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.queue = append(c.queue, it)
	c.events++
	if len(c.queue) == 1 {
		c.due, c.timer = false, time.AfterFunc(c.config.Wait, c.flush)
	}
	// The inbox replays a key's next event only after this one. So once the queue is as long as the
	// number of replayed keys, waiting for more events would only slow down the replay.
	if state := consume.From(it.msg.Context()); state != nil && state.Parked.Keys > 0 && len(c.queue) >= state.Parked.Keys {
		c.due = true
	}
	c.startBatches()
}

// dequeue removes an event from the queue. It returns false if its batch has already started.
func (c *collector) dequeue(it *item) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.Index(c.queue, it)
	if i < 0 {
		return false
	}
	if c.queue = slices.Delete(c.queue, i, i+1); len(c.queue) == 0 {
		c.timer.Stop()
	}
	return true
}

func (c *collector) leave() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.events--
}

// flush ends the wait for more events.
func (c *collector) flush() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.due = true
	c.startBatches()
}

// release subtracts n from the number of running batches.
func (c *collector) release(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.running -= n
	c.startBatches()
}

// startBatches starts every batch that is ready. The caller holds the lock.
func (c *collector) startBatches() {
	for size := c.timing.batchSize(&c.config, c.events); len(c.queue) > 0 && c.ready(size); {
		n := min(size, len(c.queue))
		batch := c.queue[:n:n]
		if c.queue = c.queue[n:]; len(c.queue) == 0 {
			c.queue = nil
			c.timer.Stop()
		}
		if c.running++; n >= largeBatch {
			c.lastLarge = time.Now()
		}
		go func() {
			defer c.release(1)
			c.handle(batch, false)
		}()
	}
}

// ready reports whether the next batch should start now. The caller holds the lock.
func (c *collector) ready(size int) bool {
	switch {
	case c.timing.slowCalls():
		return c.running < c.config.Concurrency
	case len(c.queue) >= size, c.due && c.running < Pipelined:
		return true
	default:
		return c.config.SharedStep && c.running == 0 && time.Since(c.lastLarge) > 2*c.config.Wait
	}
}

// recordTiming measures a transaction that has just committed.
func (c *collector) recordTiming(run *Run) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.timing.record(run, time.Since(run.began))
}
