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
	errPoolNeeded = errors.New("the pool is full, so the connection was released for other work")
)

const (
	// leastFree is how many connections of a pool must remain for statements: two for handlers, or for a
	// transaction and a call inside it, and one for the relay.
	leastFree = 3
	// Callers need a connection if they wait at fullLooks looks in a row. Shorter waits are usual in a
	// busy process.
	fullLooks = 3
	lookEvery = 100 * time.Millisecond
	// Other work keeps a connection that it has needed for firstAbsence, and twice as long each time that
	// it needs it again. So a single burst costs few hints, and regular ones seldom wait.
	firstAbsence   = 2 * time.Second
	longestAbsence = 16 * time.Second
)

// reservation counts a listener's connection as kept, so that the inbox runs one handler fewer. It lasts
// while the listener gives way: the connection is then for the callers that wait, and not for a further handler.
type reservation struct {
	conns   dbpool.Connections
	release func() // nil if there is none
}

func (r *reservation) begin() {
	if r.release == nil {
		r.release = r.conns.Keep()
	}
}

func (r *reservation) end() {
	if r.release != nil {
		r.release()
	}
	r.release = nil
}

// busy reports whether too few connections are free to begin listening. The program may hold some for a
// long time, for example for a lock.
func (r *reservation) busy() bool {
	size := r.conns.Size()
	return size > 0 && size-r.conns.InUse() <= leastFree
}

// check returns an error that wraps errSmallPool if the kept connections leave too few others. A listener
// that the program has requested leaves only one.
func (r *reservation) check(requested bool) error {
	size := r.conns.Size()
	free := size - r.conns.Kept()
	if r.release == nil {
		free--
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
	waiting := conns.WatchWaits()
	for full := 0; err == nil && sleep(ctx, lookEvery); {
		full++
		if !waiting() {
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
