package consume

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"
)

// debts has the events whose latest attempt could not be given back, usually because the database was
// unavailable. Until a debt is paid, another process takes that attempt for a crash.
type debts struct {
	giveBack func(context.Context, Key) error
	added    chan struct{} // has an element after a new debt
	paying   chan struct{} // has an element during a payment, so that no debt is paid twice

	mu   sync.Mutex
	owed map[Key]struct{}
}

func newDebts(giveBack func(context.Context, Key) error) *debts {
	return &debts{giveBack: giveBack, added: make(chan struct{}, 1), paying: make(chan struct{}, 1), owed: make(map[Key]struct{})}
}

func (d *debts) add(k Key) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.owed) < MaxCounted {
		d.owed[k] = struct{}{}
	}
	select {
	case d.added <- struct{}{}:
	default:
	}
}

func (d *debts) has(k Key) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	_, owes := d.owed[k]
	return owes
}

// pay returns nil if the event has no debt any more.
func (d *debts) pay(ctx context.Context, k Key) error {
	if !d.has(k) {
		return nil
	}
	select {
	case d.paying <- struct{}{}:
		defer func() { <-d.paying }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if !d.has(k) {
		return nil
	}
	if err := d.giveBack(ctx, k); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.owed, k)
	return nil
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
const firstRepayPause, maxRepayPause = 100 * time.Millisecond, time.Minute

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
			select {
			case <-time.After(pause):
			case <-ctx.Done():
			}
		}
	}
}
