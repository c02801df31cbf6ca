package kafka

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
)

// cursor is what an assignment knows about the client's place in the partition. The client skips
// deleted records without an error, so the assignment compares this place with the start of the log.
type cursor struct {
	started bool            // the group's commit was fetched
	first   kgo.EpochOffset // that commit; negative if there is none
	next    int64           // offset of the next record; negative if the group has no commit and no record came yet
	floor   int64           // offset that may be committed although no record came, or -1
	behind  bool            // next was below the start of the log at the last check, and no record came since
}

func (a *assignment) startAt(commit kgo.EpochOffset) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.cursor.started, a.cursor.first, a.cursor.next = true, commit, commit.Offset
}

// starting reports whether the group's commit is still unknown.
func (a *assignment) starting() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return !a.cursor.started && !a.gone.Load()
}

// fetchedFrom reports records that were deleted before the fetched ones. Gaps above the start of the
// log come from compaction or aborted transactions, and are not a loss.
func (a *assignment) fetchedFrom(first, logStart int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.skipTo(min(first, logStart))
}

// logStartsAt reports deleted records after which the partition is empty, so that no fetch shows
// them. It waits for a second call, because the client may have fetched them just in time.
//
// If the group has no commit, the start becomes its first one. Otherwise a later member could not
// know that records were deleted in between.
func (a *assignment) logStartsAt(start int64, polling bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	p := &a.cursor
	switch {
	case !p.started || !polling || a.full.Load() || start <= p.next:
		p.behind = false
	case p.next < 0 || p.behind:
		a.skipTo(start)
		p.floor = start
	default:
		p.behind = true
	}
}

// skipTo reports the unread offsets below start as lost. The caller must hold the lock.
func (a *assignment) skipTo(start int64) {
	p := &a.cursor
	if p.next >= 0 && start > p.next && !a.leaving.Load() {
		a.member.lost(a.stream.topic, fmt.Errorf("partition %d: %d records (offsets %d to %d) were deleted before the group had handled them; "+
			"check the topic's retention, and %s", a.number, start-p.next, p.next, start-1, replayRemedy))
	}
	p.next, p.behind = max(p.next, start), false
}
