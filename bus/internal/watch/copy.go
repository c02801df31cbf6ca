package watch

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/events/metadata"
	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/internal/flow/quiet"
	"github.com/seambus/seambus/internal/flow/stopping"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/internal/store/watchstore"
	"github.com/seambus/seambus/transport"
)

// Copy stores messages in the inbox's transaction. It neither decodes nor decrypts them: during a
// rollout, other processes may know other types and keys.
func (f *Feed) Copy(ctx context.Context, msgs []*message.Message) error {
	copies := make([]watchstore.Copy, len(msgs))
	for i, msg := range msgs {
		copies[i] = watchstore.Copy{UUID: msg.UUID, Metadata: msg.Metadata, Payload: msg.Payload}
		if d, ok := transport.FromContext(msg.Context()); ok {
			copies[i].Key, copies[i].Published = d.Key, d.Published
		}
		if env, err := event.Of(msg); err == nil { // otherwise the inbox has refused the message
			copies[i].Event = watchstore.Event{Source: env.Source, ID: env.ID, Key: metadata.KeyText(transport.EventKey(msg)), Type: env.Type}
		}
	}
	consume.AfterCommit(ctx, f.announce)
	if err := f.of.store.Append(ctx, consume.TransactionOf(ctx).Tx, f.name, copies); err != nil {
		return fmt.Errorf("copy for watchers: %w", err)
	}
	return nil
}

// Guard is the middleware of the group. It lets no message become a dead letter unless all readers
// learn of it. Only a message that cannot be read becomes one; other failures cost no attempt.
func (f *Feed) Guard(next message.HandlerFunc) message.HandlerFunc {
	return func(msg *message.Message) ([]*message.Message, error) {
		f.tellLosses(msg.Context()) // before the group acknowledges anything behind the loss
		out, err := next(msg)
		if errors.Is(err, event.ErrPermanent) {
			skipErr := f.skip(msg.Context())
			if skipErr == nil {
				return nil, err
			}
			err = skipErr
		}
		if err != nil {
			return nil, consume.Uncounted(err)
		}
		return out, nil
	}
}

func (f *Feed) skip(ctx context.Context) error {
	defer f.announce()
	return f.of.store.Skip(ctx, f.name)
}

const (
	sweepEvery = time.Minute
	// lossEvery is how often a process looks at the incidents of its transport. This costs no request.
	lossEvery = 5 * time.Second
)

// Tend deletes old copies, and tells all readers if the broker has lost events, until ctx ends. It does not
// depend on the watchers, which may hang.
func (fs *Feeds) Tend(ctx context.Context) {
	every, changes := lossEvery, quiet.NewWatch(ctx, fs.db)
	if !fs.store.Shared() { // so that tests with virtual time run quickly
		every = sweepEvery
	}
	defer func() { // only this process knows its incidents
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopping.Grace/2)
		defer cancel()
		for _, f := range fs.all {
			f.tellLosses(last)
		}
	}()
	for swept := time.Now(); clock.Sleep(ctx, every); {
		for _, f := range fs.all {
			f.tellLosses(ctx)
		}
		if time.Since(swept) < sweepEvery || changes.SkipsSweep() {
			continue
		}
		swept = time.Now()
		if err := fs.store.Sweep(ctx); err != nil && ctx.Err() == nil {
			fs.log.WarnContext(ctx, "cleanup of event copies for watchers failed", "error", errtext.Clean(err))
		}
	}
}

// tellLosses lets all readers know of each new loss that the transport reports.
func (f *Feed) tellLosses(ctx context.Context) {
	f.losses.Lock()
	defer f.losses.Unlock()
	before, told := f.told, make(map[string]bool)
	for _, i := range f.of.incidents() {
		concerns := (i.Topic == "" || i.Topic == f.name.Name) && (i.Group == "" || i.Group == f.Group)
		if i.Kind != transport.Stall && concerns {
			told[i.Error()] = before[i.Error()] || f.skip(ctx) == nil // after an error the next call tries again
		}
	}
	f.told = told
}
