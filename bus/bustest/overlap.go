package bustest

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/transport"
)

const (
	lockCheckEach = 10 * time.Millisecond
	// longestOverlap ends an overlap whose second delivery waits for something else than the database,
	// such as a limit of concurrency.
	longestOverlap = 3 * time.Second
)

// overlap keeps the transaction of a delivery open after its handler has returned.
type overlap struct {
	at      place
	reached atomic.Bool
	commit  chan struct{}
}

// sendBoth lets the handler of second run while the transaction of first is open. So both read before
// either commits, unless a lock prevents it.
func (o *order) sendBoth(first, second *delivery) {
	o.kit.tb.Helper()
	open := &overlap{at: first.place(), commit: make(chan struct{})}
	defer close(open.commit)
	o.overlapped = true
	o.overlap.Store(open)
	o.send(first)
	o.kit.wait(func(time.Time) string {
		if open.reached.Load() || o.attempted(first) {
			return ""
		}
		return "no handler has returned for " + first.String()
	})
	o.send(second)
	o.awaitEndOrLock(second)
}

// beforeCommit is called when a handler has returned nil. o may be nil.
func (o *order) beforeCommit(ctx context.Context, msgs []*message.Message) {
	if o == nil {
		return
	}
	open := o.overlap.Load()
	if open == nil || !slices.ContainsFunc(msgs, func(msg *message.Message) bool {
		d, ok := transport.FromContext(msg.Context())
		return ok && open.at == place{topic: d.Topic, group: d.Group, id: msg.UUID}
	}) {
		return
	}
	open.reached.Store(true)
	o.kit.moved()
	select {
	case <-open.commit:
	case <-ctx.Done():
	}
}

func (o *order) awaitEndOrLock(d *delivery) {
	o.kit.tb.Helper()
	tick := time.NewTicker(lockCheckEach)
	defer tick.Stop()
	var before map[string]int
	for end := time.Now().Add(longestOverlap); !o.attempted(d) && time.Now().Before(end); <-tick.C {
		ctx, cancel := checkUntil(time.Now().Add(o.kit.cfg.patience))
		waiting, err := o.kit.server.waiting(ctx)
		cancel()
		if err != nil {
			o.kit.tb.Fatalf("bustest: look for statements that wait for a lock: %v", err)
		}
		seen := make(map[string]int)
		for _, statement := range waiting {
			if seen[statement] = before[statement] + 1; seen[statement] == o.kit.server.sql.sightings {
				return
			}
		}
		before = seen
	}
}
