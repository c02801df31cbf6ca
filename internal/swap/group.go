package swap

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/transport"
)

// Group is a subscription of a bus that has an inbox. It is safe for concurrent use.
type Group struct {
	transport.Subscription
	Inbox     *Inbox
	Retention time.Duration // of the inbox
	Log       *slog.Logger
	// Identify returns the names under which the inbox stores the event of a message. handled is false if
	// a second copy has no effect.
	Identify func(*message.Message) (source, id string, handled bool)
	// MayEnd is true if the group can end an event without its id; see ended.go.
	MayEnd bool

	routed   bool // a [Subscriber] checks the messages
	reason   atomic.Pointer[string]
	replaced atomic.Pointer[string] // why the group handles nothing; see [Group.Leaves]

	mu      sync.Mutex // held during a check: it may read many rows, and all workers need it at once
	checked map[Change]verdict
}

// Waits says why the group waits because of a change of broker, or returns nil. g may be nil.
func (g *Group) Waits() error {
	if g == nil {
		return nil
	}
	if reason := cmp.Or(g.replaced.Load(), g.reason.Load()); reason != nil {
		return errors.New("change of broker waits: " + *reason)
	}
	return nil
}

// report keeps the reason for Waits, and logs it if it is new.
func (g *Group) report(err error) {
	if err == nil {
		if g.reason.Swap(nil) != nil {
			g.Log.Info("change of broker no longer waits", "topic", g.Topic, "group", g.Group)
		}
		return
	}
	reason := errtext.Clean(err)
	if last := g.reason.Swap(&reason); last == nil || *last != reason {
		g.Log.Warn("change of broker waits", "topic", g.Topic, "group", g.Group, "reason", reason)
	}
}

// Recheck is how long a message waits that [Group.Admits] has refused.
const Recheck = 5 * time.Second

type verdict struct {
	admitted bool
	at       time.Time
}

// Admits reports whether the group may handle msg. It refuses all messages if the broker was replaced. For a bus
// without a router it also refuses those of a change that the group has not taken part in. g may be nil.
func (g *Group) Admits(msg *message.Message) bool {
	if g != nil && g.replaced.Load() != nil {
		return false
	}
	if g == nil || g.routed || msg.Metadata[markHeader] == "" {
		return true
	}
	c := markOf(msg).gate()
	if c.Began == 0 {
		return true
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if v := g.checked[c]; v.admitted || time.Since(v.at) < Recheck {
		return v.admitted
	}
	p, err := g.Inbox.Read(msg.Context(), g.Subscription)
	if err != nil {
		err = unreadable(err)
	} else if p.Since != 0 {
		err = p.Misses(c)
	}
	if g.checked == nil || len(g.checked) >= maxGates {
		g.checked = make(map[Change]verdict)
	}
	g.checked[c] = verdict{err == nil, time.Now()}
	g.report(err)
	return err == nil
}

func unreadable(err error) error {
	return fmt.Errorf("cannot use table seambus_routes: %w", dialect.Explain(err))
}
