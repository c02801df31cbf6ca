package transport

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// Sentinel errors, for use with errors.Is.
var (
	// ErrTooLarge means that a message exceeds a limit of the transport. It is not retryable.
	ErrTooLarge = errors.New("message exceeds a limit of the transport")
	// ErrRefused means that the broker will never accept the message, for a reason other than its
	// size. It is not retryable.
	ErrRefused = errors.New("message refused permanently")
	// ErrUnavailable means that the broker cannot be reached or is throttling. The message is not
	// the cause.
	ErrUnavailable = errors.New("broker unavailable")
	// ErrUnreachable is an [ErrUnavailable] that may resolve without a configuration change: the
	// broker does not respond, or reports that it is temporarily unavailable. Errors about
	// credentials, certificates, permissions or missing topics must not match it. If [Settings.Open]
	// or Subscribe returns it, a service with an outbox still starts, and keeps retrying.
	ErrUnreachable = fmt.Errorf("%w: no answer", ErrUnavailable)
	// ErrTopicUnavailable means that the broker is reachable, but the topic or the message's
	// partition is not accepting messages. The message is not the cause, and other topics may work.
	ErrTopicUnavailable = errors.New("topic unavailable")
	// ErrSkipped means that a message was not sent because an earlier message with the same key
	// failed.
	ErrSkipped = errors.New("not sent: an earlier message of the key failed")
	// ErrClosed means that the transport, publisher or subscriber is closed.
	ErrClosed = errors.New("closed")
	// ErrLeaseLost is the cancellation cause of a message's context when another consumer may have
	// received the message.
	ErrLeaseLost = errors.New("lease lost")
	// ErrShutdown is the cancellation cause of a message's context when the shutdown timeout has
	// expired. It is also returned for an event that a stopping service would lose.
	ErrShutdown = errors.New("shutting down")
)

// AckTimeoutError is the cancellation cause of a message's context when the broker has stopped
// waiting for an ack. It matches [ErrLeaseLost]. Unlike other lost leases, it counts toward the
// retry limit if the attempt ran for at least half of Timeout, because a slow handler would
// otherwise be retried forever.
type AckTimeoutError struct {
	// Timeout is how long the broker waits for a consumer's ack.
	Timeout time.Duration
	// Remedy tells an operator how to give the handler more time.
	Remedy string
}

func (e *AckTimeoutError) Error() string {
	return fmt.Sprintf("the broker has taken the message back after %v: %s", e.Timeout, e.Remedy)
}

// Unwrap returns [ErrLeaseLost].
func (e *AckTimeoutError) Unwrap() error { return ErrLeaseLost }

// Permanent reports whether err means that retrying the publish would fail again. A transport
// returns such an error only for a message that was rejected individually, because of its own
// content.
func Permanent(err error) bool { return errors.Is(err, ErrTooLarge) || errors.Is(err, ErrRefused) }

// Failure describes a message that was not published. If Err is [ErrSkipped], an earlier message
// with the same key failed.
type Failure struct {
	// Index is the position of the message in the call, from 0.
	Index int
	ID    string
	Err   error
}

// PublishError lists the messages of a Publish call that the broker did not accept; all others were
// accepted. errors.Is and errors.As match the error of any failed message.
type PublishError struct {
	Topic    string
	Failures []Failure
}

func (e *PublishError) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "transport: publish %q: %d failed", e.Topic, len(e.Failures))
	for i, f := range e.Failures {
		if i == 3 {
			b.WriteString("; …")
			break
		}
		fmt.Fprintf(&b, "; %s: %v", f.ID, f.Err)
	}
	return b.String()
}

// Unwrap returns the error of each failed message.
func (e *PublishError) Unwrap() []error {
	errs := make([]error, len(e.Failures))
	for i, f := range e.Failures {
		errs[i] = f.Err
	}
	return errs
}

// Failed maps the index of each failed message to its non-nil error, given the result of a Publish
// call with n messages. It returns nil if err is nil.
//
// If err is not a valid [PublishError], all n messages count as failed, because none may have been
// sent and a duplicate is safer than a loss. This includes a PublishError that is joined with other
// errors, has no failures, or contains an invalid index.
func Failed(err error, n int) map[int]error {
	if err == nil {
		return nil
	}
	failed := make(map[int]error, n)
	if pe := soleCause(err); pe != nil && pe.covers(n) {
		for _, f := range pe.Failures {
			if failed[f.Index] = f.Err; f.Err == nil {
				failed[f.Index] = err
			}
		}
		return failed
	}
	for i := range n {
		failed[i] = err
	}
	return failed
}

// soleCause returns the PublishError in err if err wraps no other errors, or nil.
func soleCause(err error) *PublishError {
	for ; err != nil; err = errors.Unwrap(err) {
		if pe, ok := any(err).(*PublishError); ok {
			return pe
		}
	}
	return nil
}

func (e *PublishError) covers(n int) bool {
	for _, f := range e.Failures {
		if f.Index < 0 || f.Index >= n {
			return false
		}
	}
	return len(e.Failures) > 0
}
