package clusters

import (
	"slices"
	"time"
)

const watchGroup = "consumer-watch"

// judgeWatchers waits until each consumer was told of the failover, and has all events that were written
// after it was last told.
func (w *world) judgeWatchers() {
	for _, p := range w.running(consumer) {
		w.await("the watcher of "+p.name+" is told, and has all later events", func() bool {
			var told time.Time
			seen := map[string]bool{}
			for _, l := range w.lines(w.began, p) {
				switch l.Msg {
				case "service: watcher told":
					told = l.Time
				case "service: watcher called":
					seen[l.ID] = true
				}
			}
			return !told.IsZero() && !slices.ContainsFunc(w.dbOf[producer].primary.rows("writes", told), func(r row) bool { return !seen[r.id] })
		})
	}
}
