package nats

import (
	"context"
	"errors"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// A cursor replaces a consumer that is late by leastPatience. It doubles this time for each silent
// one, because the link may only be slow.
const (
	leastPatience = 2 * time.Second
	mostDoublings = 4
)

var errBehind = errors.New("the consumer did not deliver a message that is in the stream")

// cursor reads some subjects of a stream in order. It replaces a consumer that has lost a message,
// is silent, or is on a node that lags.
//
// Only consumers read a stream. The request for a single message is answered in base64, which can
// exceed max_payload. A leaf node then closes its connection to the hub, for all of its clients.
type cursor struct {
	stream *stream
	config jetstream.ConsumerConfig // the filter, and what to send
	batch  int                      // messages to fetch ahead
	idle   time.Duration            // how long next waits
	seq    uint64                   // all messages before it were returned

	consumer  *consumer
	doublings int
	stuck     time.Duration // how long the consumer has owed a message or its first answer
}

// cursor returns a cursor that begins at seq.
func (s *stream) cursor(subjects []string, seq uint64, batch int, idle time.Duration) *cursor {
	c := &cursor{stream: s, batch: batch, idle: idle, seq: max(seq, 1)}
	c.config.DeliverPolicy = jetstream.DeliverByStartSequencePolicy
	if len(subjects) == 1 {
		c.config.FilterSubject = subjects[0]
	} else {
		c.config.FilterSubjects = subjects
	}
	return c
}

// next returns the next message, or nil if none comes for a while. The caller knows that the subjects
// have a message with the sequence number known. After an error, the next call uses a new consumer.
func (c *cursor) next(ctx context.Context, known uint64) (msg *fetched, err error) {
	if c.consumer == nil {
		if c.config.DeliverPolicy == jetstream.DeliverByStartSequencePolicy {
			c.config.OptStartSeq = c.seq
		}
		if c.consumer, err = c.stream.consumer(ctx, c.config); err != nil {
			return nil, err
		}
		c.stuck = 0
	}
	patience := leastPatience << c.doublings
	msg, err = c.consumer.next(ctx, c.batch, c.idle, patience)
	switch {
	case errors.Is(err, errSilent):
		c.doublings = min(c.doublings+1, mostDoublings)
	case err != nil:
	case msg != nil && msg.Sequence < c.seq: // a replica that is behind may begin earlier
		return nil, nil
	case msg != nil:
		c.seq = msg.Sequence + 1
		c.stuck = 0
	case c.consumer.answered && c.seq > known:
		c.stuck = 0
		c.doublings = 0
	default:
		c.stuck += c.idle
		if c.stuck >= patience {
			err = errBehind
		}
	}
	if err != nil {
		c.close()
	}
	return msg, err
}

func (c *cursor) close() {
	if c.consumer != nil {
		c.consumer.close()
		c.consumer = nil
	}
}
