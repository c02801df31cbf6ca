package dispatch

import (
	"context"
	"crypto/rand"
	"log/slog"
	mathrand "math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/flow/quiet"
)

const (
	// The pause between renewals doubles from the first value to the second. A process in a crash loop dies
	// young, so its run expires within seconds. A process that lives on sends two statements a minute.
	firstRenewal, maxRenewal = time.Second, time.Minute
	// Marks make a backlog of batches ten times slower, and most crashes are not caused by an event. So a
	// process marks calls only after a second crash, for watchFor. A single crash is stored for keepSingle,
	// because an event may need longer than watchFor to kill the next process.
	watchFor, keepSingle = 15 * time.Minute, 6 * time.Hour
	// maxSkew is how far the clock of a producer may be ahead. A later time says nothing about an event's age.
	maxSkew = time.Minute
	// runTimeout limits the statements of one renewal, and forgetTimeout how long the last one delays a stop.
	runTimeout, forgetTimeout = 5 * time.Second, time.Second
)

// runs finds out whether a process of the subscription has crashed. Each process stores its run, renews it,
// and deletes it when it begins to stop. So a run that has expired is a crash. A run that was only
// renewed late costs some statements, and nothing else.
type runs struct {
	store consume.Runs
	log   *slog.Logger
	hints *quiet.Watch

	stored  chan struct{}             // closed after the first try to store this run
	crashed atomic.Pointer[time.Time] // when the latest crashed run has expired; nil if no call is marked

	// These belong to the goroutine of keep.
	known map[string]time.Time // the expired runs
	found time.Time            // when this process has first seen the latest of them
}

// keep renews this process's run until running ends. It then deletes the run at once, because a
// deployment may kill the process during the drain. live ends after the drain.
func (r *runs) keep(running, live context.Context, db consume.Database) {
	id, stored := rand.Text(), sync.OnceFunc(func() { close(r.stored) })
	defer stored()
	failed := false
	for pause := firstRenewal; running.Err() == nil; pause = min(2*pause, maxRenewal) {
		// A stop does not cancel the statements: a cancelled renewal could store the run after its deletion.
		ctx, cancel := context.WithTimeout(live, runTimeout)
		err := r.store.Renew(ctx, id, pause+pause/2+time.Second)
		if err == nil && !failed { // after an outage the other processes need time to renew their runs
			err = r.look(ctx)
		}
		cancel()
		stored()
		if failed = err != nil; failed {
			r.log.DebugContext(live, "run renewal failed", "error", err)
		}
		renew := time.After(pause - mathrand.N(pause/8)) // subscriptions that renew together would each open a connection
		if r.hints.SkipsRenewal() {
			renew = nil
		}
		select {
		case <-renew:
		case <-running.Done():
		}
	}
	if db.Away() {
		return
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(live))
	defer cancel()
	defer context.AfterFunc(live, func() { time.AfterFunc(forgetTimeout, cancel) })()
	_ = r.store.Forget(ctx, id) // after an error the run looks like a crash
}

// look reads the expired runs. It deletes them when this process has lived for watchFor without a new one,
// and a single one after keepSingle.
func (r *runs) look(ctx context.Context) error {
	expired, err := r.store.Expired(ctx)
	if err != nil {
		return err
	}
	var latest time.Time
	for id, at := range expired {
		if _, known := r.known[id]; !known {
			r.found = time.Now()
		}
		if at.After(latest) {
			latest = at
		}
	}
	r.known = expired
	if len(expired) > 1 && time.Since(r.found) < watchFor {
		if r.crashed.Swap(&latest) == nil {
			r.log.InfoContext(ctx, "a process exited without shutting down, checking whether an event crashed it")
		}
		return nil
	}
	r.crashed.Store(nil)
	if len(expired) == 1 && time.Since(latest) < keepSingle {
		return nil
	}
	for id := range expired {
		if err := r.store.Forget(ctx, id); err != nil {
			return err
		}
	}
	return nil
}

// await returns nil when the first renewal has ended. Otherwise an event could kill each process before its
// run is stored.
func (r *runs) await(ctx context.Context) error {
	select {
	case <-r.stored: // first, because Done allocates
		return nil
	default:
	}
	select {
	case <-r.stored:
		return nil
	case <-ctx.Done():
		return consume.Uncounted(context.Cause(ctx))
	}
}

// mayHaveKilled reports whether an event of this time may have been in a process that has crashed.
func (r *runs) mayHaveKilled(at time.Time) bool {
	crashed := r.crashed.Load()
	return crashed != nil && (!at.After(*crashed) || time.Until(at) > maxSkew)
}
