package nats

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"time"
)

var errYields = fmt.Errorf("%w, and other members keep writing first", errConflict)

// mustWriteError says why a note is not enough, so that the member must write the group itself. It matches
// errConflict, because the round goes on in the same way.
type mustWriteError string

func (e mustWriteError) Error() string      { return string(e) }
func (mustWriteError) Is(target error) bool { return target == errConflict }

// turn decides whether a member writes the group or only posts its note. A member stops writing when
// another one has answered its note, and begins again when none does. So all members of a small group
// write, and few of a large or distant one.
type turn struct {
	writes bool
	urgent bool // it writes until its next answer

	posted    *request  // waits for its answer
	hasPosted bool      // the mailbox may have a note of this member
	until     time.Time // of the latest note
	followed  struct{ revision, interruptions uint64 }
}

// patience is how long a note usually waits for its answer at most.
func (m *member) patience() time.Duration { return m.interval * 3 / 2 }

// yields reports whether the member leaves the next write to other authors of notes. Each try reads
// all notes. If all members tried at once, a busy machine would answer even later, and they would
// never stop trying. So the newest author tries first, and each other one a little later.
func (m *member) yields(authors []string) bool {
	var wait time.Duration
	for _, id := range authors {
		if id > m.id {
			wait += m.patience()
		}
	}
	return m.posted != nil && time.Since(m.posted.postedAt) < min(wait, m.t.settings.Lease/3)
}

// backoff returns the pause before the next update of a round.
func (m *member) backoff(err error) time.Duration {
	if errors.Is(err, errYields) {
		return m.interval / 2
	}
	return rand.N(m.interval / 10)
}

// request is a member's own note, with what the member needs when the answer comes.
type request struct {
	note
	began, postedAt time.Time
	interruptions   uint64 // when it began
	reports         map[int]progress
	stream          *stream
	keepsAll        bool // the member is on standby, and has not handed over
}
