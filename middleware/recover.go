package middleware

import (
	"fmt"
	"log/slog"
	"runtime/debug"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/safetext/errtext"
)

// PanicError is the error for a handler's panic. Its text contains the panic's value and place. The
// stack is a separate field, so that it is not sent in message headers.
type PanicError struct {
	Value any
	// At is the place, for example "orders/handler.go:41". It is empty if the place is unknown.
	At    string
	Stack []byte
}

func (e *PanicError) Error() string {
	if e.At == "" {
		return fmt.Sprintf("panic: %v", e.Value)
	}
	return fmt.Sprintf("panic at %s: %v", e.At, e.Value)
}

// Unwrap returns the value if the handler panicked with an error.
func (e *PanicError) Unwrap() error {
	err, _ := e.Value.(error)
	return err
}

// Panicked marks the error's class; see event.Class.
func (*PanicError) Panicked() bool { return true }

// Place returns At. For an encrypted event, logs show it instead of the text.
func (e *PanicError) Place() string { return e.At }

// Recover turns a panic of the handler into a [PanicError], which is retried like other errors. It
// does not stop runtime.Goexit. If the panic's value is an error that wraps itself, Recover uses
// only its text, because errors.Is and errors.As would not end.
//
// In a plain router Recover logs the stack to slog.Default, because the router logs only the text of
// an error, and none if [Retry] or [DeadLetter] settles it. The line does not have the panic's value.
// A bus logs the stack to its own logger instead.
func Recover() message.HandlerMiddleware {
	return func(next message.HandlerFunc) message.HandlerFunc {
		return func(msg *message.Message) (out []*message.Message, err error) {
			defer func() {
				if v := recover(); v != nil {
					p := &PanicError{Value: v, At: consume.PanickedAt(), Stack: debug.Stack()}
					logPanic(msg, p)
					out, err = nil, errtext.Bounded(p)
				}
			}()
			out, err = next(msg)
			return out, errtext.Bounded(err)
		}
	}
}

// logPanic leaves out the value, because it may quote a decrypted payload.
func logPanic(msg *message.Message, p *PanicError) {
	if msg == nil {
		return
	}
	if state := consume.Find(msg); state != nil && state.InBus {
		return
	}
	ctx := msg.Context()
	slog.ErrorContext(ctx, "handler panicked", "handler", message.HandlerNameFromCtx(ctx), "event_id", msg.UUID, "stack", consume.Frames(p.Stack))
}
