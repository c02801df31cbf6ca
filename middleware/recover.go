package middleware

import (
	"fmt"
	"log/slog"
	"runtime/debug"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/safetext/errtext"
)

// PanicError reports a handler's panic. Its message contains the panic value and location. The
// stack is a separate field, so that it is not sent in message headers.
type PanicError struct {
	Value any
	// At is the location of the panic, such as "orders/handler.go:41", or empty if unknown.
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

// Place returns At. For an encrypted event, logs show it instead of the error message.
func (e *PanicError) Place() string { return e.At }

// Recover converts a handler's panic into a [PanicError], which is retried like any other error. It
// does not intercept runtime.Goexit. If the panic value is an error that wraps itself, Recover
// keeps only its message, because errors.Is and errors.As would loop forever.
//
// In a standalone router, Recover logs the stack, without the panic value, to slog.Default. The
// router itself logs only error messages, and nothing at all if [Retry] or [DeadLetter] absorbs the
// error. A bus logs the stack to its own logger instead.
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
