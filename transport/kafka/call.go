package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/transport"
)

// call is one call of Publish.
type call struct {
	transport *kafkaTransport
	topic     string
	msgs      []*message.Message
	done      chan struct{} // closed when all messages are settled

	info    *topicInfo
	infoErr error // reason if info is nil

	mu       sync.Mutex
	results  []result
	left     int
	failed   map[string]bool // keys with a failed message
	retries  []int           // messages that failed because of another one; they are sent again
	suspects []int           // messages of a batch that the broker refused; each is sent alone
}

func newCall(t *kafkaTransport, topic string, msgs []*message.Message) *call {
	return &call{
		transport: t, topic: t.cfg.names().Topic(topic), msgs: msgs, done: make(chan struct{}),
		results: make([]result, len(msgs)), left: len(msgs),
	}
}

// result is the result of a message. Only the first result counts.
type result struct {
	settled bool
	err     error
}

// chunkSize is the number of messages that are sent together. If a key fails, its messages in later
// chunks are skipped.
const chunkSize = 5_000

// publish sends the messages and waits until all are settled. A message is settled by the broker,
// by the end of its context, or by the timeout.
func (c *call) publish() {
	var last <-chan struct{}
	for _, msg := range c.msgs {
		ctx := msg.Context()
		if ctx.Done() == last { // mostly the same context as before, or one that never ends
			continue
		}
		last = ctx.Done()
		defer context.AfterFunc(ctx, func() { c.abandon(context.Context.Err) })()
	}
	for todo := range slices.Chunk(c.all(), chunkSize) {
		c.publishChunk(todo)
	}
}

// all returns the index of each message.
func (c *call) all() []int {
	all := make([]int, len(c.msgs))
	for i := range all {
		all[i] = i
	}
	return all
}

// backstop is how long a call waits after the delivery timeout. Usually the client enforces that
// timeout itself.
const backstop = 2 * time.Second

// giveUp settles all messages that the broker has not acknowledged in time.
func (c *call) giveUp() {
	late := fmt.Errorf("no acknowledgement within %v: %w", c.transport.cfg.DeliveryTimeout+backstop, transport.ErrUnavailable)
	c.abandon(func(context.Context) error { return late })
}

func (c *call) publishChunk(todo []int) {
	defer time.AfterFunc(c.transport.cfg.DeliveryTimeout+backstop, c.giveUp).Stop()
	for alone := false; len(todo) > 0; {
		if alone {
			c.send(todo[:1], false)
			todo = todo[1:]
		} else {
			c.send(todo, len(c.msgs) == 1)
			todo = nil
		}
		retries, suspects := c.unsettled()
		switch {
		case len(retries) > 0:
			todo = append(retries, todo...)
			slices.Sort(todo)
		case len(suspects) > 0:
			todo, alone = suspects, true
		}
	}
}

// send sends some of the messages in order. It waits until each is settled or must be sent again.
func (c *call) send(which []int, shared bool) {
	t := c.transport
	if shared {
		c.sendShared(which)
		return
	}
	client, err := t.producers.takeExclusive(c.done)
	if client == nil {
		for _, i := range which {
			c.settle(i, err) // no effect if there is no client because all messages are settled
		}
		return
	}
	client.unplaced.reset()
	sending := c.produce(client.Client, client.unplaced, which, (*message.Message).Context)
	interrupted, drop := context.WithCancel(context.Background())
	defer c.onFault(drop)()
	c.await(func() {
		err := t.producers.flush(interrupted, client)
		if errors.Is(err, context.DeadlineExceeded) {
			c.giveUp() // before the client is closed, which would report a closed transport
		}
		t.producers.giveBack(client, err)
		sending.Wait()
	})
}

// sendShared sends the only message of the call.
func (c *call) sendShared(which []int) {
	client, err := c.transport.producers.takeShared()
	if err != nil {
		c.settle(0, err)
		return
	}
	defer client.calls.Done()
	ctx, drop := context.WithCancel(c.msgs[0].Context())
	defer drop()
	sending := c.produce(client.Client, nil, which, func(*message.Message) context.Context { return ctx })
	defer c.onFault(drop)()
	c.await(sending.Wait)
}

// onFault ends the call if the topic gets a new fault before stop is called. The client would try
// until the delivery timeout, and the caller could not serve other topics meanwhile. drop must remove
// the records from the client.
func (c *call) onFault(drop func()) (stop func() bool) {
	calls := context.Background()
	if c.info != nil {
		calls = c.info.calls
	}
	return context.AfterFunc(calls, func() {
		c.abandon(func(context.Context) error { return context.Cause(calls) })
		drop()
	})
}

// produce passes messages to a client in order.
func (c *call) produce(client *kgo.Client, unplaced *unplacedRecords, which []int, contextOf func(*message.Message) context.Context) *sync.WaitGroup {
	amongOthers := unplaced == nil || len(which) > 1
	sending := new(sync.WaitGroup)
	for _, i := range which {
		rec, err := c.prepare(i)
		if err != nil {
			c.settle(i, err)
			continue
		}
		sending.Add(1)
		if unplaced != nil {
			unplaced.add(rec)
		}
		client.Produce(contextOf(c.msgs[i]), rec, func(rec *kgo.Record, err error) {
			c.produced(i, err, amongOthers)
			if unplaced != nil {
				unplaced.remove(rec)
			}
			sending.Done()
		})
	}
	return sending
}

