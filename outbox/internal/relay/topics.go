package relay

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/claimcheck"
	"github.com/seambus/seambus/transport"
)

// A topic may refuse all rows, for example because a privilege is missing. Each refusal may take seconds,
// so its rows could occupy all workers and all room in memory. Therefore such a topic gets a bulkhead
// of one call at a time. Rows that are due during this call fail with the topic's latest error, and
// wait in the database like any row that has failed.
const (
	refusingAfter = publishBatch // consecutive rejected rows; fewer may have failed for reasons of their own
	refusingFor   = time.Minute  // an older error says nothing about the topic
)

// topicCalls has an entry for each topic with running Publish calls, or whose last call has failed.
type topicCalls map[string]topicState

type topicState struct {
	calls   int
	refused int // rows that failed temporarily since the last accepted one
	latest  topicFailure
}

// begin counts a call. If the call must not be made, it returns the error for its rows.
func (t topicCalls) begin(topic string, now time.Time) error {
	s := t[topic]
	if s.calls > 0 && s.refused >= refusingAfter && now.Sub(s.latest.at) < refusingFor {
		return unsentError{s.latest.err}
	}
	s.calls++
	t[topic] = s
	return nil
}

// end notes the results of a call that begin has allowed.
func (t topicCalls) end(topic string, batch []*item, now time.Time) {
	s := t[topic]
	s.calls--
	for _, it := range batch {
		if it.err == nil || errors.Is(it.err, transport.ErrUnavailable) || errors.Is(it.err, transport.ErrClosed) {
			s.refused = 0
			break
		}
		if !errors.Is(it.err, transport.ErrSkipped) && !isPermanent(it.err) && !claimcheck.IsOutage(it.err) { // the topic's small events must continue
			s.refused, s.latest = s.refused+1, topicFailure{it.err, now}
		}
	}
	t[topic] = s
	if s.calls+s.refused == 0 {
		delete(t, topic)
	}
}

// unsentError is the result of a row that was not sent, because its topic refuses all rows.
type unsentError struct{ error }

// Is lets the rows of an unavailable topic have the same delay, whether they were sent or not.
func (e unsentError) Is(target error) bool {
	return target == transport.ErrTopicUnavailable && errors.Is(e.error, target)
}

func isUnsent(err error) bool {
	_, unsent := errors.AsType[unsentError](err)
	return unsent
}

// refuse fails the first row of each key with err, and skips the later ones, as a transport would.
func refuse(batch []*item, err error) {
	for i, it := range batch {
		if it.err = err; i > 0 && it.row.Key != "" && it.row.Key == batch[i-1].row.Key {
			it.err = transport.ErrSkipped
		}
	}
}

// topicFailure is the latest failure to publish to a topic that has accepted no event since.
type topicFailure struct {
	err error
	at  time.Time
}

// Failing returns an error for statements that have failed or been too slow for a long time, and one
// for each topic whose latest row was rejected a short time ago.
func (r *Relay) Failing() error {
	failing := make(map[string]error)
	for topic, value := range r.failing.Range {
		if f, _ := value.(topicFailure); time.Since(f.at) < 2*r.cfg.MaxBackoff {
			failing[topic.(string)] = f.err
		}
	}
	errs := []error{r.stalls.err(), r.cfg.Payloads.Err()}
	for _, topic := range slices.Sorted(maps.Keys(failing)) {
		errs = append(errs, fmt.Errorf("events of topic %q are not published: %w", topic, failing[topic]))
	}
	return errors.Join(errs...)
}
