package stand

import (
	"context"
	"strconv"
	"strings"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
)

// Keys is the number of partition keys in most experiments. PayloadBytes is the length of an
// event's JSON.
const (
	Keys         = 1000
	PayloadBytes = 500
)

var background = context.Background()

// Note is the event of the experiments.
type Note struct {
	Key  string `json:"key"`
	Name string `json:"name"`
	Pad  string `json:"pad"`
}

// EventType is the wire name.
func (Note) EventType() string { return "note.taken" }

// PartitionKey returns the key.
func (n Note) PartitionKey() string { return n.Key }

// EventID returns the name by which the ledger knows the event, so that the receiver can check it.
func (n Note) EventID() string { return n.Name }

// Topic returns the topic of [Note].
func Topic(name string) *event.Topic { return event.NewTopic(name, Note{}) }

// NewNote returns the i-th event. Its JSON has PayloadBytes.
func NewNote(i, keys int) Note {
	n := Note{Key: strconv.Itoa(i % keys), Name: Name(i, keys)}
	const frame = len(`{"key":"","name":"","pad":""}`)
	n.Pad = strings.Repeat("x", PayloadBytes-frame-len(n.Key)-len(n.Name))
	return n
}

// Messages returns events as the messages that a bus sends.
func Messages(topic *event.Topic, from, n, keys int) ([]*message.Message, error) {
	msgs := make([]*message.Message, n)
	for i := range msgs {
		env, err := topic.Encode(background, NewNote(from+i, keys))
		if err != nil {
			return nil, err
		}
		msgs[i] = env.Message()
	}
	return msgs, nil
}
