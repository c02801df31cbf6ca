package simulation

import (
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// fatalOnly ends the goroutine like a test, but does not fail.
type fatalOnly struct{ testing.TB }

func (fatalOnly) Fatal(...any) { runtime.Goexit() }

// failingStart lets the next restart replace one process, and then fail for a second one that has already
// connected to the database.
type failingStart struct{}

func (failingStart) run(w *world) {
	kill{}.run(w)
	refused := &process{service: w.plan.services[0], cancel: func() {}}
	refused.service.KeepsIDs = time.Nanosecond
	refused.dead.Store(true)
	w.members.Store(new(append(slices.Clone(*w.members.Load()), refused)))
}

func TestAHistoryEndsIfAProcessCannotStart(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	w := newWorld(fatalOnly{t}, dialecttest.MySQL(t), onLog(2, arranged(single, nil, failingStart{})))
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer w.close()
		w.run(time.Second)
		t.Error("all processes have started")
	}()
	await.Receive(t, "the end of the history", ended)
}
