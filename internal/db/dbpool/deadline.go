package dbpool

import (
	"context"
	"sync"
	"time"
)

// timedContext is the context of a call that the timer of a [Tx] interrupts. So [Pool.Do] needs no
// deadline of its own.
type timedContext struct{ context.Context }

// callTimer is shared by all calls of a [Tx], which saves an allocation per call.
type callTimer struct {
	timer *time.Timer
	armed sync.WaitGroup // done when the timer is stopped, or has interrupted the call
}

// within is [Pool.Do] for calls that have no context of their own. The caller has locked mu.
func (t *Tx) within(call func() error) error {
	timeout := t.pool.patience
	if !t.pool.dialect.Shared() || timeout == 0 {
		return call()
	}
	t.arm(timeout)
	err := call()
	if late := t.disarm(); late && err != nil {
		err = NoAnswer(timeout, err)
	}
	t.pool.clean(t.ctx, err)
	return err
}

func (t *Tx) arm(d time.Duration) {
	t.timer.armed.Add(1)
	if t.timer.timer == nil {
		t.timer.timer = time.AfterFunc(d, t.expire)
	} else {
		t.timer.timer.Reset(d)
	}
}

// disarm stops the timer. If it is too late for that, disarm waits for expire.
func (t *Tx) disarm() (late bool) {
	if t.timer.timer.Stop() {
		t.timer.armed.Done()
		return false
	}
	t.timer.armed.Wait()
	return true
}

// expire runs between arm and disarm, while their caller has locked mu.
func (t *Tx) expire() {
	defer t.timer.armed.Done()
	if t.watch.running.Load() {
		t.watchCommit()
	} else {
		t.interrupt()
	}
}

// interrupt makes the running call fail, and the connection unusable.
func (t *Tx) interrupt() {
	t.discard = true
	t.cancel()
	t.driver.closeSocket()
}
