// Package handover declares how a broker that keeps a log copies a group's position to another
// name, so that a renamed group continues where its old name stopped.
package handover

import "context"

// Copier is an optional interface of a transport.
type Copier interface {
	// HasPosition reports whether the broker stores a position that the group has reached or began
	// with. It returns false if the topic does not exist, and changes nothing.
	HasPosition(ctx context.Context, topic, group string) (bool, error)
	// CopyPosition makes the group to receive exactly the messages that from would receive next. It
	// also moves to backward, because a position that is ahead would skip messages. It does not
	// change from, so the call can be repeated.
	//
	// It returns an error if from has no position, or if to has members.
	CopyPosition(ctx context.Context, topic, from, to string) error
}

// Hidden gives an exported type a [Copier] that users cannot call. The type embeds it under an
// unexported name.
type Hidden struct{ c Copier }

// Hide returns a Hidden with c.
func Hide(c Copier) Hidden { return Hidden{c} }

func (h Hidden) copier() Copier { return h.c }

// Hider is a type that embeds [Hidden].
type Hider interface{ copier() Copier }

// Of returns the Copier of h.
func Of(h Hider) Copier { return h.copier() }
