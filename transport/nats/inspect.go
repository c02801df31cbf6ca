package nats

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"github.com/seambus/seambus/transport"
)

// countWindow is the largest distance between the positions of partitions that one consumer reads.
// The consumer reads the headers between them, with one request.
const countWindow = 2048

// maxCounters limits the consumers and subscriptions of one count, because new owners of partitions need them too.
const maxCounters = 4

// Inspect describes a group by its stored positions; see [transport.Inspector]. It uses a temporary
// consumer for each set of partitions whose positions are near each other, and none for a group that
// is at the end of the stream. It uses four at a time, or one if max_consumers is reached.
func (t *natsTransport) Inspect(ctx context.Context, topic, group string) (transport.GroupState, error) {
	var state transport.GroupState
	g, s, err := t.look(ctx, topic, group)
	if err == nil {
		state, err = s.count(ctx, g, maxCounters)
		if hasCode(err, tooManyConsumers) {
			state, err = s.count(ctx, g, 1)
		}
	}
	if err != nil {
		return transport.GroupState{Lag: -1, Oldest: -1, Members: -1}, fmt.Errorf("nats: inspect %q as %q: %w", topic, group, err)
	}
	return state, nil
}

// count uses up to atOnce consumers at a time. Each costs three round trips.
func (s *stream) count(ctx context.Context, g *group, atOnce int) (transport.GroupState, error) {
	windows := s.windows(g, func(at position) uint64 { return at.Next })
	if len(windows) > 1 { // each scan would otherwise search for the ends
		if _, err := s.lastOf(ctx, windows[0].subjects); err != nil {
			return transport.GroupState{}, err
		}
	}
	parts := make([]transport.GroupState, len(windows)+1)
	var counting errgroup.Group
	counting.SetLimit(atOnce)
	counting.Go(func() error { return new(*s).countOpen(ctx, g, &parts[len(windows)]) })
	for i, w := range windows {
		counting.Go(func() error { return new(*s).countUnread(ctx, w, &parts[i]) })
	}
	err := counting.Wait()
	state := transport.GroupState{Members: len(g.Members)}
	for _, part := range parts {
		state.Lag += part.Lag
		state.Oldest = max(state.Oldest, part.Oldest)
	}
	return state, err
}

// window has the partitions that one consumer reads.
type window struct {
	subjects  []string
	positions map[string]position // by subject
	from, to  uint64              // the lowest and the highest start
}

// windows divides the partitions of g, so that the starts in each window are at most countWindow apart.
func (s *stream) windows(g *group, start func(position) uint64) (all []window) {
	positions := make(map[string]position)
	for p, at := range g.Partitions {
		positions[s.subjects[p]] = at.position
	}
	byStart := func(a, b string) int { return cmp.Compare(start(positions[a]), start(positions[b])) }
	for _, subject := range slices.SortedFunc(slices.Values(s.subjects), byStart) {
		seq := start(positions[subject])
		if len(all) == 0 || seq > all[len(all)-1].from+countWindow {
			all = append(all, window{positions: positions, from: seq})
		}
		w := &all[len(all)-1]
		w.subjects, w.to = append(w.subjects, subject), seq
	}
	return all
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

// countUnread adds the messages from the positions of w on to state.
func (s *stream) countUnread(ctx context.Context, w window, state *transport.GroupState) error {
	return s.scan(ctx, w.subjects, w.from, int(min(w.to-w.from+1, countWindow)), func(msg *fetched) bool {
		if msg.Sequence >= w.positions[msg.Subject].Next {
			state.Lag++
			state.Oldest = max(state.Oldest, s.TimeStamp.Sub(msg.Time))
		}
		if msg.Sequence >= w.to { // all later messages are unread too
			state.Lag += int64(msg.pending)
		}
		return msg.Sequence < w.to
	})
}

// Members returns the ids of a group's live members, which end with their labels; see [delivery.Subscription.Label].
func (t *natsTransport) Members(ctx context.Context, topic, group string) ([]string, error) {
	g, _, err := t.look(ctx, topic, group)
	if err != nil {
		return nil, fmt.Errorf("nats: list the members of %q: %w", group, t.reach(err))
	}
	return slices.Collect(maps.Keys(g.Members)), nil
}

// SessionTimeout returns how long a killed member stays in its group.
func (t *natsTransport) SessionTimeout() time.Duration { return t.settings.Lease }

// Lag returns the number of messages that a group has not finished; see [transport.Lagger].
func (t *natsTransport) Lag(ctx context.Context, topic, group string) (int64, error) {
	state, err := t.Inspect(ctx, topic, group)
	return state.Lag, err
}

// Peek passes a group's unfinished messages to see; see [transport.Peeker].
func (t *natsTransport) Peek(ctx context.Context, topic, group string, see func(*message.Message)) error {
	g, s, err := t.look(ctx, topic, group)
	if err == nil {
		err = s.peek(ctx, g, see)
	}
	if err != nil {
		return fmt.Errorf("nats: peek %q as %q: %w", topic, group, err)
	}
	return nil
}

func (s *stream) peek(ctx context.Context, g *group, see func(*message.Message)) error {
	for _, w := range s.windows(g, position.first) {
		err := s.scan(ctx, w.subjects, w.from, countWindow, func(msg *fetched) bool {
			if !w.positions[msg.Subject].finished(msg.Sequence) {
				see(decode(&msg.RawStreamMsg).message())
			}
			return true
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// look returns a group as a new member would find it.
func (t *natsTransport) look(ctx context.Context, topic, name string) (*group, *stream, error) {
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
func (t *natsTransport) FindMissing(ctx context.Context, topic, _ string) (string, error) {
	switch _, err := t.stream(ctx, topic); {
	case errors.Is(err, jetstream.ErrStreamNotFound):
		return "stream " + t.settings.streamName(topic), nil
	case err != nil:
		return "", fmt.Errorf("nats: %w", err)
	}
	return "", nil
}

// Retention returns the max_age of a topic's stream; see [transport.Retainer].
func (t *natsTransport) Retention(ctx context.Context, topic string) (time.Duration, error) {
	s, err := t.stream(ctx, topic)
	if err != nil {
		return 0, fmt.Errorf("nats: %w", err)
	}
	if s.Config.MaxAge == 0 {
		return -1, nil
	}
	return s.Config.MaxAge, nil
}
