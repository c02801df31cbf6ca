package bus

import (
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/private"
	"github.com/seambus/seambus/transport"
)

// internals has the functions that only other packages of Seambus call; see package private.
type internals struct{}

type privateAPI = private.API[internals]

var _ = new(Bus).privateAPI // the linter does not see its use in other packages

// WithoutInbox returns the registered subscriptions that have no inbox, each as topic/group.
func (internals) WithoutInbox(b *Bus) (names []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	subs, _ := b.overridden() // Run reports what is wrong
	for _, s := range subs {
		if s.Settings.Inbox == nil {
			names = append(names, s.Name())
		}
	}
	return names
}

// RecordingRetired makes the bus record in an inbox, which may be nil, that subs are retired.
func (internals) RecordingRetired(in *inbox.Inbox, subs []transport.Subscription) Option {
	return busOption(func(c *config) { c.retiredIn, c.retired = in, subs })
}
