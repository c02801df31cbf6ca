package inboxstore

import "cmp"

// Lane identifies the events of one partition key in one topic, for one group.
type Lane struct{ Group, Topic, Key string }

// Compare is the order in which transactions lock the rows of several lanes.
func (l Lane) Compare(m Lane) int {
	return cmp.Or(cmp.Compare(l.Group, m.Group), cmp.Compare(l.Topic, m.Topic), cmp.Compare(l.Key, m.Key))
}

// Event identifies an event and its lane. Events differ if their group, topic, source or id differ.
type Event struct {
	Lane

	Source, ID string
	Version    Version
	// Checksum is stored with the id; see [Checksum].
	Checksum int64
	// Server is the only [dialect.ServerID] on which the event may be claimed. Zero allows all.
	Server int64
	// Place and Revision are those of the parked event that is replayed or discarded. Place is its sequence.
	Place    int64
	Revision int
}

// Version is the aggregate version of an event, if it has one.
type Version struct {
	Number uint64
	Known  bool
}
