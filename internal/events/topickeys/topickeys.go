// Package topickeys keeps the encryption keys that options give to topics.
package topickeys

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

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

// CheckNames returns an error for each name that no topic of this program has. The topic that was
// meant would be stored in plain text.
func (k TopicKeys) CheckNames() error {
	allKnown := true // Encode calls this for each event, so the usual case does not list the topics
	for topic := range k {
		allKnown = allKnown && topicnames.Has(topic)
	}
	if allKnown {
		return nil
	}
	var errs []error
	for _, u := range topicnames.NewSetting(topicnames.Encryption, k).Unknown(topicnames.Topics()) {
		remedy := "correct the name"
		if u.Similar != "" {
			remedy = fmt.Sprintf("write %q", u.Similar)
		}
		errs = append(errs, fmt.Errorf("encryption: %q is not a topic of this program: %s; "+
			"if only other programs use it, remove the entry, or declare the topic here too", u.Topic, remedy))
	}
	return errors.Join(errs...)
}

// Encode is [event.Topic.Encode] with the topic's keys from k. It encodes no plain event while
// [TopicKeys.CheckNames] fails, because a program may record events without a start.
func (k TopicKeys) Encode(ctx context.Context, t *event.Topic, e event.Event) (*event.Envelope, error) {
	if t = k.Apply(t); t.Keys() == nil {
		if err := k.CheckNames(); err != nil {
			return nil, err
		}
	}
	return t.Encode(ctx, e)
}

// offered has the keys that the buses of this program have got, by topic. It is global because
// Saga.Read gets only a database, also in a process that does not register the saga.
var offered struct {
	sync.Mutex

	byTopic map[string][]event.Keys
}

// Offer lets [Offered] return keys.
func Offer(topic string, keys event.Keys) {
	offered.Lock()
	defer offered.Unlock()
	if offered.byTopic == nil {
		offered.byTopic = make(map[string][]event.Keys)
	}
	offered.byTopic[topic] = append([]event.Keys{keys}, offered.byTopic[topic]...)
}

// Offered returns all keys that this program has for a topic, the latest first. Do not change the slice.
func Offered(topic string) []event.Keys {
	offered.Lock()
	defer offered.Unlock()
	return offered.byTopic[topic]
}
