package incident

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/seambus/seambus/transport"
)

const (
	// stalledAfter is how long calls may fail or hang before they count as a stall.
	stalledAfter = 30 * time.Second
	// forgottenAfter is how long a failed call counts if no other call follows.
	forgottenAfter = time.Minute
	// shownFor is how long a loss or a disorder stays on the board.
	shownFor = time.Hour
	// maxShown limits the losses or disorders of one topic and group on the board. The log has all.
	maxShown = 16
)

var errNoAnswer = errors.New("no answer")

// Board collects and logs the incidents of one transport. It is safe for concurrent use.
type Board struct {
	log *slog.Logger

	mu    sync.Mutex
	limit time.Duration
	calls map[subject]*calls
	past  map[subject][]report
}

// subject is what an entry of the board is about. what is a kind of call, or of incident.
type subject struct{ topic, group, what string }

// calls describes the calls of one subject since its last success.
type calls struct {
	since, ended time.Time
	running      int
	err          error
	logged       bool
}

type report struct {
	at  time.Time
	err error
}

// NewBoard returns an empty board.
func NewBoard(log *slog.Logger) *Board {
	return &Board{log: log, limit: stalledAfter, calls: make(map[subject]*calls), past: make(map[subject][]report)}
}

// SetLimit changes the time after which calls are stalled. It is for tests.
func (b *Board) SetLimit(d time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.limit = d
}

// Try notes that a call to the broker begins. what is a verb, such as "receive". The caller must
// call done once with the result. A cancelled call is neither a success nor a failure.
func (b *Board) Try(topic, group, what string) (done func(error)) {
	s := subject{topic, group, what}
	b.mu.Lock()
	defer b.mu.Unlock()
	c := b.calls[s]
	if c == nil || c.forgotten() {
		c = &calls{since: time.Now()}
		b.calls[s] = c
	}
	c.running++
	return func(err error) { b.end(s, c, err) }
}

func (b *Board) end(s subject, c *calls, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	c.running--
	c.ended = time.Now()
	switch {
	case err == nil:
		if c.logged {
			b.log.Info("transport recovered", "topic", s.topic, "group", s.group, "call", s.what, "after", c.ended.Sub(c.since))
		}
		*c = calls{since: c.ended, running: c.running}
	case !errors.Is(err, context.Canceled):
		c.err = err
		_ = b.stall(s, c) // logs it
	}
	if c.forgotten() {
		delete(b.calls, s)
	}
}

func (c *calls) forgotten() bool {
	return c.running == 0 && (c.err == nil || time.Since(c.ended) > forgottenAfter)
}

// stall returns an error if the calls are stalled, and logs it the first time.
func (b *Board) stall(s subject, c *calls) error {
	until := c.ended
	if c.running > 0 {
		until = time.Now()
	}
	if c.forgotten() || until.Sub(c.since) < b.limit {
		return nil
	}
	err := fmt.Errorf("cannot %s since %s: %w", s.what, c.since.UTC().Format(time.RFC3339), cmp.Or(c.err, errNoAnswer))
	if !c.logged {
		c.logged = true
		b.log.Warn("transport stalled", "topic", s.topic, "group", s.group, "error", err)
	}
	return err
}

// Lost reports that the broker no longer has some messages. err says which, and what to do.
func (b *Board) Lost(topic, group string, err error) {
	b.log.Error("events may be lost", "topic", topic, "group", group, "error", err)
	b.add(subject{topic, group, string(transport.Loss)}, err)
}

// Disordered reports that messages of one key may have overtaken each other.
func (b *Board) Disordered(topic, group string, err error) {
	b.log.Warn("events may be out of order", "topic", topic, "group", group, "error", err)
	b.add(subject{topic, group, string(transport.Disorder)}, err)
}

func (b *Board) add(s subject, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	kept := b.past[s][max(0, len(b.past[s])-maxShown+1):]
	b.past[s] = append(kept, report{now, fmt.Errorf("at %s: %w", now.UTC().Format(time.RFC3339), err)})
}

// Incidents implements [transport.Reporter]. The result is sorted by its texts.
func (b *Board) Incidents() (all []transport.Incident) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for s, c := range b.calls {
		if c.forgotten() {
			delete(b.calls, s)
		}
		if err := b.stall(s, c); err != nil {
			all = append(all, transport.Incident{Kind: transport.Stall, Topic: s.topic, Group: s.group, Err: err})
		}
	}
	for s, reports := range b.past {
		for _, r := range reports {
			if time.Since(r.at) < shownFor {
				all = append(all, transport.Incident{Kind: transport.IncidentKind(s.what), Topic: s.topic, Group: s.group, Err: r.err})
			}
		}
	}
	slices.SortFunc(all, func(a, b transport.Incident) int { return cmp.Compare(a.Error(), b.Error()) })
	return all
}
