package status

import (
	"maps"
	"time"
)

const minutes = 60

// Minute is the worst that was seen in one minute.
type Minute struct {
	Seen    bool
	Level   Level
	Waiting int64 // negative if it was unknown
}

// history has the places of each minute since 1970.
type history map[int64]map[Place]Minute

func (h history) add(r *Report, now time.Time) {
	n := now.Unix() / 60
	maps.DeleteFunc(h, func(old int64, _ map[Place]Minute) bool { return old <= n-minutes })
	if h[n] == nil {
		h[n] = make(map[Place]Minute)
	}
	note := func(at Place, level Level, waiting int64) {
		if m := h[n][at]; m.Seen {
			level, waiting = max(level, m.Level), max(waiting, m.Waiting)
		}
		h[n][at] = Minute{true, level, waiting}
	}
	for _, g := range r.Groups {
		note(g.Place, g.Level, g.Lag)
	}
	for _, o := range r.Outboxes {
		note(o.Place, o.Level, o.Waiting())
	}
}

// LastHour returns the minutes of an outbox or a group, oldest first.
func (w *Watcher) LastHour(at Place) []Minute {
	w.mu.Lock()
	defer w.mu.Unlock()
	hour, first := make([]Minute, minutes), time.Now().Unix()/60-minutes+1
	for i := range hour {
		hour[i] = w.history[first+int64(i)][at]
	}
	return hour
}
