package sqs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/seambus/seambus/transport"
)

var (
	_ transport.Pinger   = (*Transport)(nil)
	_ transport.Reporter = (*Transport)(nil)
)

// Incidents returns a stall for each subscription whose receive calls have failed or hung for 30
// seconds. See [transport.Reporter].
func (t *Transport) Incidents() []transport.Incident { return t.board.Incidents() }

// Ping reports recent request failures: which requests failed, since when, and why. It makes no
// request itself, because AWS charges for each one. It therefore covers only the topics in use, and
// forgets a failure after a minute without another. See [transport.Pinger].
func (t *Transport) Ping(context.Context) error {
	t.mu.Lock()
	senders := maps.Clone(t.senders)
	t.mu.Unlock()
	var errs []error
	for topic, b := range senders {
		errs = append(errs, b.ping("publish to topic", topic))
	}
	for _, member := range t.subscribers.List() {
		for _, sub := range member.Subscriptions() {
			if from, ok := sub.Source().(*source); ok {
				errs = append(errs, from.ping())
			}
		}
	}
	return errors.Join(errs...)
}

// ping returns the errors of the calls that s makes.
func (s *source) ping() error {
	s.mu.Lock()
	receiving := s.trouble
	s.mu.Unlock()
	return errors.Join(
		receiving.of("receive from queue", s.queue.name),
		s.deletes.ping("delete from queue", s.queue.name),
		s.visibility.ping("extend or end leases of queue", s.queue.name),
	)
}

// recently is how long a failed call counts as a problem if no other call follows.
const recently = time.Minute

// trouble is a series of failed calls. It is zero if the last call succeeded.
type trouble struct {
	since, last time.Time
	times       int
	err         error
}

// note records the result of a call.
func (t *trouble) note(err error) {
	if err == nil {
		*t = trouble{}
		return
	}
	t.last = time.Now()
	if t.err == nil {
		t.since = t.last
	}
	t.times++
	t.err = err
}

// of returns an error if the last call has failed not long ago.
func (t *trouble) of(what, name string) error {
	if t.err == nil || time.Since(t.last) > recently {
		return nil
	}
	return fmt.Errorf("sqs: %s %q has failed since %s: %w", what, name, t.since.UTC().Format(time.RFC3339), t.err)
}
