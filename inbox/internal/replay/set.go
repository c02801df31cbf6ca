package replay

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/hint"
	"github.com/seambus/seambus/internal/observe/sharedlog"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/transport"
)

// Config is what the replays need from their inbox.
type Config struct {
	DB    *sql.DB
	Store *inboxstore.Store
	Log   *sharedlog.Logger
	Probe *dbpool.Probe
	// Hints exchanges notifications with the replays of other processes. It may be nil.
	Hints *hint.Channel
	// Transact runs a function in a transaction, and again after a deadlock.
	Transact func(context.Context, func(*sql.Tx) error) error
	// ReadsPastKeys is true if the database user may read the tables of backfills.
	ReadsPastKeys bool
	// Subscribed is called when a replay starts.
	Subscribed func(group, topic string)
}

// Set has the replays of one inbox. It is safe for concurrent use.
type Set struct {
	// Lease is how long the lease of a key lasts. Only tests change it, before the first Subscribe.
	Lease time.Duration

	cfg     Config
	polling sync.Map // the keys are the replays whose loop runs
	groups  sync.Map // the keys are the groups that have a replay

	mu    sync.Mutex
	wakes map[chan struct{}]struct{}
	woken time.Time
	// stopHints stops receiving notifications. It is set while wakes is not empty.
	stopHints func()

	survey survey
}

// NewSet returns a set without replays.
func NewSet(cfg Config) *Set {
	return &Set{
		Lease: defaultLease, cfg: cfg, wakes: make(map[chan struct{}]struct{}),
		survey: survey{began: time.Now(), turn: make(chan struct{}, 1)},
	}
}

// New returns the replay of a group. It starts when Subscribe is called. If background is not nil, it
// runs from then on, until the replay stops taking events.
func (s *Set) New(cfg transport.SubscriberConfig, background func(context.Context)) (consume.Replay, error) {
	cfg, err := cfg.Complete()
	if err != nil {
		return nil, fmt.Errorf("inbox: replay: %w", err)
	}
	s.groups.Store(cfg.Group, nil)
	return &replay{Config: s.cfg, set: s, group: cfg.Group, background: background, slots: make(chan struct{}, cfg.Concurrency), line: line{slots: cfg.Concurrency}}, nil
}

// Has reports whether New was called for a group.
func (s *Set) Has(group string) bool {
	_, found := s.groups.Load(group)
	return found
}

// Check returns an error if the statements of a replay have failed for 30 seconds.
func (s *Set) Check() error {
	for key := range s.polling.Range {
		r := key.(*replay)
		if err := cmp.Or(r.polls.Err(), r.steps.Err()); err != nil {
			return fmt.Errorf("inbox: replay %q as %q: %w", r.topic, r.group, err)
		}
	}
	return nil
}

// Wake makes all replays look for due keys now. Replays of other processes find the keys at their
// next poll.
func (s *Set) Wake() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.woken = time.Now()
	for wake := range s.wakes {
		signal(wake)
	}
}

// Announce is [Set.Wake] for the replays of all processes. It waits up to a second for the notification
// to be sent, because the caller may be about to exit.
func (s *Set) Announce(ctx context.Context) {
	s.Wake()
	s.cfg.Hints.Send(hint.Hint{Parts: hint.Anything})
	s.cfg.Hints.Flush(ctx)
}

// listen returns a channel that receives a signal when a replay may have become due.
func (s *Set) listen() chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	wake := make(chan struct{}, 1)
	if s.wakes[wake] = struct{}{}; len(s.wakes) == 1 {
		ctx, cancel := context.WithCancel(context.Background())
		var listening sync.WaitGroup
		listening.Go(func() { s.cfg.Hints.ListenAlong(ctx, func(hint.Hint) { s.Wake() }) })
		s.stopHints = func() {
			cancel()
			listening.Wait()
		}
	}
	return wake
}

func (s *Set) unlisten(wake chan struct{}) {
	s.mu.Lock()
	delete(s.wakes, wake)
	last, stop := len(s.wakes) == 0, s.stopHints
	s.mu.Unlock() // the listener calls Wake
	if last {
		stop()
	}
}

func signal(wake chan struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}