// await waits until wait returns or all messages are settled.
func (c *call) await(wait func()) {
	sent := make(chan struct{})
	go func() {
		wait()
		close(sent)
	}()
	select {
	case <-sent:
	case <-c.done:
	}
}

// prepare returns the record of message i, or an error if the message must not be sent.
func (c *call) prepare(i int) (*kgo.Record, error) {
	if c.skips(i) {
		return nil, transport.ErrSkipped
	}
	msg := c.msgs[i]
	ctx := msg.Context()
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if err := c.transport.Capabilities().Limits.Check(msg); err != nil {
		return nil, err
	}
	info, err := c.known(ctx)
	if err != nil {
		return nil, err
	}
	rec, err := encode(c.topic, msg)
	if err != nil {
		return nil, err
	}
	if n := recordBytes(rec); n > info.maxBytes {
		limit := fmt.Sprintf("record bytes of topic %q", c.topic)
		return nil, &transport.LimitError{ID: msg.UUID, Limit: limit, Max: info.maxBytes, Got: n}
	}
	return rec, info.fault(rec.Key, c.transport.cfg.place())
}

// known returns information about the topic. It asks the broker only once per call, unless the
// context of a message has ended the request.
func (c *call) known(ctx context.Context) (*topicInfo, error) {
	if c.info != nil || c.infoErr != nil {
		return c.info, c.infoErr
	}
	info, err := c.transport.topics.get(ctx, c.topic)
	if err == nil {
		info.published.Store(true)
		err = c.transport.checkPlacement(ctx, c.topic, info)
		if info = c.transport.topics.known(c.topic); err != nil { // the check may have replaced it
			info = nil
		}
	}
	if ctx.Err() == nil {
		c.info, c.infoErr = info, err
	}
	return info, err
}

// skips reports whether message i must not be sent: it is already settled, or its key has failed.
func (c *call) skips(i int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.results[i].settled || c.failed[transport.Key(c.msgs[i])]
}

// produced stores the client's result for message i. If the message may have been in a batch with
// others, a refusal is not final, because the broker may have refused another message of the batch.
func (c *call) produced(i int, err error, amongOthers bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	refused := errors.Is(err, kerr.InvalidRecord) || errors.Is(err, kerr.MessageTooLarge)
	switch {
	case c.results[i].settled:
	case err != nil && cutShort(err, c.msgs[i].Context()):
		c.retries = append(c.retries, i)
	case refused && amongOthers:
		c.suspects = append(c.suspects, i)
	case errors.Is(err, kerr.MessageTooLarge):
		c.settleLocked(i, errors.Join(transport.ErrTooLarge, err))
	case refused:
		c.settleLocked(i, errors.Join(transport.ErrRefused, err))
	case isUnknownTopic(err):
		c.transport.producers.outdated.Store(true)
		c.settleLocked(i, topicUnavailable(err))
	default:
		c.settleLocked(i, classify(err))
	}
}

// cutShort reports whether err was caused by the context of another message: when one context ends,
// the client fails all records that wait for the same partition.
func cutShort(err error, own context.Context) bool {
	return (errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)) && own.Err() == nil
}

// unsettled returns the messages that must be sent again, in order, and clears the lists.
func (c *call) unsettled() (retries, suspects []int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	retries, c.retries = c.retries, nil
	if len(retries) > 0 { // send the suspects too, so that the order within each partition is kept
		retries = append(retries, c.suspects...)
		c.suspects = nil
		return retries, nil
	}
	suspects, c.suspects = c.suspects, nil
	slices.Sort(suspects)
	return nil, suspects
}

func (c *call) settle(i int, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.settleLocked(i, err)
}

func (c *call) settleLocked(i int, err error) {
	v := &c.results[i]
	if v.settled {
		return
	}
	*v = result{settled: true, err: err}
	if key := transport.Key(c.msgs[i]); err != nil && key != "" {
		if c.failed == nil {
			c.failed = make(map[string]bool)
		}
		c.failed[key] = true
	}
	if c.left--; c.left == 0 {
		close(c.done)
	}
}

// abandon settles each unsettled message for which reason returns an error. The broker may still
// accept messages that were already sent.
func (c *call) abandon(reason func(context.Context) error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, msg := range c.msgs {
		if c.results[i].settled {
			continue
		}
		if err := reason(msg.Context()); err != nil {
			c.settleLocked(i, err)
		}
	}
}

// failures returns the messages that were not published.
func (c *call) failures() (failures []transport.Failure) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, v := range c.results {
		if v.err != nil {
			failures = append(failures, transport.Failure{Index: i, ID: c.msgs[i].UUID, Err: v.err})
		}
	}
	return failures
}

// trouble returns the reason why the topic or the broker did not work for this call, or nil. A fault
// of any partition counts, so that calls for other partitions do not hide it.
func (c *call) trouble(failures []transport.Failure) error {
	for _, f := range failures {
		if !transport.Permanent(f.Err) && !errors.Is(f.Err, transport.ErrSkipped) {
			return f.Err
		}
	}
	if c.info == nil {
		return nil
	}
	return c.info.fault(nil, nil)
}
