// Package fakeaws is a fake of SQS FIFO and SNS FIFO for tests. Tests can inject faults, and it
// works in a testing/synctest bubble. It follows AWS's documentation wherever the order of messages
// depends on it: a group is locked while one of its messages is in flight. One receive returns up
// to ten messages of a group in order. A receipt handle becomes invalid when its message is visible
// again. A deduplication id is used for five minutes even if its message was deleted.
package fakeaws

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/aws/smithy-go"
)

const (
	region       = "eu-central-1"
	account      = "000000000000"
	dedupWindow  = 5 * time.Minute
	nameReserved = time.Minute // after a queue was deleted
	maxVisible   = 12 * time.Hour
	maxTotal     = 1 << 20
	maxEntries   = 10
	maxAttribute = 10
	maxLongPoll  = 20
)

// Broker is both services. The zero value is not usable; see [New].
type Broker struct {
	mu     sync.Mutex
	queues map[string]*queue
	topics map[string]*topic // by ARN
	calls  map[string]int
	serial int
	gone   map[string]time.Time // when queues were deleted, by name
	faults Faults
	// answers has the receipt handles of each receive by its attempt id.
	answers map[string][]string
}

// Faults are injected into calls. The functions are called before every call and must be safe for
// concurrent use. A nil function injects nothing.
type Faults struct {
	// Latency delays every call. A long poll waits in addition.
	Latency time.Duration
	// Unknown is the time for which calls do not find a new queue. AWS documents up to a second.
	Unknown time.Duration
	// Call returns the error of a whole call; op is the name of the SDK's method. With a
	// [LostAnswerError] the call takes effect, but the caller gets the error.
	Call func(op string) error
	// Entry returns the error code of one entry of a batch, or nothing. group is the message's
	// group, and body its UUID or body.
	Entry func(op, group, body string) (code string)
}

// New returns a broker without queues.
func New() *Broker {
	return &Broker{gone: make(map[string]time.Time), queues: make(map[string]*queue), topics: make(map[string]*topic), calls: make(map[string]int), answers: make(map[string][]string)}
}

// Inject replaces the faults.
func (b *Broker) Inject(f Faults) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.faults = f
}

// Calls returns how often each operation was called.
func (b *Broker) Calls() map[string]int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return maps.Clone(b.calls)
}

// Error returns an error as the SDK does, with AWS's code.
func Error(code, format string, args ...any) error {
	return &smithy.GenericAPIError{Code: code, Message: fmt.Sprintf(format, args...), Fault: smithy.FaultClient}
}

// LostAnswerError is the error of a call that took effect and whose answer was lost.
type LostAnswerError struct{ error }

// LostAnswer returns a [LostAnswerError].
func LostAnswer() error { return LostAnswerError{Error("RequestTimeout", "the answer was lost")} }

// begin counts a call, waits for its latency and returns its fault. With before, the call must fail
// without an effect. With after, it must take effect and then fail.
func (b *Broker) begin(ctx context.Context, op string) (before, after error) {
	b.mu.Lock()
	b.calls[op]++
	f := b.faults
	b.mu.Unlock()
	if f.Latency > 0 {
		select {
		case <-time.After(f.Latency):
		case <-ctx.Done():
			return ctx.Err(), nil
		}
	}
	if err := ctx.Err(); err != nil {
		return err, nil
	}
	if f.Call == nil {
		return nil, nil
	}
	err := f.Call(op)
	if late, ok := err.(LostAnswerError); ok { //nolint:errorlint // it is never wrapped
		return nil, late
	}
	return err, nil
}

// call counts a call, waits for its latency and runs fn under the lock, unless a fault prevents it.
func call[Out any](ctx context.Context, b *Broker, op string, fn func() (*Out, error)) (*Out, error) {
	before, after := b.begin(ctx, op)
	if before != nil {
		return nil, before
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	out, err := fn()
	if err != nil {
		return nil, err
	}
	return out, after
}

func (b *Broker) entryFault(op, group, body string) string {
	if b.faults.Entry == nil {
		return ""
	}
	return b.faults.Entry(op, group, body)
}

func (b *Broker) next() string {
	b.serial++
	return fmt.Sprintf("%020d", b.serial)
}
