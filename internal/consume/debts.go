package consume

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/flow/clock"
)

// debts has the events whose latest attempt could not be given back, usually because the database was
// unavailable. Until a debt is paid, the next delivery takes that attempt for a crash.
type debts struct {
	store  *abilities
	added  chan struct{} // has an element after a new debt
	paying chan struct{} // has an element during a payment, so that no debt is paid twice

	mu   sync.Mutex
	owed map[countKey]debt
}

// debt is one attempt. It is doubtful if its count has ended with an error: the database may have counted it
// before the connection broke. Then it is owed only if the event has more crashes than before.
type debt struct {
	doubtful      bool
	crashesBefore int
}

func newDebts(store *abilities) *debts {
	return &debts{store: store, added: make(chan struct{}, 1), paying: make(chan struct{}, 1), owed: make(map[countKey]debt)}
}

func (d *debts) add(k countKey, owed debt) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.owed) < MaxCounted {
		d.owed[k] = owed
	}
	select {
	case d.added <- struct{}{}:
	default:
	}
}

func (d *debts) find(k countKey) (owed debt, found bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	owed, found = d.owed[k]
	return owed, found
}

// pay returns nil if the event has no debt any more.
func (d *debts) pay(ctx context.Context, k countKey) error {
	if _, found := d.find(k); !found {
		return nil
	}
	select {
	case d.paying <- struct{}{}:
		defer func() { <-d.paying }()
	case <-ctx.Done():
		return ctx.Err()
	}
	owed, found := d.find(k)
	if !found {
		return nil
	}
	if err := d.giveBack(ctx, k, owed); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.owed, k)
	return nil
}

func (d *debts) giveBack(ctx context.Context, k countKey, owed debt) error {
	if owed.doubtful {
		if _, crashes, err := d.store.interrupted(ctx, k); err != nil || crashes <= owed.crashesBefore {
			return err
		}
	}
	return d.store.giveBack(ctx, k)
}

func (d *debts) payAll(ctx context.Context) error {
	d.mu.Lock()
	all := slices.Collect(maps.Keys(d.owed))
	d.mu.Unlock()
	for _, k := range all {
		if err := d.pay(ctx, k); err != nil {
			return err
		}
	}
	return nil
}

// The pause after a failed payment doubles from the first value to the second.
const firstRepayPause, maxRepayPause = 100 * time.Millisecond, 5 * time.Second

// Repay gives attempts back as soon as the database allows it, until ctx ends. Without Repay, that happens
// only when this process gets the event again.
func (c *Counter) Repay(ctx context.Context, db Database) {
	for {
		select {
		case <-c.debts.added:
		case <-ctx.Done():
			return
		}
		for pause := firstRepayPause; ctx.Err() == nil; pause = min(2*pause, maxRepayPause) {
			db.Await(ctx, nil)
			err := c.debts.payAll(ctx)
			if err == nil {
				break
			}
			if db.Explains(ctx, err) {
				continue
			}
			clock.Sleep(ctx, pause)
		}
	}
}
