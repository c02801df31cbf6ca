package inbox

import (
	"context"
	"errors"
	"time"

	"github.com/seambus/seambus/inbox/internal/autoredrive"
	"github.com/seambus/seambus/internal/consume"
	store "github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/transport"
)

// readerLength is the length of the random name by which a process recognizes its own dead letters.
const readerLength = 10

// autoRedrive returns the loop that redrives the dead letters which a subscription can read.
func (in *Inbox) autoRedrive(group, topic, reader string, t consume.Types) func(context.Context) {
	sub := autoredrive.Subscription{Subscription: store.Subscription{Group: group, Topic: topic}, Reader: reader, Read: t.Read, AnyOrder: t.AnyOrder}
	if t.Passes {
		sub.Unblock = func(ctx context.Context) error { return in.unblockKeys(ctx, sub.Subscription) }
	}
	return func(ctx context.Context) { in.marks.Run(ctx, sub) }
}

// redriveReadable is [autoredrive.Config.Redrive]. It is an ordinary redrive, so it is audited, and a
// dead letter stays if a later event of its key was handled, unless the subscription accepts any order.
func (in *Inbox) redriveReadable(ctx context.Context, sequences []int64, until time.Time, anyOrder bool) (int, error) {
	out, err := in.Redrive(ctx, Order{
		Filter: Filter{Until: until}.Only(sequences...), By: "seambus", Why: "automatic redrive: another process can read the event",
		OutOfOrder: anyOrder,
	})
	if errors.Is(err, ErrNotParked) { // another process was faster
		return 0, nil
	}
	return out.Done, err
}

// mayRedriveAutomatically reports whether the delivery of ctx has failed only because this process cannot
// read the event. A redelivered message without an ID may have been handled, so an operator must decide.
func mayRedriveAutomatically(ctx context.Context) bool {
	if d, ok := transport.FromContext(ctx); ok && d.RandomID && d.IDChanged {
		return false
	}
	s := consume.From(ctx)
	return s != nil && s.Unreadable
}
