// Package tail reads the new events of a topic for `seambus tail`. It reads the broker without a group,
// or else an outbox. So it takes nothing from a group and leaves nothing behind.
package tail

import (
	"context"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/flow/clock"
)

// Page is what a [Source] has got since its last call.
type Page struct {
	Messages []*message.Message
	// Missed is true if events may be missing before or among the messages.
	Missed bool
	// More is true if the next call may have messages at once.
	More bool
}

// Source returns the next page. Its position is that of its creation at first.
type Source func(ctx context.Context) (Page, error)

const pollInterval = 200 * time.Millisecond

// Follow passes each page of the sources to show, until show or a source fails, or ctx ends.
func Follow(ctx context.Context, sources []Source, show func(Page) error) error {
	for {
		pause := pollInterval
		for _, next := range sources {
			page, err := next(ctx)
			if err == nil {
				err = show(page)
			}
			if err != nil {
				return err
			}
			if page.More {
				pause = 0
			}
		}
		if !clock.Sleep(ctx, pause) {
			return ctx.Err()
		}
	}
}

// Broker reads the messages that the topic's broker gets from now on. The caller calls stop after its last
// use. The error is [errors.ErrUnsupported] if the broker delivers only to groups.
func Broker(ctx context.Context, t broker.Transport, topic string) (_ Source, stop func(), _ error) {
	next, stop, err := t.Follow(ctx, topic)
	return func(ctx context.Context) (Page, error) {
		messages, missed, err := next(ctx)
		return Page{Messages: messages, Missed: missed, More: len(messages) > 0}, err
	}, stop, err
}
