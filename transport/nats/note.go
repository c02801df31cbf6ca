package nats

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// note is what a member wants to change in its group in one round.
//
// One key takes at most one compare-and-set in each round trip, and near members win it. So a member
// that loses posts its note under a key of its own, <topic>.<group>.<member>, where no write
// conflicts. Each member that writes the group applies all posted notes together with its own.
//
// A note is only a request. Owners, tokens and leases change in the group's entry alone, with
// compare-and-set. A member acts only on an entry that answers its note, and then as if it had
// written that entry itself. A note that is lost or late therefore renews nothing. An older note is
// never applied after a newer one, because Until rises.
type note struct {
	Member string `json:"member"`
	// Until is the new end of the member's lease, by the server's clock. It also identifies the note.
	Until time.Time `json:"until"`
	// Held has the partitions that the member reads. It gives up all others.
	Held    map[int]held `json:"held,omitempty"`
	Rewound bool         `json:"rewound,omitempty"` // the stream has lost messages that the member has read
	Leaves  bool         `json:"leaves,omitempty"`
}

// held is the state of a lease in a note.
type held struct {
	position
	Token uint64 `json:"token"`
	Ended bool   `json:"ended,omitempty"`
}

func (n *note) expired(s *stream) bool { return n.Until.Before(s.TimeStamp) }

// apply makes the changes of notes, and aligns g with s. s must have been read after the notes.
func (g *group) apply(notes []*note, s *stream) (reset bool, err error) {
	notes = slices.DeleteFunc(slices.Clone(notes), func(n *note) bool { return !n.Until.After(g.leaseEnd(n.Member)) })
	for _, n := range notes {
		g.record(n)
	}
	if reset, err = g.align(s); err != nil {
		return false, err
	}
	notes = slices.DeleteFunc(notes, func(n *note) bool { return n.expired(s) }) // only their positions count
	for _, n := range notes {
		if g.Members[n.Member] = n.Until; n.Leaves {
			delete(g.Members, n.Member)
		}
	}
	for _, n := range notes {
		g.take(n.Member)
	}
	return reset, nil
}

// record stores the positions of valid leases, and frees partitions that the member no longer reads.
func (g *group) record(n *note) {
	g.rename(n.Member)
	for p := range g.Partitions {
		at := &g.Partitions[p]
		h, reads := n.Held[p]
		valid := reads && g.owns(n.Member, p, h.Token)
		if valid {
			at.position = h.position
			g.rewound = g.rewound || n.Rewound // a reset ends all leases, so it happens once
		}
		if at.Owner == n.Member && (!valid || h.Ended) {
			at.Owner = ""
		}
	}
}

// mailbox is the place of a group's notes: the bucket, or the overflow while the storage is full. Its
// methods are safe for concurrent use.
type mailbox struct {
	t           *natsTransport
	bucket, key string // of the group
	kv          jetstream.KeyValue
}

// mailbox returns a mailbox that can only list, unless load has just succeeded.
func (e *entry) mailbox() mailbox {
	if e.full != nil {
		return mailbox{e.t, overflowName, e.key, e.overflow}
	}
	return mailbox{e.t, bucketName, e.key, e.bucket}
}

func (b mailbox) keyOf(member string) string {
	return b.key + "." + strings.TrimSuffix(member, stopping)
}

func (b mailbox) subjectOf(member string) string { return "$KV." + b.bucket + "." + b.keyOf(member) }

func (b mailbox) post(ctx context.Context, n *note) error {
	text, err := json.Marshal(n)
	if err == nil {
		_, err = b.kv.Put(ctx, b.keyOf(n.Member), text)
	}
	return err
}

// authors returns the members that have posted a note.
func (b mailbox) authors(ctx context.Context) (members []string, err error) {
	state, err := ask(ctx, func(ctx context.Context) (jetstream.StreamState, error) {
		return b.request(ctx, "INFO", map[string]string{"subjects_filter": b.subjectOf("*")})
	})
	for subject := range state.Subjects {
		members = append(members, strings.TrimPrefix(subject, b.subjectOf("")))
	}
	return members, err
}

// read returns the notes of members, in one round trip. After an error it returns those that it has read.
func (b mailbox) read(ctx context.Context, members []string) ([]*note, error) {
	notes, errs := make([]*note, len(members)), make([]error, len(members))
	var reading sync.WaitGroup
	for i, member := range members {
		reading.Go(func() {
			var n note
			revision, err := readKey(ctx, b.kv, b.keyOf(member), &n)
			if errs[i] = err; revision != 0 {
				notes[i] = &n
			}
		})
	}
	reading.Wait()
	return slices.DeleteFunc(notes, func(n *note) bool { return n == nil }), errors.Join(errs...)
}

// discard removes the notes of members. It purges their subjects, because each deleted key would
// leave a marker forever. After a failure the notes expire, and the next writer discards them.
func (b mailbox) discard(ctx context.Context, members ...string) {
	ctx, cancel := context.WithTimeout(ctx, discardTimeout)
	defer cancel()
	var purging sync.WaitGroup
	for _, member := range members {
		purging.Go(func() { _, _ = b.request(ctx, "PURGE", jetstream.StreamPurgeRequest{Subject: b.subjectOf(member)}) })
	}
	purging.Wait()
}

// request calls JetStream's API for the stream of the bucket. The client has these calls only on a
// handle, which costs a round trip and is not safe for concurrent use.
func (b mailbox) request(ctx context.Context, verb string, request any) (jetstream.StreamState, error) {
	var answer struct {
		State jetstream.StreamState `json:"state"`
		Error *jetstream.APIError   `json:"error"`
	}
	body, err := json.Marshal(request)
	if err != nil {
		return answer.State, err
	}
	msg, err := b.t.conn.RequestWithContext(ctx, jetstream.DefaultAPIPrefix+"STREAM."+verb+".KV_"+b.bucket, body)
	if err == nil {
		err = json.Unmarshal(msg.Data, &answer)
	}
	if err == nil && answer.Error != nil {
		err = answer.Error
	}
	if err != nil {
		return answer.State, fmt.Errorf("bucket %s: %w", b.bucket, err)
	}
	return answer.State, nil
}
