package clusters

import (
	"slices"
	"time"
)

// rollOutUnderBacklog replaces consumers whose handlers are slower than the producers. So most events
// in flight wait for a connection when their process stops or their partition moves. world.shutDown
// checks that each process exits with 0.
func rollOutUnderBacklog(w *world) {
	w.deploy(consumer, "SERVICE_SLOW=true")
	slow := w.running(consumer)
	count := func(since time.Time, msg string, of ...*process) int {
		return len(slices.DeleteFunc(w.lines(since, of...), func(l line) bool { return l.Msg != msg }))
	}
	w.await("the consumers have a backlog", func() bool { return count(w.began, "service: slow handler begins", slow...) >= 30 })
	w.deploy(consumer)
	for _, p := range slow {
		lines := w.lines(w.began, p)
		stopped := lines[slices.IndexFunc(lines, func(l line) bool { return l.Msg == "service: stopping" })].Time
		// A handler that began just before the stop may write its line after it.
		if n := count(stopped.Add(time.Second), "service: slow handler begins", p); n > 0 {
			w.t.Errorf("%s has begun %d handlers after its stop", p.name, n)
		}
		if n := count(w.began, "service: slow handler cancelled", p); n > 0 {
			w.t.Errorf("%s has cancelled %d handlers", p.name, n)
		}
	}
}
