// Package topicnames checks the names of topics and groups. It also knows the names of the topics that
// this program has created, and finds settings that name none of them.
//
// The names are global, because a topic is a package variable that belongs to no bus. An outbox
// learns its topics only when it records, so it could not tell a wrong name from a later topic.
package topicnames

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/seambus/seambus/internal/safetext/spelling"
)

var topics sync.Map

// Add notes that the program has a topic with this name.
func Add(topic string) { topics.LoadOrStore(topic, nil) }

// Has reports whether the name was added.
func Has(topic string) bool {
	_, ok := topics.Load(topic)
	return ok
}

// Topics returns the names that were added, in no order.
func Topics() (names []string) {
	for name := range topics.Range {
		if text, ok := name.(string); ok {
			names = append(names, text)
		}
	}
	return names
}

// Encryption is the name of the setting for encrypted topics.
const Encryption = "encryption"

// Setting is a map of the file or of options whose keys are names of topics.
type Setting struct {
	Name   string
	Topics []string
}

// NewSetting returns the setting with the keys of entries. It leaves out "*", which stands for all
// other topics.
func NewSetting[V any](name string, entries map[string]V) Setting {
	return Setting{name, slices.DeleteFunc(slices.Sorted(maps.Keys(entries)), func(key string) bool { return key == "*" })}
}

// Unknown is an entry of a setting that names no known topic.
type Unknown struct {
	Setting, Topic string
	// Similar is the topic that was probably meant. It may be empty.
	Similar string
}

// maxEdits is the number of letters in which similar names may differ.
const maxEdits = 2

// Unknown returns the entries of s that are not in known. A topic that has its own entry does not
// count as similar.
func (s Setting) Unknown(known []string) (found []Unknown) {
	known = slices.Sorted(slices.Values(known))
	for _, topic := range s.Topics {
		if slices.Contains(known, topic) {
			continue
		}
		u := Unknown{Setting: s.Name, Topic: topic}
		least := maxEdits + 1
		for _, name := range known {
			if n := spelling.Edits(strings.ToLower(topic), name); n < least && !slices.Contains(s.Topics, name) {
				u.Similar = name
				least = n
			}
		}
		found = append(found, u)
	}
	return found
}
