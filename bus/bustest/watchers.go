package bustest

import (
	"context"
	"slices"
	"sync"

	"github.com/seambus/seambus/internal/flow/quiet"
)

// watchers is the work of the watchers in one process, for which Settle waits. It outlasts a crash:
// Settle then waits until the next life has started its watchers.
type watchers struct {
	mu    sync.Mutex
	buses []watchingBus
}

type watchingBus struct {
	running context.Context
	work    quiet.Work
}

func (b watchingBus) crashed() bool { return lifeOf(b.running).isDead() }

func (w *watchers) add(running context.Context, work quiet.Work) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.buses = append(slices.DeleteFunc(slices.Clone(w.buses), watchingBus.crashed), watchingBus{running, work})
}

func (w *watchers) left(ctx context.Context) string {
	w.mu.Lock()
	buses := w.buses
	w.mu.Unlock()
	for _, b := range buses {
		if b.crashed() {
			return "a process has crashed, and its watchers have not started again"
		}
		if b.running.Err() != nil {
			continue
		}
		if err := b.work(ctx); err != nil {
			return err.Error()
		}
	}
	return ""
}

func (p *processes) leftInWatchers(ctx context.Context) string {
	p.mu.Lock()
	all := p.watchers
	p.mu.Unlock()
	for _, w := range all {
		if left := w.left(ctx); left != "" {
			return left
		}
	}
	return ""
}
