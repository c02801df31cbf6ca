package middleware

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/flow/outage"
	"github.com/seambus/seambus/internal/recent"
)

// unavailable remembers since when events have had errors of [event.Unavailable].
type unavailable struct {
	used  atomic.Bool
	mu    sync.Mutex
	since *recent.Map[consume.Key, time.Time]
}

func newUnavailable() *unavailable {
	return &unavailable{since: recent.New[consume.Key, time.Time](0, consume.MaxCounted)}
}

// allows reports whether the next such error of msg costs no attempt.
func (u *unavailable) allows(msg *message.Message) bool {
	if !u.used.Load() {
		return true
	}
	k := consume.KeyOf(msg)
	u.mu.Lock()
	defer u.mu.Unlock()
	since := u.since.Get(k)
	return since == nil || time.Since(*since) < outage.DefaultLimit
}

func (u *unavailable) note(k consume.Key, v consume.Verdict) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if v.Action == consume.GiveUp {
		u.since.Delete(k)
	} else if errors.Is(v.Cause, event.ErrUnavailable) && u.since.Get(k) == nil {
		u.used.Store(true)
		u.since.Put(k, time.Now())
	}
}
