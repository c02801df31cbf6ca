package trail

import "time"

// Scope limits the searches for the events that an event has caused. An index would make each event
// slower. So these searches read rows, a part at a time.
type Scope struct {
	// Within ends the searches after this time. [Result.Unread] then says what they have not read.
	// Each search reads at least a few thousand rows. Zero means no limit.
	Within time.Duration
	// Whole also finds caused events that were recorded long after their cause, because they had been
	// scheduled. By default only the rows of the time around the cause are read.
	Whole bool
}

var (
	// Quick is for pages.
	Quick = Scope{Within: 30 * time.Millisecond}
	// Patient is for commands.
	Patient = Scope{Within: time.Second}
	// Everything reads whole tables, which may take seconds.
	Everything = Scope{Whole: true}
)

// firstRows is how many rows a search reads at first.
const firstRows = 2000

// more returns how many rows a search may read next. It estimates this from the last read, which
// read this many rows and began at began. It returns zero if the time of the searches is over.
func (s *search) more(rows int64, began time.Time) int64 {
	if s.Within == 0 {
		return 2 * rows
	}
	left := s.Within - time.Since(s.began)
	if left <= 0 {
		return 0
	}
	return min(2*rows, max(int64(float64(rows)*float64(left)/float64(time.Since(began)+1)), firstRows/4))
}
