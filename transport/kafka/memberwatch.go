package kafka

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// watchStreams checks each topic of the member. The client repeats failed fetches without an error,
// so a topic that cannot be read would look like one without new records.
func (m *member) watchStreams(ctx context.Context) {
	t := m.transport
	var checking sync.WaitGroup
	defer checking.Wait()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, st := range m.streams {
		checking.Go(func() {
			done := t.board.Try(t.cfg.ownTopic(st.topic), t.cfg.ownGroup(m.group), "read")
			done(cmp.Or(st.check(ctx), m.refusing(st.topic), m.refusing("")))
		})
	}
}

// check asks the leaders of the member's partitions where their logs start.
func (st *stream) check(ctx context.Context) error {
	m := st.member
	info := m.transport.topics.known(st.topic)
	if _, absent := info.absent[wholeTopic]; absent {
		return cmp.Or[error](info.faults[wholeTopic], kerr.UnknownTopicOrPartition)
	}
	st.follow(info)
	parts := st.assignments()
	if len(parts) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	starts, err := kadm.NewClient(m.transport.client).ListStartOffsets(ctx, st.topic)
	polling := len(m.full()) == 0
	var failed error
	for _, a := range parts {
		if start, ok := starts.Lookup(st.topic, a.number); ok && start.Err == nil {
			a.logStartsAt(start.Offset, polling)
		} else {
			failed = fmt.Errorf("the leader of partition %d does not answer: %w", a.number, cmp.Or[error](start.Err, err, kerr.LeaderNotAvailable))
		}
	}
	return failed
}

// refusing returns the topic's refusal if the client still repeats it.
func (m *member) refusing(topic string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if r := m.refusals[topic]; time.Since(r.at) < refusalLasts/2 {
		return r.err
	}
	return nil
}

func (m *member) lost(topic string, err error) {
	m.transport.board.Lost(m.transport.cfg.ownTopic(topic), m.transport.cfg.ownGroup(m.group), err)
}

// subscribed returns the stream of topic, or nil.
func (m *member) subscribed(topic string) *stream {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.streams[topic]
}

func (st *stream) assignments() []*assignment {
	return slices.DeleteFunc(st.member.assignments(nil), func(a *assignment) bool { return a.stream != st })
}
