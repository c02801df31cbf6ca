package hint

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
)

var (
	errSmallPool  = errors.New("allow more connections")
	errPoolNeeded = errors.New("the pool is full, so other work gets the connection")
)

const (
	// leastFree is how many connections of a pool must remain for statements: two for handlers, or for a
	// transaction and a call inside it, and one for the relay.
	leastFree = 3
	// A pgxpool does not tell whether callers wait. So they are assumed to wait if the pool is full at
	// fullLooks looks in a row. Shorter waits are usual in a busy process.
	fullLooks = 3
	lookEvery = 100 * time.Millisecond
	// stayAway is how long other work keeps a connection that it has needed.
	stayAway = 10 * time.Second
)

// checkRoom returns an error that wraps errSmallPool if a listener leaves too few connections. One that
// the program has requested leaves only one. listens is true if the listener has its connection already.
func checkRoom(conns dbpool.Connections, requested, listens bool) error {
	size := conns.Size()
	free := size - conns.Kept()
	switch {
	case listens:
	case requested:
		free--
	default: // the program may hold connections too, for example for a lock
		free = min(free, size-conns.InUse()) - 1
	}
	switch {
	case size == 0, free >= leastFree, requested && free > 0:
		return nil
	case requested:
		return fmt.Errorf("the pool's size is %d, and listening would keep its last connection: %w", size, errSmallPool)
	default:
		return fmt.Errorf("the pool's size is %d, and listening would leave fewer than %d connections: %w", size, leastFree, errSmallPool)
	}
}

// whileSpare calls use, which has a connection of the pool. After grace it ends use if the pool stays
// full, or if check returns an error, and returns that reason. check may be nil.
func whileSpare(ctx context.Context, conns dbpool.Connections, grace time.Duration, check, use func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	reason := make(chan error, 1)
	watch := time.AfterFunc(grace, func() {
		reason <- awaitNeed(ctx, conns, check)
		cancel()
	})
	err := use(ctx)
	cancel()
	if watch.Stop() {
		return err
	}
	if needed := <-reason; needed != nil && err != nil {
		return needed
	}
	return err
}

// awaitNeed returns why the pool needs a connection back, or nil when ctx ends.
func awaitNeed(ctx context.Context, conns dbpool.Connections, check func(context.Context) error) (err error) {
	for full := 0; err == nil && sleep(ctx, lookEvery); {
		full++
		if !conns.Full() {
			full = 0
		}
		switch {
		case full == fullLooks:
			err = errPoolNeeded
		case check != nil:
			err = check(ctx)
		}
	}
	return err
}
