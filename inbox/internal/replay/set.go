package replay

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/parts"
	store "github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/transport"
)

// Set has the replays of one inbox. It is safe for concurrent use.
type Set struct {
	DB         *sql.DB
	Store      *store.Store
	Log        *parts.Logger
	Transact   func(context.Context, func(*sql.Tx) error) error
	Subscribed func(group, topic string)

	replays sync.Map // its keys are the running replays
	mu      sync.Mutex
	wakes   map[chan struct{}]struct{}
}

// New returns the replay of a group.
func (in *Set) New(cfg transport.SubscriberConfig) (consume.Replay, error) {
	cfg, err := cfg.Complete()
	if err != nil {
		return nil, fmt.Errorf("inbox: replay: %w", err)
	}
	return &replay{in: in, group: cfg.Group, slots: make(chan struct{}, cfg.Concurrency)}, nil
}

// Check returns an error if the statements of a replay have failed for 30 seconds.
func (in *Set) Check() error {
	for key := range in.replays.Range {
		r := key.(*replay)
		if err := cmp.Or(r.polls.Err(), r.steps.Err()); err != nil {
			return fmt.Errorf("inbox: replay %q as %q: %w", r.topic, r.group, err)
		}
	}
	return nil
}

// LongestPoll returns the longest interval between two polls of an idle replay.
func (in *Set) LongestPoll() time.Duration {
	if in.Store.Shared() {
		return replayPollServer
	}
	return replayPollSQLite
}

func (in *Set) Wake() {
	in.mu.Lock()
	defer in.mu.Unlock()
	for wake := range in.wakes {
		in.signal(wake)
	}
}

// listen returns a channel that receives a signal when this process may have made a replay due.
func (in *Set) listen() chan struct{} {
	in.mu.Lock()
	defer in.mu.Unlock()
	wake := make(chan struct{}, 1)
	if in.wakes == nil {
		in.wakes = make(map[chan struct{}]struct{})
	}
	in.wakes[wake] = struct{}{}
	return wake
}

func (in *Set) unlisten(wake chan struct{}) {
	in.mu.Lock()
	defer in.mu.Unlock()
	delete(in.wakes, wake)
}

func (*Set) signal(wake chan struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}
