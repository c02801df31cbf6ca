package outbox

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"maps"
	"slices"
	"sync"
	"time"

	store "github.com/seambus/seambus/internal/store/outboxstore"
)

// ErrUnpublished is returned by RunWith of a seambus.App or a config.Stack when a batch job has
// succeeded, but some of its events were not published within drain_timeout. The job's data and
// events are committed, and the next relay that runs on the outbox publishes them. Do not rerun
// the job, because it would record its events again.
var ErrUnpublished = errors.New("the job's events are committed, but not all of them are published")

// maxTracked limits the memory of a [recordedSet] to about 1 MiB.
const maxTracked = 100_000

// recordedSet tracks which events this process has recorded, so that a batch job can wait for them
// without also waiting for the backlog of other processes. Counting would not work: transactions
// roll back, and the relay of another process may publish the rows.
type recordedSet struct {
	mu     sync.Mutex
	since  time.Time // just before the first event
	topics map[string]bool
	hashes []uint64 // of topic and ID; nil after more than maxTracked events
	count  int
}

var recordedSeed = maphash.MakeSeed()

func hashOfEvent(topic, id string) uint64 {
	return maphash.Comparable(recordedSeed, [2]string{topic, id})
}

// add tracks rows of one topic.
func (s *recordedSet) add(rows []store.Row) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.topics == nil {
		s.since, s.topics = rows[0].Created, make(map[string]bool)
	}
	s.topics[rows[0].Topic] = true
	if s.count += len(rows); s.count > maxTracked {
		s.hashes = nil
		return
	}
	for i := range rows {
		s.hashes = append(s.hashes, hashOfEvent(rows[i].Topic, rows[i].ID))
	}
}

// matcher returns a predicate for the events that were recorded so far, or nil if there are none.
// Beyond maxTracked events it errs on the side of waiting: it matches all rows of the same topics
// and source that are not older than the first event.
func (s *recordedSet) matcher(source string) func(*store.Row) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.count == 0:
		return nil
	case s.count <= maxTracked:
		hashes := slices.Sorted(slices.Values(s.hashes))
		return func(r *store.Row) bool {
			_, found := slices.BinarySearch(hashes, hashOfEvent(r.Topic, r.ID))
			return found
		}
	}
	topics, since := maps.Clone(s.topics), s.since.Add(-time.Minute) // allows for clock adjustments
	return func(r *store.Row) bool {
		return topics[r.Topic] && (source == "" || r.Source == source) && !r.Created.Before(since)
	}
}

// trackUnpublished is [outboxlink.Link.TrackUnpublished].
func (o *Outbox) trackUnpublished() func(context.Context) (int, error) {
	own := o.recorded.matcher(o.cfg.source)
	if own == nil {
		return func(context.Context) (int, error) { return 0, nil }
	}
	o.relay.Committed() // the job may not have reported its last commit

	var last int64 // the highest number at the first count; handlers may keep recording after it
	return func(ctx context.Context) (n int, _ error) {
		var highest int64
		err := o.store.Unpublished.Each(ctx, func(r *store.Row) {
			if (last == 0 || r.Seq <= last) && own(r) {
				n, highest = n+1, max(highest, r.Seq)
			}
		})
		if err != nil {
			return 0, fmt.Errorf("outbox %s: count unpublished events: %w", o.Name(), err)
		}
		if last == 0 {
			last = highest
		}
		return n, nil
	}
}
