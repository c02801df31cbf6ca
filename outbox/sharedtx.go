package outbox

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/crash"
)

const (
	// sharedFor is the time after which a shared transaction commits, even if more calls wait.
	sharedFor = 10 * time.Millisecond
	// sharePatience limits how long a call of InTx waits for a shared transaction. Then it begins its
	// own. Without this limit, a call of InTx inside the function of another call would wait forever.
	sharePatience = time.Second
)

// sharedCalls are the calls of InTx that wait for the next shared transaction.
type sharedCalls struct {
	mu      sync.Mutex
	waiting []*sharedCall
	running bool // a transaction runs, so other calls wait
}

type sharedCall struct {
	tx     chan *sql.Tx // receives the transaction when the function should run
	result chan error   // of the function
	done   chan error   // result of InTx
}

var errNoResult = errors.New("outbox: transaction: the function panicked or exited its goroutine, so its changes were rolled back")

// inSharedTx runs fn in its own transaction if no other one runs. Otherwise fn shares the next
// transaction with the other calls that wait. fn always runs on the goroutine of its caller, so a
// panic has the right stack.
func (o *Outbox) inSharedTx(ctx context.Context, fn func(*sql.Tx) error) error {
	c := &sharedCall{tx: make(chan *sql.Tx), result: make(chan error, 1), done: make(chan error, 1)}
	if o.shared.first(c) {
		defer o.runWaiting()
		return o.inOwnTx(ctx, fn)
	}
	patience, cancel := context.WithTimeout(ctx, sharePatience)
	defer cancel()
	giveUp := patience.Done()
	for {
		select {
		case tx := <-c.tx:
			c.run(ctx, fn, tx)
		case err := <-c.done:
			if err == nil {
				err = crash.At(ctx, crash.Committed)
			}
			return err
		case <-giveUp:
			if o.shared.remove(c) {
				return o.inOwnTx(ctx, fn)
			}
			giveUp = nil // the call is part of a running transaction
		}
	}
}

func (c *sharedCall) run(ctx context.Context, fn func(*sql.Tx) error, tx *sql.Tx) {
	err := errNoResult
	defer func() { c.result <- err }() // also if fn panics
	if err = fn(tx); err == nil && ctx.Err() != nil {
		err = fmt.Errorf("outbox: commit: %w", ctx.Err())
	}
}

// first returns true if no transaction runs. Otherwise it adds c to the waiting calls.
func (s *sharedCalls) first(c *sharedCall) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.running {
		s.running = true
		return true
	}
	s.waiting = append(s.waiting, c)
	return false
}

// remove removes a call that still waits. It returns false if the call is part of a transaction.
func (s *sharedCalls) remove(c *sharedCall) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.Index(s.waiting, c)
	if i < 0 {
		return false
	}
	s.waiting = slices.Delete(s.waiting, i, i+1)
	return true
}

// next returns the calls that wait. If there are none, the next call of InTx need not wait.
func (s *sharedCalls) next() (calls []*sharedCall) {
	s.mu.Lock()
	defer s.mu.Unlock()
	calls, s.waiting = s.waiting, nil
	s.running = len(calls) > 0
	return calls
}

// runWaiting starts a goroutine that runs shared transactions until no call waits.
func (o *Outbox) runWaiting() {
	calls := o.shared.next()
	if len(calls) == 0 {
		return
	}
	go func() {
		for ; len(calls) > 0; calls = o.shared.next() {
			for len(calls) > 0 {
				calls = o.commitShared(calls)
			}
		}
	}()
}

// commitShared runs calls in one transaction. It returns the calls that need another transaction.
func (o *Outbox) commitShared(calls []*sharedCall) (left []*sharedCall) {
	began, n, failed := time.Now(), 0, false
	err := o.inOwnTx(context.Background(), func(tx *sql.Tx) error {
		for n < len(calls) && (n == 0 || time.Since(began) < sharedFor) {
			calls[n].tx <- tx
			if err := <-calls[n].result; err != nil {
				failed = true
				return err
			}
			n++
		}
		return nil
	})
	if failed {
		calls[n].done <- err
		return slices.Delete(calls, n, n+1)
	}
	if n == 0 { // the transaction could not begin
		n = len(calls)
	}
	for _, c := range calls[:n] {
		c.done <- err
	}
	return calls[n:]
}
