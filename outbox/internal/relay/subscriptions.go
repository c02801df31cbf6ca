package relay

import (
	"sync"
	"time"
)

// subscriptions knows the topics whose rows wait for a subscription.
type subscriptions struct {
	failing *sync.Map                // of the [Relay]
	hold    func(topic string) error // of [Relay.Run]
	waiting map[string]bool
}

// awaits reports whether a subscription of the relay's bus to topic still waits for its
// broker. The subscription is then the probe: the topic's rows are held without an attempt or a delay.
// The circuit breaker is not used, because it would stop the other topics too.
func (s *subscriptions) awaits(topic string, now time.Time) bool {
	if s.waiting[topic] {
		return true
	}
	err := s.hold(topic)
	if err != nil {
		s.waiting[topic] = true
		s.failing.Store(topic, topicFailure{err, now})
	}
	return err != nil
}

// opened reports whether the subscriptions of a waiting topic are open now, so that its keys may
// continue. The bus wakes the relay for this.
func (s *subscriptions) opened() (some bool) {
	for topic := range s.waiting {
		if s.hold(topic) == nil {
			delete(s.waiting, topic)
			s.failing.Delete(topic)
			some = true
		}
	}
	return some
}
