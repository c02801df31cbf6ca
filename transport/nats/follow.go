package nats

import (
	"context"
	"fmt"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
)

// followIdle is how long one request of a follower waits for a message.
const followIdle = time.Second

// Follow reads the messages from the end of the topic's stream on, for `seambus tail`. Like Peek it uses a
// temporary consumer, which stop deletes.
func (t *natsTransport) Follow(ctx context.Context, topic string) (next func(context.Context) ([]*message.Message, bool, error), stop func(), err error) {
	f := &follower{transport: t, topic: topic}
	s, err := t.stream(ctx, topic)
	if err != nil {
		return nil, nil, f.failed(err)
	}
	f.cursor = s.cursor(s.subjects, s.State.LastSeq+1, pullMessages, followIdle)
	return f.read, f.cursor.close, nil
}

// follower is one call of Follow.
type follower struct {
	transport *natsTransport
	topic     string
	cursor    *cursor
	failures  int // of consumers, in a row
}

func (f *follower) read(ctx context.Context) (messages []*message.Message, missed bool, _ error) {
	for c := f.cursor; len(messages) < pullMessages; {
		want := c.seq
		msg, err := c.next(ctx, c.stream.State.LastSeq)
		if err != nil {
			lost, err := f.restart(ctx, err)
			return messages, missed || lost, err
		}
		f.failures = 0
		if msg == nil {
			break
		}
		missed = missed || msg.Sequence > want // the cursor reads all subjects, so it skips no number
		messages = append(messages, decode(&msg.RawStreamMsg).message())
		if msg.pending == 0 {
			break
		}
	}
	return messages, missed, nil
}

// restart prepares the cursor for a new consumer. lost is true if the stream does not have its position any more.
func (f *follower) restart(ctx context.Context, cause error) (lost bool, _ error) {
	f.failures++
	if f.failures == scanTries || ctx.Err() != nil {
		return false, f.failed(cause)
	}
	s, err := f.transport.stream(ctx, f.topic)
	if err != nil {
		return false, f.failed(err)
	}
	from := min(max(f.cursor.seq, s.State.FirstSeq), s.State.LastSeq+1)
	lost = from != f.cursor.seq
	f.cursor.stream, f.cursor.seq = s, from
	return lost, nil
}

func (f *follower) failed(err error) error { return fmt.Errorf("nats: follow %q: %w", f.topic, err) }
