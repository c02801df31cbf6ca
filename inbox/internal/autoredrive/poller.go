// Package autoredrive redrives the dead letters that another process could not read and this one can,
// such as those that old replicas write when a rolling deployment adds an event type.
//
// A dead letter is marked if its event failed before the handler ([inboxstore.Marks]). Each subscription
// follows the marks in the order of their due times, and decodes each marked dead letter once.
//
// Two rules prevent loops. A process never redrives an event that it has failed to read itself. And if
// an old replica takes a redriven event and dead-letters it again, the new mark is due after a growing delay.
//
// poller.go shares one query among the subscriptions of an inbox. worker.go has the loop of a subscription.
package autoredrive

import (
	"context"
	"database/sql"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/flow/quiet"
	"github.com/seambus/seambus/internal/observe/sharedlog"
	"github.com/seambus/seambus/internal/store/inboxstore"
)

// pollInterval is how often a process looks for new marks.
const pollInterval = 5 * time.Second

// Config is what a [Poller] needs from its inbox.
type Config struct {
	DB    *sql.DB
	Store *inboxstore.Store
	Log   *sharedlog.Logger
	Probe *dbpool.Probe
	// Redrive redrives those of the dead letters that were written before until, and returns their number.
	Redrive func(ctx context.Context, sequences []int64, until time.Time, anyOrder bool) (int, error)
}

// Poller looks for the marks of one inbox. It is safe for concurrent use.
type Poller struct {
	cfg   Config
	began time.Time

	// turn is full while a worker uses the fields below. It is not a mutex, because a worker that stops
	// must not wait for another one's query.
	turn        chan struct{}
	asked       time.Time
	latest, now int64
}

// New returns a poller. It does nothing until [Poller.Run] is called.
func New(cfg Config) *Poller {
	return &Poller{cfg: cfg, began: time.Now(), turn: make(chan struct{}, 1)}
}

// latestMark returns the result of a call of [inboxstore.Marks.Latest] that began at since or later.
func (p *Poller) latestMark(ctx context.Context, since time.Time) (due, now int64, err error) {
	select {
	case p.turn <- struct{}{}:
		defer func() { <-p.turn }()
	case <-ctx.Done():
		return 0, 0, ctx.Err()
	}
	if since.IsZero() || p.asked.Before(since) {
		asked := time.Now()
		if due, now, err = p.cfg.Store.Marks.Latest(ctx); err != nil {
			return 0, 0, err
		}
		p.asked, p.latest, p.now = asked, due, now
	}
	return p.latest, p.now, nil
}

// sleep waits for the next poll and returns its time, which is the same for all workers. It returns
// false if ctx is canceled.
func (p *Poller) sleep(ctx context.Context) (tick time.Time, ok bool) {
	interval := max(pollInterval, quiet.LongestPoll(ctx))
	tick = p.began.Add(time.Since(p.began).Truncate(interval) + interval)
	select {
	case <-time.After(time.Until(tick)):
		return tick, true
	case <-ctx.Done():
		return tick, false
	}
}
