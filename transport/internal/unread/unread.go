// Package unread has the rule for a topic that no group reads, on a broker that would drop its
// messages: the publish fails, so an outbox keeps the rows, unless the user has named the topic.
package unread

import (
	"fmt"
	"slices"

	"github.com/seambus/seambus/transport"
)

// Topics are the topics that need no group. "*" stands for all topics.
type Topics []string

// Has reports whether the messages of topic may be dropped.
func (t Topics) Has(topic string) bool { return slices.Contains(t, topic) || slices.Contains(t, "*") }

// Error returns the error for a message that the broker would drop. It matches
// [transport.ErrTopicUnavailable]. cause has the form "problem: remedy".
func Error(cause string) error {
	return fmt.Errorf("%w: %s; if the topic needs no group, list it under the unread setting", transport.ErrTopicUnavailable, cause)
}
