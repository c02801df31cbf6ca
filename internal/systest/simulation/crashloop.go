package simulation

import (
	"fmt"
	"time"

	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/testkit/await"
)

// CrashLoopWithAnotherCause returns a plan for SQLite in which the only process is killed several
// times while calls run. If killer is true, one of the events also kills each later process.
func CrashLoopWithAnotherCause(kills int, killer bool) *Plan {
	var events writes
	for k := range 24 {
		work := script{Work: 90 * time.Millisecond, Kills: killer && k == 5}
		events.List = append(events.List, write{topic: "orders", key: fmt.Sprint("k", k), records: true, advance: 1, script: work})
	}
	p := arranged(calling, []string{"calls"}, crashLoop{Events: events, Kills: kills, Innocent: !killer})
	// An event's four crashes may include those with another cause. Only the last one must be its own.
	p.services[0].Attempts = 1
	return p
}

// crashLoop records events, and kills each process shortly after its first call has begun.
type crashLoop struct {
	Events   writes
	Kills    int
	Innocent bool // no event kills a process
}

func (s crashLoop) run(w *world) {
	fact := model.CrashLoop{Begin: w.now(), Group: w.process(0).service.Name}
	before := w.firstSteps.Load()
	s.Events.run(w)
	for range s.Kills {
		w.restart()
		if !await.Until(func() bool { return w.firstSteps.Load() > before }) {
			w.ok("crash loop", fmt.Errorf("no call has begun in %s", w.process(0).name))
		}
		await.Work(20 * time.Millisecond)
		w.process(0).die()
		await.Work(5 * time.Second) // the run of the process expires
		before = w.firstSteps.Load()
	}
	if fact.End = w.now(); s.Innocent {
		w.note(func(h *model.History) { h.CrashLoops = append(h.CrashLoops, fact) })
	}
}
