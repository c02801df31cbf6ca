package bustest

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/seambus/seambus/internal/consume"
)

// An event that fails for a few seconds moves from the transport into the inbox, and later events of its
// key follow. The kit treats them as if they still waited on the transport.

// replays has the subscribers that have an inbox.
type replays struct {
	mu   sync.Mutex
	list []*subscriber // is replaced, not changed
}

// WatchReplay implements [consume.ReplayWatcher]. It replaces the replays of this subscription that have
// ended. Until then they stay, because their events still wait.
func (s *subscriber) WatchReplay(topic string, replay consume.Replay) {
	s.topic, s.replay = topic, replay
	r := &s.kit.replays
	r.mu.Lock()
	defer r.mu.Unlock()
	r.list = slices.DeleteFunc(slices.Clone(r.list), func(old *subscriber) bool {
		return old == s || old.closed() && old.topic == topic && old.group == s.group
	})
	r.list = append(r.list, s)
}

func (s *subscriber) closed() bool {
	select {
	case <-s.done:
		return true
	default:
		return false
	}
}

func (r *replays) all() []*subscriber {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.list
}

// left describes the parked events that continue without an operator. It returns an empty string if
// there are none.
func (r *replays) left(ctx context.Context) string {
	for _, s := range r.all() {
		switch n, err := s.replay.Pending(ctx, s.topic); {
		case err != nil && !s.closed(): // a process that has ended may have closed its database
			return fmt.Sprintf("inbox of group %s: %v", s.group, err)
		case n > 0:
			return fmt.Sprintf("%d keys in the inbox of group %s are being handled or waiting for a retry", n, s.group)
		}
	}
	return ""
}

// replayed corrects the list of skipped events when a parked event gets its attempt. An event that has only
// waited behind a retry was not skipped, and its copies were duplicates. The caller holds the journal's lock.
func (j *journal) replayed(e Entry, p *consume.Parked) {
	lane := place{topic: e.Topic, group: e.Group, key: e.Key}
	if p.Revision > 0 || p.Waiting.Failed() {
		j.retrying[lane] = p.Revision == 0
	}
	if !j.retrying[lane] {
		return
	}
	held := func(old Entry) bool { return old.Outcome == consume.Held && old.place() == e.place() }
	if i := slices.IndexFunc(j.skipped, held); i >= 0 && !p.Waiting.Failed() {
		j.skipped = slices.Delete(j.skipped, i, i+1)
	}
	for i := range j.skipped {
		if held(j.skipped[i]) {
			j.skipped[i].Outcome = consume.Duplicate
		}
	}
}
