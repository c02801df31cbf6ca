package nats

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/seambus/seambus/transport"
)

// countWindow is the largest distance between the positions of partitions that one consumer counts.
// The consumer reads the headers between them.
const countWindow = 2048

// Inspect describes a group by its stored positions; see [transport.Inspector]. It uses one temporary
// consumer at a time, and none for a group that is at the end of the stream.
func (t *Transport) Inspect(ctx context.Context, topic, group string) (transport.GroupState, error) {
	var state transport.GroupState
	g, s, err := t.look(ctx, topic, group)
	if err == nil {
		state.Members = len(g.Members)
		err = s.countOpen(ctx, g, &state)
	}
	if err == nil {
		err = s.countUnread(ctx, g, &state)
	}
	if err != nil {
		return transport.GroupState{Lag: -1, Oldest: -1, Members: -1}, fmt.Errorf("nats: inspect %q as %q: %w", topic, group, err)
	}
	return state, nil
}

// countOpen adds the unfinished messages before the positions to state.
func (s *stream) countOpen(ctx context.Context, g *group, state *transport.GroupState) error {
	var open []uint64
	for _, at := range g.Partitions {
		open = append(open, at.openFrom(s.State.FirstSeq)...)
	}
	if len(open) == 0 {
		return nil
	}
	state.Lag += int64(len(open))
	oldest, err := s.first(ctx, slices.Min(open))
	if oldest != nil {
		state.Oldest = max(state.Oldest, s.TimeStamp.Sub(oldest.Time))
	}
	return err
}

// countUnread adds the messages from the positions on to state.
func (s *stream) countUnread(ctx context.Context, g *group, state *transport.GroupState) error {
	next := make(map[string]uint64)
	for p, at := range g.Partitions {
		next[s.subjects[p]] = at.Next
	}
	rest := slices.SortedFunc(slices.Values(s.subjects), func(a, b string) int { return cmp.Compare(next[a], next[b]) })
	for len(rest) > 0 {
		from, n := next[rest[0]], 1
		for n < len(rest) && next[rest[n]] <= from+countWindow {
			n++
		}
		to := next[rest[n-1]]
		err := s.scan(ctx, rest[:n], from, int(min(to-from+1, pullMessages)), func(msg *fetched) bool {
			if msg.Sequence >= next[msg.Subject] {
				state.Lag++
				state.Oldest = max(state.Oldest, s.TimeStamp.Sub(msg.Time))
			}
			if msg.Sequence >= to { // all later messages are unread too
				state.Lag += int64(msg.pending)
			}
			return msg.Sequence < to
		})
		if err != nil {
			return err
		}
		rest = rest[n:]
	}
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
		at := g.Partitions[p]
		err = s.scan(ctx, s.subjects[p:p+1], at.first(), pullMessages, func(msg *fetched) bool {
			if !at.finished(msg.Sequence) {
				see(decode(&msg.RawStreamMsg).message())
			}
			return true
		})
	}
	if err != nil {
		return fmt.Errorf("nats: peek %q as %q: %w", topic, group, err)
	}
	return nil
}

// look returns a group as a new member would find it.
func (t *Transport) look(ctx context.Context, topic, name string) (*group, *stream, error) {
	if err := errors.Join(checkName("topic", topic), checkName("group", name)); err != nil {
		return nil, nil, err
	}
	g, err := t.entry(topic, name).load(ctx, nil)
	if errors.Is(err, jetstream.ErrBucketNotFound) {
		g = newGroup()
	} else if err != nil {
		return nil, nil, err
	}
	s, err := t.stream(ctx, topic)
	if err == nil {
		err = g.checkEnd(ctx, s, len(g.Members) == 0)
	}
	if err == nil {
		_, err = g.align(s)
	}
	return g, s, err
}

// FindMissing names the topic's stream if it does not exist; see [transport.Finder]. A group's
// consumers are temporary, and its members replace them.
func (t *Transport) FindMissing(ctx context.Context, topic, _ string) (string, error) {
	switch _, err := t.stream(ctx, topic); {
	case errors.Is(err, jetstream.ErrStreamNotFound):
		return "stream " + t.settings.streamName(topic), nil
	case err != nil:
		return "", fmt.Errorf("nats: %w", err)
	}
	return "", nil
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
