// Package loggroups has what the transport sql tells the command about its groups.
package loggroups

import (
	"errors"
	"fmt"
	"time"
)

// Group is a group of a topic.
type Group struct {
	Topic string `json:"topic"`
	Name  string `json:"group"`
	// Members is how many members the group has now. A member whose process was killed counts until
	// its lease is over.
	Members int `json:"members"`
	// Lag is how many messages the group has not handled.
	Lag int64 `json:"lag"`
	// Idle is how long ago the group last had a member. It is zero while it has one.
	Idle time.Duration `json:"-"`
}

// Abandoned reports whether the group has had no member for more than a day. Its topic's
// messages are kept for it.
func (g Group) Abandoned() bool { return g.Members == 0 && g.Idle > abandonedAfter }

// abandonedAfter is how long a group may have no member before `seambus check` and the alerts report
// it.
const abandonedAfter = 24 * time.Hour

// ErrNoGroup is returned if the topic has no such group.
var ErrNoGroup = errors.New("the topic has no such group")

// NotHandledError is returned if a group or a topic is not removed, because messages are
// not handled.
type NotHandledError struct {
	// Messages is how many messages are not handled. For a group this is its [Group] Lag.
	Messages int64
}

func (e *NotHandledError) Error() string {
	if e.Messages == 1 {
		return "1 event is not handled"
	}
	return fmt.Sprintf("%d events are not handled", e.Messages)
}
