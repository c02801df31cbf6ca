package simulation

import (
	"fmt"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/systest/model"
)

// With the feature slow-keys, one key has more slow events than a process on the sql transport reads ahead, so
// its backlog moves into the inbox while the plan's other steps run.

// smallReadAhead is the memory budget with this feature. A few dozen events fill it.
const smallReadAhead = 16 << 10

// slowKey records the backlog, and then events of other keys. If Undisturbed is true, no fault follows, so
// the model limits the delay of those events.
type slowKey struct {
	Events      int
	Undisturbed bool
}

// drawSlowKeys draws last, so that it does not change what the other features draw.
func drawSlowKeys(d dice, without []string) {
	p := d.plan
	if !d.chance(15) || !p.has("sql") || !p.has("calls") || slices.Contains(without, "slow-keys") {
		return
	}
	p.features = append(p.features, "slow-keys")
	p.steps = slices.Insert(p.steps, d.below(len(p.steps)+1), step(slowKey{Events: 40}))
}

func (s slowKey) run(w *world) {
	slow := write{topic: "orders", key: "slow", records: true, advance: 1, script: script{Work: 60 * time.Millisecond}}
	for range s.Events {
		writes{List: []write{slow}}.run(w)
	}
	var others writes
	for k := range 4 {
		others.List = append(others.List, write{topic: "orders", key: fmt.Sprint("fast", k), records: true, advance: 1})
	}
	before := len(w.facts().Writes)
	if others.run(w); !s.Undisturbed {
		return
	}
	var fact model.SlowKey
	for _, x := range w.facts().Writes[before:] {
		fact.Others = append(fact.Others, x.Events[0].ID)
	}
	w.note(func(h *model.History) { h.SlowKeys = append(h.SlowKeys, fact) })
}

// SlowKeyBeforeOthers returns a plan for SQLite in which a slow key fills the only partition. If crashes is true,
// the process dies while the backlog is in the inbox.
func SlowKeyBeforeOthers(crashes bool) *Plan {
	steps := []step{slowKey{Events: 80, Undisturbed: !crashes}}
	if crashes {
		steps = append(steps, wait{3 * time.Second}, kill{}, slowKey{Events: 5})
	}
	p := onLog(1, arranged(calling, []string{"calls", "slow-keys", "versions"}, steps...))
	p.services[0].Concurrency, p.log.Poll = 4, 400*time.Millisecond
	return p
}
