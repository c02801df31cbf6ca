package config

import (
	"context"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/swap"
)

const (
	// countAfter is the time before each count of a group's members. It is longer than a broker keeps a
	// killed member, and than most deployments take.
	countAfter   = 5 * time.Minute
	countTimeout = 20 * time.Second
)

// strangerWatch warns if the broker counts more members of a group than report to the inbox. Another service
// then uses the group's name, and gets a part of its events. Of two such services, the one that starts later
// sees this. So a process counts only after its start: once, and a second time to confirm a difference.
type strangerWatch struct {
	stack  *Stack
	ctx    context.Context
	cancel context.CancelFunc

	mu    sync.Mutex // held during a count
	timer *time.Timer
}

// watchStrangers starts the watch, and returns a function that ends it.
func (s *Stack) watchStrangers() (stop func()) {
	if s.inbox == nil {
		return func() {}
	}
	w := &strangerWatch{stack: s}
	w.ctx, w.cancel = context.WithCancel(context.Background())
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timer = time.AfterFunc(countAfter, w.countAll)
	return func() {
		w.cancel()
		w.mu.Lock()
		defer w.mu.Unlock()
		w.timer.Stop()
	}
}

func (w *strangerWatch) countAll() {
	w.mu.Lock()
	defer w.mu.Unlock()
	var suspects []inboxstore.Subscription
	for _, described := range w.stack.bus.Describe().Subscriptions {
		sub := inboxstore.Subscription{Topic: described.Topic, Group: described.Group}
		if members, known := w.count(sub); members > known {
			suspects = append(suspects, sub)
		}
	}
	if len(suspects) > 0 {
		w.timer = time.AfterFunc(countAfter, func() { w.confirm(suspects) })
	}
}

func (w *strangerWatch) confirm(suspects []inboxstore.Subscription) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, sub := range suspects {
		if members, known := w.count(sub); members > known {
			w.stack.Logger().Warn("group has members that its inbox does not know", "topic", sub.Topic, "group", sub.Group, "members", members, "known", known,
				"remedy", "if another service uses this group's name, each gets only a part of the events: give each its own group; "+
					"plain Watermill routers also count as unknown")
		}
	}
}

// count returns the members that the broker and the inbox know. It returns zeros if one of them cannot tell.
func (w *strangerWatch) count(sub inboxstore.Subscription) (members, known int) {
	t := swap.TransportFor(w.stack.transport, sub.Topic)
	if w.ctx.Err() != nil || !t.Capabilities().Durable {
		return 0, 0
	}
	ctx, cancel := context.WithTimeout(w.ctx, countTimeout)
	defer cancel()
	state, err := swap.Inspect(ctx, t, sub.Topic, sub.Group)
	if err != nil || state.Members < 2 {
		return 0, 0
	}
	db := w.stack.inbox.DB()
	d, err := dialect.For(db)
	if err != nil {
		return 0, 0
	}
	reported, err := inboxstore.NewSummaries(db, d).Reported(ctx, []inboxstore.Subscription{sub})
	if known = len(reported[sub].Members); err != nil || known == 0 { // this process may lack the right to report
		return 0, 0
	}
	return state.Members, known
}
