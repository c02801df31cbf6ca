// Package stand provides what the experiments need: separate databases and topics, counters, and
// the projects that Seambus is compared with.
package stand

import (
	"context"
	"errors"
	"time"
)

// Running is a function that runs in the background.
type Running struct {
	cancel context.CancelFunc
	done   chan error
}

// Start runs a function in the background.
func Start(ctx context.Context, run func(context.Context) error) *Running {
	ctx, cancel := context.WithCancel(ctx)
	r := &Running{cancel: cancel, done: make(chan error, 1)}
	go func() { r.done <- run(ctx) }()
	return r
}

// Await waits until ready is closed. It returns an error if the function ends first; do not call Stop then.
func (r *Running) Await(ready <-chan struct{}) error {
	select {
	case <-ready:
		return nil
	case err := <-r.done:
		r.cancel()
		return errors.Join(errors.New("stopped before it was ready"), err)
	}
}

// errStuck means that a function did not return after it was cancelled.
var errStuck = errors.New("does not stop")

// Stop cancels the function's context and returns the function's error.
func (r *Running) Stop() error {
	r.cancel()
	select {
	case err := <-r.done:
		if errors.Is(err, context.Canceled) {
			return nil
		}
		return err
	case <-time.After(time.Minute):
		return errStuck
	}
}
