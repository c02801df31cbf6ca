package rpc

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/eventid"
	"github.com/seambus/seambus/internal/flow/outboxlink"
	"github.com/seambus/seambus/internal/nilcheck"
	"github.com/seambus/seambus/internal/private"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/internal/store/sagastore"
	"github.com/seambus/seambus/outbox"
)

// Handle registers fn as the method's responder in a consumer group, as [bus.Handle] does. Call it
// before the bus runs. The subscription needs an inbox, and box must be in the inbox's database.
//
// fn runs in the inbox transaction, and its reply is recorded in box in the same transaction. Its
// context also has the caller's deadline. If that deadline has already passed, fn is not called:
// the request is logged, and answered with [CodeExpired].
//
// If fn returns an error, its writes are rolled back, and the caller receives the error as an
// [Error]. The request is neither retried nor dead-lettered, because the caller decides what to do
// next. To have it retried until its deadline instead, return [bus.Unavailable] or
// [bus.RetryAfter]. Panics, deadlocks and database outages are also retried as for any handler.
func (m *Method[Q, R]) Handle(
	b *bus.Bus, box *outbox.Outbox, group string, fn func(context.Context, Q) (R, error), opts ...bus.SubscribeOption,
) error {
	var err error
	switch {
	case b == nil || fn == nil:
		err = errors.New("the bus or the responder is nil")
	case box == nil:
		err = nilcheck.ErrOutbox
	default:
		r := &responder[Q, R]{method: m, box: box, fn: fn}
		bus.Handle(b, m.requests, group, r.handle, opts...)
		parts := private.Of(b).Parts(b, m.requests.Name(), group)
		r.log = parts.Logger.With("topic", m.requests.Name(), "group", group, "type", m.name)
		// The bus publishes the direct copy, but the encryption keys may have been passed only to the outbox.
		r.direct = directPath{b, parts.Transport, outboxlink.Of(box).Keys.Apply(m.replies)}
		err = checkDatabase(parts.Inbox, box, r.log)
	}
	if err != nil {
		return fmt.Errorf("rpc: handle %q: %w", m.name, err)
	}
	return nil
}

// checkDatabase returns an error unless replies can be recorded in the inbox transaction. Two pools
// may lead to one database, so it queries both. If one does not respond, the service must still start.
func checkDatabase(in *inbox.Inbox, box *outbox.Outbox, log *slog.Logger) error {
	switch {
	case in == nil:
		return errors.New("the subscription has no inbox: add the inbox setting to the config file, or use bus.WithInbox")
	case in.DB() == box.DB():
		return nil
	case in.Dialect() == box.Dialect():
		ctx, cancel := context.WithTimeout(context.Background(), dbpool.Patience)
		defer cancel()
		differ, err := sagastore.Differ(ctx, in.DB(), box.DB())
		if err != nil {
			log.Warn("cannot check that the responder's outbox is in the inbox's database", "error", errtext.Clean(err))
		}
		if !differ {
			return nil
		}
	}
	return fmt.Errorf("outbox %s is not in the inbox's database: pass an outbox in that database, so that replies commit with the work", box.Name())
}

type responder[Q, R event.Event] struct {
	method *Method[Q, R]
	box    *outbox.Outbox
	fn     func(context.Context, Q) (R, error)
	log    *slog.Logger
	direct directPath
}

func (r *responder[Q, R]) handle(ctx context.Context, request Q) error {
	limited, cancel, err := withCallersDeadline(ctx)
	if err != nil {
		return err
	}
	defer cancel()
	if limited.Err() != nil {
		return r.expire(ctx)
	}
	// The commit releases the savepoint, which saves a round trip.
	if _, err := inbox.Tx(ctx).ExecContext(ctx, `SAVEPOINT seambus_rpc`); err != nil {
		return err
	}
	reply, err := r.fn(limited, request)
	if err == nil {
		// A permanent error, such as a reply that is too large, is passed to the caller.
		if err = r.send(ctx, reply); !errors.Is(err, event.ErrPermanent) {
			return err
		}
	}
	if ctx.Err() != nil || isRetried(err) {
		return err
	}
	if _, failed := inbox.Tx(ctx).ExecContext(ctx, `ROLLBACK TO SAVEPOINT seambus_rpc`); failed != nil {
		// The transaction is lost, so no reply can commit. err is not wrapped, because it may be permanent.
		return fmt.Errorf("rpc: roll back after %q: %w", errtext.Clean(err), failed)
	}
	if limited.Err() != nil {
		return r.expire(ctx)
	}
	return r.send(ctx, r.failure(ctx, err))
}

// withCallersDeadline applies the deadline of the request being handled, if it has one.
func withCallersDeadline(ctx context.Context) (context.Context, context.CancelFunc, error) {
	text := event.Header(ctx, deadlineHeader)
	if text == "" {
		return ctx, func() {}, nil
	}
	deadline, err := time.Parse(time.RFC3339Nano, text)
	if err != nil {
		return nil, nil, event.Contract(event.Disclose(fmt.Errorf("rpc: header %s is %.40q, want an RFC 3339 time", deadlineHeader, text)))
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)
	return ctx, cancel, nil
}

// isRetried reports whether a responder's error asks for another attempt instead of an error reply.
func isRetried(err error) bool {
	_, delayed := event.Delay(err)
	transient := delayed || errors.Is(err, event.ErrUnavailable) || dialect.TroubleOf(err) == dialect.Deadlock
	return transient && !errors.Is(err, event.ErrPermanent)
}

// expire skips the request. The reply is its durable record, and tells a caller with a slower clock why.
func (r *responder[Q, R]) expire(ctx context.Context) error {
	if err := ctx.Err(); err != nil { // the delivery has ended, not the request
		return err
	}
	deadline := event.Header(ctx, deadlineHeader)
	r.warnAfterCommit(ctx, "request expired", "deadline", deadline)
	return r.send(ctx, Error{Code: CodeExpired, Message: "the request's deadline passed at " + deadline})
}

// failure converts a responder's error to a reply.
func (r *responder[Q, R]) failure(ctx context.Context, err error) Error {
	if own, ok := errors.AsType[Error](err); ok {
		return own
	}
	if own, ok := errors.AsType[*Error](err); ok && own != nil {
		return *own
	}
	if env, ok := event.FromContext(ctx); ok && env.Encrypted() { // the text may quote the request
		err = consume.Conceal(err)
	}
	text := errtext.Clean(err)
	r.warnAfterCommit(ctx, "request failed", "error", text)
	return Error{Code: CodeFailed, Message: text}
}

func (r *responder[Q, R]) warnAfterCommit(ctx context.Context, text string, attrs ...any) {
	if env, ok := event.FromContext(ctx); ok {
		attrs = append(attrs, "event_id", env.ID)
	}
	consume.AfterCommit(ctx, func() { r.log.WarnContext(ctx, text, attrs...) })
}

// send records a reply in the inbox transaction.
func (r *responder[Q, R]) send(ctx context.Context, reply event.Event) error {
	call := event.Header(ctx, idHeader)
	ctx = event.WithHeader(ctx, idHeader, call)
	direct := call != "" && r.direct.available()
	if direct { // both copies need the same ID, so that consumer groups handle only one
		id := event.NewID()
		ctx = eventid.With(ctx, func([]byte) string { return id })
	}
	if err := r.box.Record(ctx, inbox.Tx(ctx), r.method.replies, reply); err != nil {
		return err
	}
	if direct {
		consume.AfterCommit(ctx, func() { r.direct.publish(ctx, reply) })
	}
	return nil
}
