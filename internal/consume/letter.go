package consume

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/events/metadata"
	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/transport"
)

const (
	// PutPause is the delay before the next delivery of a message whose letter could not be written.
	PutPause   = 5 * time.Second
	putTimeout = 10 * time.Second
)

// PutTimeout returns the timeout for storing msg as a dead letter or a waiting event. It grows with the
// payload, because a large event on a slow connection would otherwise never be stored.
func PutTimeout(msg *message.Message) time.Duration {
	return putTimeout + clock.Transfer(len(msg.Payload))
}

// LetterWriter writes dead letters.
type LetterWriter struct {
	Store   event.DeadLetters
	Handler string // the default is the handler's name in the router
}

var errNoStore = errors.New("the store is nil")

// Write stores the dead letter of msg and forgets its attempts. The outcome of the delivery is then
// [Dead], unless the store has noted that the event was handled meanwhile.
func (w *LetterWriter) Write(msg *message.Message, a Attempt, cause error) (*event.DeadLetter, error) {
	s, store := Of(msg), w.Store
	if s.Letters != nil {
		store = s.Letters
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(msg.Context()), PutTimeout(msg))
	defer cancel()
	letter := w.letter(ctx, msg, a, cause)
	before, err := s.Outcome, errNoStore
	if s.Outcome = Dead; store != nil {
		err = store.Put(ctx, letter)
	}
	if err != nil {
		s.Outcome = before
		return nil, fmt.Errorf("write the dead letter of %.80q: %w", msg.UUID, err)
	}
	if s.Outcome == Dead {
		s.Cause = cause
	}
	a.forget(ctx)
	return letter, nil
}

func (w *LetterWriter) letter(ctx context.Context, msg *message.Message, a Attempt, cause error) *event.DeadLetter {
	letter := &event.DeadLetter{
		Message: msg.Copy(), Handler: cmp.Or(w.Handler, message.HandlerNameFromCtx(ctx)), ID: msg.UUID, Key: transport.EventKey(msg),
		Class: event.Class(cause), Attempts: max(a.Number, 1), Time: time.Now().UTC(),
	}
	letter.Topic, letter.Group = Origin(ctx)
	letter.FirstAttempt, letter.History = a.history(ctx)
	if spent := exhausted(cause); spent != nil {
		letter.Attempts, cause = spent.Attempts, spent.Err
	}
	letter.Reason = errtext.Clean(cause)
	if env, envErr := event.Of(msg); envErr == nil {
		letter.ID, letter.Source = env.ID, env.Source
	}
	if id := cmp.Or(Of(msg).DerivedID, Of(msg).InboxID(letter.ID)); id != letter.ID {
		letter.ID = id
		return letter
	}
	if letter.ID == "" { // a digest would let the letter of an equal message replace this one
		letter.ID = cmp.Or(Of(msg).Parked.ID, event.NewID())
		return letter
	}
	vouched := letter.Source != "" && msg.Metadata[header.Source] == "" // a decoder has set the source, so the id is unique within it
	if letter.Class == event.ClassContract && msg.Metadata[event.MetaID] == "" && !vouched {
		letter.ID = ForeignID(letter.ID, msg.Payload)
	}
	return letter
}

// ForeignID returns an id for a letter about a message whose id may not be unique.
// part tells the message from others, such as its payload or source. So it always gets the same id.
func ForeignID(id string, part []byte) string {
	sum := sha256.Sum256(part)
	const room = metadata.MaxIDBytes - 1 - 2*8
	return strings.ToValidUTF8(id[:min(len(id), room)], "") + "#" + hex.EncodeToString(sum[:8])
}

// Hook is a dead-letter hook that is bound to its event. ctx contains the [Transaction] that stores
// the dead letter. A Hook must not panic.
type Hook func(ctx context.Context) error
