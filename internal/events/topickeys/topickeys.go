// Package topickeys keeps the encryption keys that options give to topics.
package topickeys

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/topicnames"
	"github.com/seambus/seambus/internal/nilcheck"
)

// TopicKeys has the values of the options WithEncryption, by the name of the topic.
type TopicKeys map[string]event.Keys

// With returns a copy of k that has the keys of one more topic.
func (k TopicKeys) With(topic string, keys event.Keys) TopicKeys {
	more := make(TopicKeys, len(k)+1)
	maps.Copy(more, k)
	more[topic] = keys
	return more
}

// Check returns all problems in one error.
func (k TopicKeys) Check() error {
	var errs []error
	for _, topic := range slices.Sorted(maps.Keys(k)) {
		errs = append(errs, topicnames.Check("encrypted topic", topic))
		if nilcheck.IsNil(k[topic]) {
			errs = append(errs, fmt.Errorf("the keys of topic %.80q are nil: pass event.KeyFiles or another event.Keys", topic))
		}
	}
	return errors.Join(errs...)
}

// Apply returns t with its keys from k. If k has none, it returns t.
func (k TopicKeys) Apply(t *event.Topic) *event.Topic {
	if keys := k[t.Name()]; keys != nil {
		return t.WithEncryption(keys)
	}
	return t
}
