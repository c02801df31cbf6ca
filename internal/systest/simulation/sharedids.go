package simulation

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/testkit/await"
)

// sharedID has an external producer send events of different keys with one ID. Each key then gets another
// event, which has its own ID.
type sharedID struct {
	ID      string
	Apart   time.Duration
	Scripts []script // one for each key
}

const sharedPrefix = "shared"

func drawSharedIDs(d dice) {
	p := d.plan
	for i := 0; i < 3 && p.has("shared-ids"); i++ {
		s := sharedID{ID: fmt.Sprint(sharedPrefix, i), Apart: d.milliseconds(0, 0, 5, 200)}
		for range oneOf(d, 2, 3, 5) {
			if x := drawScript(d); x.failure().result != model.Unreadable {
				s.Scripts = append(s.Scripts, x)
			}
		}
		p.steps = slices.Insert(p.steps, d.below(len(p.steps)/2+1), step(s))
	}
}

// storyID returns the ID by which the model knows the event of a record. The inbox may add a suffix to a shared ID.
func storyID(id, key string) string {
	if shared, _, _ := strings.Cut(id, "#"); strings.HasPrefix(id, sharedPrefix) {
		return shared + "/" + key
	}
	return id
}

// derivedID returns the ID of a record if the inbox has added a suffix to a shared ID, and otherwise "".
func derivedID(id string) string {
	if strings.HasPrefix(id, sharedPrefix) && strings.Contains(id, "#key") {
		return id
	}
	return ""
}

func (s sharedID) run(w *world) {
	keyOf := func(i int) string { return fmt.Sprint("key", i, "-of-", s.ID) }
	for i, x := range s.Scripts {
		w.sendExternal(body{ID: storyID(s.ID, keyOf(i)), SharedID: s.ID, Key: keyOf(i), Version: 1, Script: x})
		await.Work(s.Apart)
	}
	for i := range s.Scripts {
		w.sendExternal(body{ID: "next-" + keyOf(i), Key: keyOf(i), Version: 2})
	}
}

// sendExternal publishes an event without an outbox.
func (w *world) sendExternal(b body) {
	b.Name, b.Topic = b.ID, w.plan.topics()[0]
	if !w.plan.has("versions") {
		b.Version = 0
	}
	e := w.plan.event(0, b)
	env, err := w.topics[b.Topic].Encode(w.ctx, e)
	if !w.ok("encode", err) {
		return
	}
	env.Source = "crm"
	msg := env.Message()
	msg.Metadata[ownHeader] = b.ID
	fact := model.Write{Begin: w.now(), End: w.now(), Topic: b.Topic, Key: b.Key}
	fact.Events = []model.Event{{Name: b.Name, ID: b.ID, Type: e.EventType(), Version: b.Version, SharedID: b.SharedID}}
	w.note(func(h *model.History) { h.Writes = append(h.Writes, fact) })
	w.ok("external event", w.broker.send(w.asProduced(msg)))
}
