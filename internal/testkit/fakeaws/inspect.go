package fakeaws

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

// MustCreate creates a queue with these additional attributes. Its name says whether it is FIFO.
func (b *Broker) MustCreate(name string, attrs map[string]string) {
	all := map[string]string{"FifoQueue": "true"}
	if !strings.HasSuffix(name, ".fifo") {
		delete(all, "FifoQueue")
	}
	maps.Copy(all, attrs)
	if _, err := b.CreateQueue(context.Background(), &sqs.CreateQueueInput{QueueName: &name, Attributes: all}); err != nil {
		panic(fmt.Sprintf("fakeaws: %v", err))
	}
}

// Delete deletes a queue. Its name is free again after a minute.
func (b *Broker) Delete(name string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if q := b.queues[name]; q != nil {
		b.deleteQueue(q)
	}
}

// Queues returns the names of all queues, sorted.
func (b *Broker) Queues() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Sorted(maps.Keys(b.queues))
}

// Attributes returns a queue's attributes.
func (b *Broker) Attributes(name string) map[string]string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if q := b.queues[name]; q != nil {
		return maps.Clone(q.attrs.now())
	}
	return nil
}

// SetAttribute sets a queue's attribute to anything, at once.
func (b *Broker) SetAttribute(name, attribute, value string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.queues[name].attrs.now()[attribute] = value
}

// messagesOf returns the current messages of a queue, if it exists.
func (b *Broker) messagesOf(name string) []*message {
	q := b.queues[name]
	if q == nil {
		return nil
	}
	b.advance(q)
	return q.messages
}

// Left returns the messages in a queue in order, each by its UUID or body.
func (b *Broker) Left(name string) []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	var left []string
	for _, m := range b.messagesOf(name) {
		left = append(left, m.text())
	}
	return left
}

// Invisible returns for how long a message stays invisible.
func (b *Broker) Invisible(name, text string) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, m := range b.messagesOf(name) {
		if m.text() == text && m.receipt != "" {
			return time.Until(m.visible)
		}
	}
	return 0
}

// Expire ends the lease of a message in every queue whose name contains part. text is the message's
// UUID or body. Expire reports whether such a message was in flight.
func (b *Broker) Expire(part, text string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	found := false
	for name, q := range b.queues {
		for _, m := range b.messagesOf(name) {
			if strings.Contains(name, part) && m.text() == text && m.receipt != "" {
				q.show(m)
				found = true
			}
		}
	}
	return found
}

// Steal gives a message to another consumer, as if its lease had ended. text is the message's UUID
// or body. Steal reports whether there was such a message.
func (b *Broker) Steal(name, text string, visibility time.Duration) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, m := range b.messagesOf(name) {
		if q := b.queues[name]; m.text() == text {
			q.show(m)
			b.hide(q, m, visibility)
			q.wake() // polls must learn the new time
			return true
		}
	}
	return false
}
