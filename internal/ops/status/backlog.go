package status

import (
	"context"
	"fmt"
	"time"

	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/transport"
)

// The events of a key are handled one after the other, and a process fetches only so many. So the
// backlog of one key delays the keys behind it in the same partition or queue. Brokers do not tell the
// keys that wait, but the inbox has those that were handled.

const (
	// backlogLimit is how long events may wait before the busiest key is named.
	backlogLimit = 20 * time.Second
	// backlogEvents is how many events that key must have had within backlogLimit.
	backlogEvents = 10
)

// BusiestKey is the key that has the most of the events that a group has handled lately.
type BusiestKey struct {
	Key        string
	Events, Of int
}

// readBusiestKeys runs a statement only for the groups that r shows as late.
func (w *Watcher) readBusiestKeys(ctx context.Context, facts []Facts, r *Report) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for i := range facts {
		f := &facts[i]
		f.Busiest = make(map[transport.Subscription]BusiestKey)
		for _, g := range r.Groups {
			if g.seenBy == f && g.Inbox != nil && g.waited > backlogLimit {
				f.Busiest[transport.Subscription{Topic: g.Topic, Group: g.Group}] = busiestKey(ctx, &w.services[i], g.Place)
			}
		}
	}
}

// busiestKey returns no key after an error. The group is then judged by the age of its events alone.
func busiestKey(ctx context.Context, s *fleet.Service, at Place) (b BusiestKey) {
	in, err := s.Inbox.Open(ctx)
	if err != nil {
		return b
	}
	inspector, err := inboxstore.NewInspector(in.DB())
	if err != nil {
		return b
	}
	if b.Key, b.Events, b.Of, err = inspector.BusiestKey(ctx, inboxstore.Subscription{Group: at.Group, Topic: at.Topic}, backlogLimit); err != nil {
		return BusiestKey{}
	}
	return b
}

func (g *Group) judgeBacklog(b BusiestKey) {
	if g.waited > backlogLimit && b.Events >= backlogEvents && 2*b.Events > b.Of {
		g.note(Warning, "backlog", fmt.Sprintf("Events have waited for %v. Key %q accounts for %d of the last %d handled events, so its backlog may be delaying other keys.", g.waited.Round(time.Second), b.Key, b.Events, b.Of))
	}
}
