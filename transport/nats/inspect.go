package nats

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/seambus/seambus/transport"
)

// Inspect describes a group by its stored positions; see [transport.Inspector]. It counts with a
// temporary consumer for each partition that is behind.
func (t *Transport) Inspect(ctx context.Context, topic, group string) (transport.GroupState, error) {
	var state transport.GroupState
	g, s, err := t.look(ctx, topic, group)
	for p := 0; err == nil && p < len(g.Partitions); p++ {
		err = s.count(ctx, p, g.Partitions[p].position, &state)
	}
	if err != nil {
		return transport.GroupState{Lag: -1, Oldest: -1, Members: -1}, fmt.Errorf("nats: inspect %q as %q: %w", topic, group, err)
	}
	state.Members = len(g.Members)
	return state, nil
}

// count adds the unfinished messages of a partition to state.
func (s *stream) count(ctx context.Context, p int, at position, state *transport.GroupState) error {
	if at.Open = at.openFrom(s.State.FirstSeq); at.first() > s.State.LastSeq {
		return nil
	}
	oldest, err := s.stored(ctx, p, at.first())
	if oldest == nil {
		return err
	}
	c, err := s.consumer(ctx, p, at.Next, true)
	if err != nil {
		return err
	}
	s.discard(c)
	state.Lag += int64(len(at.Open)) + int64(c.CachedInfo().NumPending)
	state.Oldest = max(state.Oldest, s.TimeStamp.Sub(oldest.Time))
	return nil
}

// Lag returns the number of messages that a group has not finished; see [transport.Lagger].
func (t *Transport) Lag(ctx context.Context, topic, group string) (int64, error) {
	state, err := t.Inspect(ctx, topic, group)
	return state.Lag, err
}

// Peek passes a group's unfinished messages to see; see [transport.Peeker].
func (t *Transport) Peek(ctx context.Context, topic, group string, see func(*message.Message)) error {
	g, s, err := t.look(ctx, topic, group)
	for p := 0; err == nil && p < len(g.Partitions); p++ {
		err = t.peek(ctx, s, p, g.Partitions[p].position, see)
	}
	if err != nil {
		return fmt.Errorf("nats: peek %q as %q: %w", topic, group, err)
	}
	return nil
}

func (t *Transport) peek(ctx context.Context, s *stream, p int, at position, see func(*message.Message)) error {
	last, err := s.api.GetLastMsgForSubject(ctx, s.subjects[p])
	if errors.Is(err, jetstream.ErrMsgNotFound) {
		return nil
	}
	c := &cursor{t: t, stream: s, partition: p, seq: at.first(), idle: time.Second, headersOnly: true}
	defer c.close()
	for err == nil && c.seq <= last.Sequence {
		var r *record
		if r, err = c.next(ctx, last.Sequence); r != nil && !at.finished(r.seq) {
			see(r.message())
		}
	}
	return err
}

// look returns a group as a new member would find it.
func (t *Transport) look(ctx context.Context, topic, name string) (*group, *stream, error) {
	if err := errors.Join(checkName("topic", topic), checkName("group", name)); err != nil {
		return nil, nil, err
	}
	g := new(group)
	kv, err := t.bucket(ctx)
	if err == nil {
		g, err = loadGroup(ctx, kv, t.settings.groupKey(topic, name))
	}
	if err != nil && !errors.Is(err, jetstream.ErrBucketNotFound) {
		return nil, nil, err
	}
	s, err := t.stream(ctx, topic)
	if err == nil {
		_, err = g.align(s)
	}
	return g, s, err
}

// Retention returns the max_age of a topic's stream; see [transport.Retainer].
func (t *Transport) Retention(ctx context.Context, topic string) (time.Duration, error) {
	s, err := t.stream(ctx, topic)
	if err != nil {
		return 0, fmt.Errorf("nats: %w", err)
	}
	if s.Config.MaxAge == 0 {
		return -1, nil
	}
	return s.Config.MaxAge, nil
}
