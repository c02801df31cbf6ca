package transport

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// Errors to compare with errors.Is.
var (
	// ErrTooLarge means that a message exceeds a limit of the transport. Trying again is useless.
	ErrTooLarge = errors.New("message exceeds a limit of the transport")
	// ErrRefused means that the broker will never accept the message, for another reason than its
	// size. Trying again is useless.
	ErrRefused = errors.New("message refused permanently")
	// ErrUnavailable means that the broker cannot be reached or is throttling. The message is not
	// the cause.
	ErrUnavailable = errors.New("broker unavailable")
	// ErrUnreachable is the kind of [ErrUnavailable] that may end without a change of the settings:
	// the broker does not answer, or says that it cannot work now. Wrong credentials, certificates or
	// permissions and missing topics must not match it. If [Settings] Open or Subscribe return it, a
	// service with an outbox starts all the same, and tries again.
	ErrUnreachable = fmt.Errorf("%w: no answer", ErrUnavailable)
	// ErrTopicUnavailable means that the broker answers, but the topic or the message's partition
	// takes no messages now. The message is not the cause, and other topics may work.
	ErrTopicUnavailable = errors.New("topic unavailable")
	// ErrSkipped means that a message was not sent because an earlier message with the same key
	// failed.
	ErrSkipped = errors.New("not sent: an earlier message of the key failed")
	// ErrClosed means that the transport, publisher or subscriber is closed.
	ErrClosed = errors.New("closed")
	// ErrLeaseLost is the cause of a message context that ended because another consumer may have
	// received the message.
	ErrLeaseLost = errors.New("lease lost")
	// ErrShutdown is the cause of a message context that ended because the time for the shutdown
	// was over. It is also the error of an event that a stopping service would lose.
	ErrShutdown = errors.New("shutting down")
)

// AckTimeoutError is the cause of a message context that ended because the broker waits no longer for
// an ack. It matches [ErrLeaseLost]. Unlike other lost leases, it costs an attempt if the attempt has
// lasted for half of Timeout or longer. Otherwise a slow handler would be called without end.
type AckTimeoutError struct {
	// Timeout is how long the broker lets a consumer hold a message.
	Timeout time.Duration
	// Remedy tells an operator how to give the handler more time.
	Remedy string
}

func (e *AckTimeoutError) Error() string {
	return fmt.Sprintf("the broker has taken the message back after %v: %s", e.Timeout, e.Remedy)
}

// Unwrap returns [ErrLeaseLost].
func (e *AckTimeoutError) Unwrap() error { return ErrLeaseLost }

// Permanent reports whether publishing the message again would fail too. A transport gives such an
// error only to a message that was refused alone, for a cause in that message.
func Permanent(err error) bool { return errors.Is(err, ErrTooLarge) || errors.Is(err, ErrRefused) }

// Failure is a message that was not published. If Err is [ErrSkipped], an earlier message of the
// key failed.
type Failure struct {
	// Index is the position of the message in the call, from 0.
	Index int
	ID    string
	Err   error
}

// PublishError lists the messages of one Publish call that the broker did not accept. It accepted
// all others. errors.Is and errors.As search all causes.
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

// Failed returns the failed messages of a Publish call with n messages: the error of each, by
// index. It returns nil if err is nil. No error in the result is nil.
//
// If err is not a valid [PublishError], all n messages count as failed, because the publisher may
// have sent none. This includes a PublishError that is joined with other errors, has no failures,
// or has an invalid index. A message that is sent twice does less harm than one that is lost.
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
