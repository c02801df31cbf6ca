package simulation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/testkit/await"
)

// In a random history, timing decides which events of pgxbus.Writes share a batch. The steps of this
// file arrange the batches, and then look for the situation among the facts. A slow machine can still
// disturb a round, for example with an expired lease. The step then runs another round.

// ArrangedBatches returns a plan for PostgreSQL with one process and one call of pgxbus.Writes at a time.
// In its history a call fails in a batch of several events, and a connection breaks after a call.
// If one of the two does not happen, the history has an error.
func ArrangedBatches() *Plan {
	return &Plan{
		features: []string{"pgxpool", "calls", "pgxbus"},
		services: []service{{
			Group:   model.Group{Name: "billing", Passes: true, Attempts: 4, Concurrency: 1, BatchSize: roundSize},
			Members: 1, Queues: [2]bool{true, true}, BatchWait: 50 * time.Millisecond,
		}},
		steps: []step{failingCalls{}, lostConnection{}},
	}
}

const roundSize = 12

// failingCalls lets calls fail while other events of their batch already have their results.
type failingCalls struct{}

func (failingCalls) run(w *world) {
	scripts := make([]script, roundSize)
	for i := range scripts {
		scripts[i].Work = 10 * time.Millisecond // so calls overlap if nothing limits them
		if i%3 == 2 {
			scripts[i].Failure, scripts[i].Times, scripts[i].FailsInCall = "error", 1, true
		}
	}
	w.repeatRound("a call fails in a shared batch", scripts, func(tries []model.Try) bool {
		bystanders := slices.DeleteFunc(slices.Clone(tries), func(t model.Try) bool { return !spansFailedCall(t, tries) })
		return len(bystanders) >= 3
	})
}

// spansFailedCall reports whether the call of another attempt has failed between the two steps of t. A batch
// occupies the only place of the concurrency during both steps, so the two attempts have shared a batch.
func spansFailedCall(t model.Try, tries []model.Try) bool {
	second := slices.IndexFunc(t.Steps, func(s model.Step) bool { return s.Input != 0 })
	if second < 1 || !beginsWithCall(t, model.Fine) {
		return false
	}
	return slices.ContainsFunc(tries, func(o model.Try) bool {
		return beginsWithCall(o, model.Failed) && t.Steps[0].Begin < o.Steps[0].Begin && o.Steps[0].Begin < t.Steps[second].Begin
	})
}

func beginsWithCall(t model.Try, result model.Result) bool {
	return len(t.Steps) > 0 && t.Steps[0].Input == 0 && t.Steps[0].Result == result
}

// lostConnection lets the database fail after a call. The event stays in its attempt, whose second step
// then gets the kept result.
type lostConnection struct{}

func (lostConnection) run(w *world) {
	before := len(w.facts().Disturbances)
	w.repeatRound("a second step follows a lost connection", []script{{LosesConnection: true}}, func(tries []model.Try) bool {
		if len(tries) != 1 || len(w.facts().Disturbances) == before {
			return false
		}
		steps := tries[0].Steps
		return beginsWithCall(tries[0], model.Fine) && tries[0].Result == model.Fine && len(steps) == 2 && steps[1].Input != 0
	})
}

// repeatRound runs rounds until the attempts of one round show the situation.
func (w *world) repeatRound(situation string, scripts []script, happened func([]model.Try) bool) {
	const maxRounds = 20
	for range maxRounds {
		tries, err := w.round(scripts)
		if !w.ok(situation, err) || happened(tries) {
			return
		}
	}
	w.ok(situation, fmt.Errorf("it has not happened in %d rounds", maxRounds))
}

// round records an event with a new key for each script, and returns their attempts when all are handled.
// Calls wait until each event has begun an attempt. Meanwhile the bus starts at most two batches that are
// not full, and the other events gather for a third one.
func (w *world) round(scripts []script) ([]model.Try, error) {
	var s writes
	for i, x := range scripts {
		s.List = append(s.List, write{topic: w.plan.topics()[0], key: fmt.Sprint("k", w.written+i), records: true, script: x})
	}
	gathered, before := make(chan struct{}), len(w.facts().Writes)
	w.gathered.Store(&gathered)
	s.run(w)
	var ids []string
	for _, x := range w.facts().Writes[before:] {
		ids = append(ids, x.Events[0].ID)
	}
	awaitAll := func(fact func(id string) bool) bool {
		return await.Until(func() bool { return !slices.ContainsFunc(ids, func(id string) bool { return !fact(id) }) })
	}
	awaitAll(w.attempted) // if an event is missing, the round may still show the situation
	close(gathered)
	if !awaitAll(w.succeeded) {
		return nil, errors.New("an event of the round was not handled")
	}
	return slices.DeleteFunc(slices.Clone(w.facts().Tries), func(t model.Try) bool { return !slices.Contains(ids, t.ID) }), nil
}

// awaitRound returns when all events of the current round have arrived. Other plans have no rounds.
func (w *world) awaitRound(ctx context.Context) {
	if gathered := w.gathered.Load(); gathered != nil {
		select {
		case <-*gathered:
		case <-ctx.Done():
		}
	}
}

// attempted reports whether an attempt of the event is running or has ended.
func (w *world) attempted(id string) bool {
	return w.process(0).attempts.has(id) || slices.ContainsFunc(w.facts().Tries, func(t model.Try) bool { return t.ID == id })
}

// succeeded reports whether an attempt of the event has succeeded.
func (w *world) succeeded(id string) bool {
	return slices.ContainsFunc(w.facts().Tries, func(t model.Try) bool { return t.ID == id && t.Result == model.Fine })
}
