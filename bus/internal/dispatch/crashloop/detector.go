package crashloop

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
	// The heartbeat interval doubles from the first value to the second. A process in a crash loop is
	// short-lived, so its run expires within seconds, while a stable one sends two statements per minute.
	firstInterval, maxInterval = time.Second, time.Minute
	// Marks cost three statements per call or batch, and most crashes are not caused by an event, so
	// calls are marked only after a second crash, for markFor. A single crash is remembered for
	// keepSingle, because an event may need longer than markFor to crash the next process.
	markFor, keepSingle = 15 * time.Minute, 6 * time.Hour
	// maxSkew is how far a producer's clock may be ahead. A later time says nothing about an event's age.
	maxSkew = time.Minute
	// renewTimeout limits the statements of one heartbeat, and forgetTimeout how long the deletion of the
	// run can delay shutdown.
	renewTimeout, forgetTimeout = 5 * time.Second, time.Second
)

// Detector detects that a process of the subscription has crashed. Each process stores a row, its run,
// renews it with a heartbeat, and deletes it when shutdown begins. An expired run therefore indicates
// a crash. A late heartbeat causes a false positive, which only costs some statements.
type Detector struct {
	store consume.Runs
	log   *slog.Logger
	quiet *quiet.Watch

	registered chan struct{}             // closed after the first attempt to store this process's run
	lastCrash  atomic.Pointer[time.Time] // when the latest crashed run expired; nil while no call is marked

	// Only the goroutine of Run uses these fields.
	expired    map[string]time.Time // by run ID
	detectedAt time.Time            // when this process first saw the latest of them
}

// NewDetector returns a detector. Deliveries wait until [Detector.Run] has sent its first heartbeat.
func NewDetector(store consume.Runs, watch *quiet.Watch, log *slog.Logger) *Detector {
	return &Detector{store: store, log: log, quiet: watch, registered: make(chan struct{})}
}

// Run sends heartbeats until running is canceled. It then deletes the run immediately, because an
// orchestrator may kill the process while it drains. live is canceled after the drain.
func (d *Detector) Run(running, live context.Context, db consume.Database) {
	id, registered := rand.Text(), sync.OnceFunc(func() { close(d.registered) })
	defer registered()
	failed := false
	for interval := firstInterval; running.Err() == nil; interval = min(2*interval, maxInterval) {
		// Shutdown does not cancel the statements: a canceled renewal could store the run after its deletion.
		ctx, cancel := context.WithTimeout(live, renewTimeout)
		err := d.store.Renew(ctx, id, interval+interval/2+time.Second)
		if err == nil && !failed { // after an outage, the other processes need time to renew their runs
			err = d.checkExpired(ctx)
		}
		cancel()
		registered()
		if failed = err != nil; failed {
			d.log.DebugContext(live, "run renewal failed", "error", err)
		}
		// Without jitter, subscriptions would renew together, and each would open a connection.
		renew := time.After(interval - mathrand.N(interval/8))
		if d.quiet.SkipsRenewal() {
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
	_ = d.store.Forget(ctx, id) // after an error, the run looks like a crash
}

// checkExpired reads the expired runs and decides whether calls are marked. It deletes the runs after
// markFor without a new crash, or a single run after keepSingle.
func (d *Detector) checkExpired(ctx context.Context) error {
	expired, err := d.store.Expired(ctx)
	if err != nil {
		return err
	}
	var latest time.Time
	for id, at := range expired {
		if _, known := d.expired[id]; !known {
			d.detectedAt = time.Now()
		}
		if at.After(latest) {
			latest = at
		}
	}
	d.expired = expired
	if len(expired) > 1 && time.Since(d.detectedAt) < markFor {
		if d.lastCrash.Swap(&latest) == nil {
			d.log.InfoContext(ctx, "a process exited without shutting down, checking whether an event crashed it")
		}
		return nil
	}
	d.lastCrash.Store(nil)
	if len(expired) == 1 && time.Since(latest) < keepSingle {
		return nil
	}
	for id := range expired {
		if err := d.store.Forget(ctx, id); err != nil {
			return err
		}
	}
	return nil
}

// awaitRegistration waits for the first heartbeat. Otherwise, an event could crash every process
// before its run is stored.
func (d *Detector) awaitRegistration(ctx context.Context) error {
	select {
	case <-d.registered: // checked first, because ctx.Done allocates
		return nil
	default:
	}
	select {
	case <-d.registered:
		return nil
	case <-ctx.Done():
		return consume.Uncounted(context.Cause(ctx))
	}
}

// mayHaveCausedCrash reports whether an event that was recorded at this time may have been in flight
// in a process that crashed.
func (d *Detector) mayHaveCausedCrash(recorded time.Time) bool {
	crash := d.lastCrash.Load()
	return crash != nil && (!recorded.After(*crash) || time.Until(recorded) > maxSkew)
}
