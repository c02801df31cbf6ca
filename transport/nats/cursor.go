package nats

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// pullMessages is how many messages a cursor fetches ahead.
const pullMessages = 256

// cursor reads one partition in order, through a temporary consumer without acknowledgements. It
// replaces a consumer that has lost a message or is silent. Unlike the client's ordered consumer, it
// also moves past the messages of other partitions, so their removal does not look like a loss.
type cursor struct {
	t           *Transport
	stream      *stream
	partition   int
	idle        time.Duration // how long next waits
	headersOnly bool
	seq         uint64 // all messages before it were returned

	consumer jetstream.Consumer
	messages jetstream.MessagesContext
	unwatch  func() bool
	received uint64 // from this consumer
}

// next returns the next message, or nil if none comes for a while. The stream must have reached the
// sequence number last before the call.
func (c *cursor) next(ctx context.Context, last uint64) (*record, error) {
	if c.messages != nil {
		switch r, err := c.pull(); {
		case err == nil:
			c.seq = r.seq + 1
			return r, nil
		case !errors.Is(err, natsgo.ErrTimeout):
			c.close()
			return nil, cmp.Or(ctx.Err(), err)
		case last < c.seq:
			return nil, nil
		}
	}
	raw, err := c.stream.stored(ctx, c.partition, c.seq)
	if err != nil {
		return nil, err
	}
	var r *record
	seq := max(c.seq, last+1)
	if raw != nil {
		c.close() // the consumer should have sent it
		r, seq = decode(raw), raw.Sequence+1
	}
	if c.messages == nil {
		if err := c.open(ctx, seq); err != nil {
			return nil, err
		}
	}
	c.seq = seq
	return r, nil
}

func (c *cursor) pull() (*record, error) {
	for {
		msg, err := c.messages.Next(jetstream.NextMaxWait(c.idle))
		if err != nil {
			return nil, err
		}
		meta, err := msg.Metadata()
		if err != nil {
			return nil, err
		}
		if c.received++; meta.Sequence.Consumer != c.received {
			return nil, fmt.Errorf("the consumer sent its message %d, want %d", meta.Sequence.Consumer, c.received)
		}
		if meta.Sequence.Stream >= c.seq { // a replica that is behind may begin earlier
			return decode(&jetstream.RawStreamMsg{Sequence: meta.Sequence.Stream, Time: meta.Timestamp, Header: msg.Headers(), Data: msg.Data()}), nil
		}
	}
}

// open starts a consumer that stops when ctx ends.
func (c *cursor) open(ctx context.Context, seq uint64) (err error) {
	if c.consumer, err = c.stream.consumer(ctx, c.partition, seq, c.headersOnly); err != nil {
		return err
	}
	const subjects = 4096 // they count against the limit of a pull, but not against max_payload
	c.messages, err = c.consumer.Messages(jetstream.PullMaxMessagesWithBytesLimit(pullMessages, int(c.t.conn.MaxPayload())+subjects))
	if err != nil {
		return err
	}
	c.received, c.unwatch = 0, context.AfterFunc(ctx, c.messages.Stop)
	return nil
}

func (c *cursor) close() {
	if c.messages != nil {
		c.unwatch()
		c.messages.Stop()
		c.stream.discard(c.consumer)
		c.messages = nil
	}
}

// consumer creates a temporary consumer of a partition.
func (s *stream) consumer(ctx context.Context, p int, seq uint64, headersOnly bool) (jetstream.Consumer, error) {
	return s.api.CreateConsumer(ctx, jetstream.ConsumerConfig{
		FilterSubject: s.subjects[p], DeliverPolicy: jetstream.DeliverByStartSequencePolicy, OptStartSeq: seq, HeadersOnly: headersOnly,
		AckPolicy: jetstream.AckNonePolicy, MemoryStorage: true, Replicas: 1, InactiveThreshold: time.Minute,
	})
}

func (s *stream) discard(c jetstream.Consumer) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = s.api.DeleteConsumer(ctx, c.CachedInfo().Name) // otherwise the server deletes it after InactiveThreshold
}
