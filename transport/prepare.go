package transport

import "context"

// Preparer is an optional interface for a [Transport] whose groups receive only the messages that are
// published after their creation. Events wait in an outbox until their topic has a group, so if a
// service created its groups one by one, only the first would receive them all.
type Preparer interface {
	// Prepare creates the missing groups of topic so that they begin with the same message, if the settings
	// allow creating them. A bus that has several groups on a topic calls it before Subscribe and
	// BeginWithNew, and again after an error. Several processes may call it at once.
	//
	// It must not move a position that exists, and must return when ctx is canceled. The error matches
	// [ErrUnreachable] as that of Subscribe does.
	Prepare(ctx context.Context, topic string, groups []string) error
}
